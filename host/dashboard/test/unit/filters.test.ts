import { expect, test } from '@playwright/test';

import { NO_FILTERS, chips, fromQuery, toBody, toQuery, withTyped } from '../../src/filters';

const typed = (text: string) => withTyped(NO_FILTERS, text);

test('filters survive the address bar', () => {
  const query = 'status=failed%2Cdead&type=send_email&error=a+%26+b&tag=customer%3D42&tag=plan%3Dpro';
  expect(toQuery(fromQuery(new URLSearchParams(query))).toString()).toBe(query);
});

test('terms are filters, and the rest is searched for', () => {
  expect(typed('type:webhook timed Tag:customer=42 out')).toMatchObject({ type: 'webhook', tag: ['customer=42'], search: 'timed out' });
  expect(typed('key:"monthly report" status:dead,failed')).toMatchObject({ key: 'monthly report', status: ['failed', 'dead'], search: '' });
  expect(typed('status:scheduled')).toMatchObject({ status: ['pending'], waiting: 'scheduled' });
});

test('text that only resembles a term is searched for as it is', () => {
  for (const text of ['https://example.com/a', '"to":"ana"', '"to": "ana"', 'refused: try later', '12:30', '20261201']) {
    expect(typed(text)).toEqual({ ...NO_FILTERS, search: text });
  }
  expect(typed('"see order:42"').search).toBe('see order:42');
});

test('what is not understood is refused instead of ignored', () => {
  for (const text of ['status:faild', 'status:dead,', 'stauts:dead', 'constructor:x', 'waiting:soon', 'tag:customer', 'type: mail', 'type:""']) {
    expect(() => typed(text), text).toThrow(/not a|no value/);
  }
  for (const query of ['status=dead,gone', 'typ=mail', 'tag=customer']) {
    expect(() => fromQuery(new URLSearchParams(query)), query).toThrow(/not a|no value/);
  }
});

test('a tag replaces one of the same name, so that the list and a bulk request agree', () => {
  expect(typed('tag:customer=1 tag:customer=2').tag).toEqual(['customer=2']);
});

test('each chip removes its own filter', () => {
  const both = typed('tag:a=1 tag:b=2 group:g');
  expect(chips(both).map((chip) => toQuery(chip.without).toString())).toEqual(['tag=a%3D1&tag=b%3D2', 'group=g&tag=b%3D2', 'group=g&tag=a%3D1']);
});

test('the body of a bulk request has tags as an object', () => {
  expect(toBody(typed('tag:customer=4=2 type:webhook'))).toEqual({ type: 'webhook', tag: { customer: '4=2' } });
});
