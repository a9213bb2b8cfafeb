import assert from 'node:assert/strict'

const NAMES = ['$1', '$2', '$3', 'lastMatch', 'lastParen', 'leftContext', 'rightContext', 'input']

function after(match) {
  match()
  return NAMES.map((name) => RegExp[name]).join('|')
}

export function handle() {
  assert.equal(
    after(() => /(y+)(x)?-(M+)/.test('é yyyy-MM-dd')),
    'yyyy||MM|yyyy-MM|MM|é |-dd|é yyyy-MM-dd',
  )
  assert.equal(
    after(() => /(李)/.test('a李b') && /no match/.test('c')),
    '李|||李|李|a|b|a李b',
  )
  assert.equal(
    after(() => 'a1b2c'.replace(/\d/g, '')),
    '|||2||a1b|c|a1b2c',
  )
}
