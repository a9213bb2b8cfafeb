// The legacy properties of `RegExp` that describe the last match, such as `RegExp.$1`.

import { interpreter } from '#native'

/** The number under which QuickJS keeps the last group. */
const LAST_GROUP = 10

function define(names, read) {
  function get() {
    const [input = '', offsets] = interpreter.lastMatch()
    return read(input, offsets)
  }
  for (const name of names) Object.defineProperty(RegExp, name, { get, set() {}, configurable: true })
}

const group = (number) => (input, offsets) => input.slice(offsets[2 * number], offsets[2 * number + 1])

for (let number = 1; number <= 9; number++) define([`$${number}`], group(number))
define(['lastMatch', '$&'], group(0))
define(['lastParen', '$+'], group(LAST_GROUP))
define(['input', '$_'], (input) => input)
define(['leftContext', '$`'], (input, [start]) => input.slice(0, start))
define(['rightContext', "$'"], (input, [, end]) => input.slice(end))
