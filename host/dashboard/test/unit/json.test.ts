import { expect, test } from '@playwright/test';

import { pretty } from '../../src/json';

test('indenting keeps every token', () => {
  const text = '{"id":12345678901234567890,"price":1.10,"a":[],"b":{},"name":"\\u00e9 {,}","list":[1,{"x":null}]}';
  const indented = pretty(text);
  expect(indented).toBe(`{
  "id": 12345678901234567890,
  "price": 1.10,
  "a": [],
  "b": {},
  "name": "\\u00e9 {,}",
  "list": [
    1,
    {
      "x": null
    }
  ]
}`);
});

test('space between tokens is normalised, space in strings is not', () => {
  expect(pretty(' { "a b" :\n1 } ')).toBe('{\n  "a b": 1\n}');
});

test('a long text is indented as far as it is shown', () => {
  const text = JSON.stringify(Array(100_000).fill(1));
  expect(pretty(text, 1_000)).toBe(pretty(text).slice(0, 1_001));
});

test('characters that reorder text are shown as escapes', () => {
  expect(pretty('"\u202egro.x@ana"')).toBe(String.raw`"\u202egro.x@ana"`);
});
