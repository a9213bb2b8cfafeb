// Splits an env file into statements, as the `jobq` command does.
//
// The file may belong to an application whose loader has other rules. A line that breaks ours therefore only spoils its
// own variable, and any that it may be a part of.

const SPACE = /\s*/y
const LINE = /[^\n]*/y
const ASSIGNMENT = /^(?:export[ \t]+)?([\w.-]+)[ \t]*=(.*)/s
const MENTION = /^(?:(?:export|set|setenv|declare|typeset|readonly|ENV|-[^ \t]*)[ \t]+)*(?:\$env:)?([\w.-]*)[ \t]*([=:+]?)/
const QUOTED = /(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[^\S\n]*(?:#[^\n]*)?(?=\n|$)/sy

/** @type {Record<string, string>} */
const ESCAPES = { n: '\n', r: '\r', t: '\t', '"': '"', '\\': '\\' }

/** Why a statement gives its variable no value. Each message continues "NAME on line 1 of `.env`". */
export const FLAWS = {
  noValue: 'has no value; write NAME=value',
  otherSyntax: 'is not written as NAME=value',
  quotes: String.raw`has quotes that don't match; write a quote inside a value as in "it's" or "a \"b\""`,
  continued: 'continues on the next line; put its value in single or double quotes',
  inside: 'is inside the quotes of an earlier line',
  notText: 'is not UTF-8; save the file as UTF-8',
  encrypted: 'is encrypted; decrypt the file, for example into a pipe for `--env-file`',
}

/**
 * One `NAME=value`, or one line of anything else.
 * @typedef {object} Statement
 * @property {number} line The number of its first line, starting at 1.
 * @property {string} name The variable that it sets or seems to set. Empty if there is none.
 * @property {string} text All of its text.
 * @property {string} opening The part of its value that is written on its first line.
 * @property {string} value
 * @property {boolean} isLiteral Whether the value is in single quotes, and so has no references.
 * @property {string} [flaw] One of `FLAWS`.
 */

/**
 * @param {string} text Its lines end with `\n`.
 * @returns {Statement[]}
 */
export function parseStatements(text) {
  const statements = []
  let line = 1
  let position = 0
  for (;;) {
    const space = matchAt(SPACE, text, position)?.[0] ?? ''
    position += space.length
    if (position === text.length) break
    line += countNewlines(space)
    const statement = parseStatement(text, position, line)
    line += countNewlines(statement.text)
    position += statement.text.length
    statements.push(statement)
  }
  for (const index of statements.keys()) findContinuation(statements, index)
  return statements
}

/**
 * Returns whether a statement is meant to replace an earlier value. `export NAME`, for example, isn't.
 * @param {Statement} statement
 * @returns {boolean}
 */
export function replacesValue({ flaw }) {
  return flaw !== FLAWS.noValue && flaw !== FLAWS.inside
}

/**
 * @param {string} text
 * @param {number} position
 * @param {number} line
 * @returns {Statement}
 */
function parseStatement(text, position, line) {
  const first = matchAt(LINE, text, position)?.[0] ?? ''
  const empty = { line, name: '', text: first, opening: '', value: '', isLiteral: false }
  if (first.startsWith('#')) return empty

  const assignment = ASSIGNMENT.exec(first)
  if (assignment === null) {
    // Windows PowerShell's `>>` appends UTF-16, which has a NUL beside each letter.
    const [, name = '', sign] = MENTION.exec(first.replaceAll('\0', '')) ?? []
    return { ...empty, name, flaw: sign ? FLAWS.otherSyntax : FLAWS.noValue }
  }

  const [, name, written] = assignment
  const opening = written.replace(/^[ \t]+/, '')
  if (!/^['"]/.test(opening)) {
    const value = written.split(/[ \t]#/, 1)[0].trim()
    return { ...empty, name, opening: value, value }
  }

  const head = first.slice(0, -opening.length)
  const quoted = matchAt(QUOTED, text, position + head.length)
  if (quoted === null) return { ...empty, name, opening, flaw: FLAWS.quotes }
  const [whole, single, double] = quoted
  const value = single ?? double.replace(/\\(.)/gs, (escape, character) => ESCAPES[character] ?? escape)
  return { line, name, text: head + whole, opening, value, isLiteral: single !== undefined }
}

/**
 * Marks a value that was meant to span lines, so that neither its first line nor an assignment inside it is used. Only
 * a stray line shows that intention, because a password may start with any character.
 * @param {Statement[]} statements
 * @param {number} index
 * @returns {void}
 */
function findContinuation(statements, index) {
  const statement = statements[index]
  if (statement.flaw === FLAWS.quotes) {
    const inside = untilClosingQuote(statements, index)
    if (inside.slice(-1).some(isStray)) markInside(inside)
  } else if (statement.flaw === undefined && statement.opening.startsWith('`')) {
    const inside = untilClosingQuote(statements, index)
    if (inside.some(isStray)) {
      markInside(inside)
      statement.flaw = FLAWS.continued
    }
  } else if (statement.flaw === undefined && opensBlock(statement.opening)) {
    // The line after `-----BEGIN` may end with `=`, and so pass for an assignment.
    if (statements.slice(index + 1, index + 3).some(isStray)) statement.flaw = FLAWS.continued
  }
}

/**
 * Returns the statements up to the one that closes a value's quote, unless its own line does or none does.
 * @param {Statement[]} statements
 * @param {number} index
 * @returns {Statement[]}
 */
function untilClosingQuote(statements, index) {
  const { opening } = statements[index]
  const quote = opening[0]
  if (opening.includes(quote, 1)) return []
  for (let last = index + 1; last < statements.length; last++) {
    if (statements[last].text.includes(quote)) return statements.slice(index + 1, last + 1)
  }
  return []
}

/**
 * @param {Statement[]} statements
 * @returns {void}
 */
function markInside(statements) {
  for (const statement of statements) statement.flaw = FLAWS.inside
}

/**
 * Returns whether a statement is neither a comment nor an assignment.
 * @param {Statement} statement
 * @returns {boolean}
 */
function isStray({ flaw }) {
  return flaw === FLAWS.noValue || flaw === FLAWS.otherSyntax
}

/**
 * Returns whether `value` is only the start of some JSON or of a PEM file.
 * @param {string} value
 * @returns {boolean}
 */
function opensBlock(value) {
  return (
    (value.startsWith('{') && !value.endsWith('}')) ||
    (value.startsWith('[') && !value.endsWith(']')) ||
    (value.startsWith('-----BEGIN') && !value.includes('-----END'))
  )
}

/**
 * @param {RegExp} sticky
 * @param {string} text
 * @param {number} position
 * @returns {RegExpExecArray | null}
 */
function matchAt(sticky, text, position) {
  sticky.lastIndex = position
  return sticky.exec(text)
}

/**
 * @param {string} text
 * @returns {number}
 */
function countNewlines(text) {
  return text.split('\n').length - 1
}
