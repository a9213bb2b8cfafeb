import { expect, test } from '@playwright/test';

import { EventParser } from '../../src/api/sse';

const stream = ': hello\n\nid: 7\nevent: job\ndata: {"a":\ndata: 1}\n\nevent: changed\r\ndata:x\r\n\r\ndata: last\n\n';
const events = [
  { name: 'job', data: '{"a":\n1}', id: '7' },
  { name: 'changed', data: 'x', id: '7' },
  { name: 'message', data: 'last', id: '7' },
];

test('events arrive whole, however the stream is cut', () => {
  for (let size = 1; size <= stream.length; size += 1) {
    const parser = new EventParser();
    const found = [];
    for (let at = 0; at < stream.length; at += size) found.push(...parser.push(stream.slice(at, at + size)));
    expect(found, `in pieces of ${size}`).toEqual(events);
  }
});
