// Explains why a script can't be compiled. The instance that compiles a script is used for nothing else.

const MISSING_EXPORT = /^Could not find export '(.*)' in module '(.*)'$/

const NO_HANDLER =
  "it doesn't export `handle`; write `export async function handle(payload, ctx)`. A script is an ES module, so " +
  '`module.exports` and `export default` have no effect'

/** Makes the `stack` of a syntax error its line and column. */
export function prepareToCompile() {
  Error.prepareStackTrace = (_, [site]) => [site?.getLineNumber() ?? 0, site?.getColumnNumber() ?? 0]
}

/** Returns the message, and the line and column in `code`. They are 0 if the error has no position. */
export function explainCompileError(error, code) {
  if (error.specifier !== undefined) return [error.message, ...findImport(code, error.specifier)]

  const [, name, module] = MISSING_EXPORT.exec(error.message) ?? []
  if (name === 'handle' && /\.[jt]s$/.test(module)) return [NO_HANDLER, 0, 0]
  if (name !== undefined) return [`\`${module}\` has no export named \`${name}\``, ...findImportedName(code, name)]

  const [line, column] = Array.isArray(error.stack) ? error.stack : [0, 0]
  return [`${error.name}: ${error.message}`, Math.max(line, 0), Math.max(column, 0)]
}

// QuickJS doesn't keep the positions of imports, so these two search the text.
const findImport = (code, specifier) => find(code, `(?<=\\b(from|import)\\s*)['"]${RegExp.escape(specifier)}['"]`)
const findImportedName = (code, name) => find(code, `\\b${RegExp.escape(name)}\\b(?=[^{}]*\\}\\s*from\\b)`)

function find(code, pattern) {
  const index = code.search(pattern)
  if (index < 0) return [0, 0]
  const lines = code.slice(0, index).split('\n')
  return [lines.length, lines.at(-1).length + 1]
}
