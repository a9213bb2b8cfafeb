// Prints the type errors of some files: node check-types.js TSCONFIG FILE...
//
// `tsc` would also report the files that they import, and check no types at all if one of those has a syntax that it
// rejects, as the engine's runtime does.

import { dirname, resolve } from 'node:path'
import { API, formatDiagnostics } from 'typescript-7/sync'

const SDK = resolve(import.meta.dirname, '../../guest-sdk/js/sdk/src')

const [settings, ...files] = process.argv.slice(2).map((path) => resolve(path))
const api = new API({ cwd: dirname(settings) })
const { options, fileNames, errors } = api.parseConfigFile(settings)
const declarations = fileNames.filter((name) => name.endsWith('.d.ts'))
const program = api.createProgram([...files, ...declarations], {
  ...options,
  allowJs: true,
  checkJs: true,
  skipLibCheck: false,
  // The package's own declarations exist only after a build.
  paths: { 'jobq-sdk': [`${SDK}/api.ts`], 'jobq-sdk/testing': [`${SDK}/testing.js`], '#sdk/*': [`${SDK}/*`] },
})
const diagnostics = [
  ...errors,
  ...program.getProgramDiagnostics(),
  ...program.getSyntacticDiagnostics(files),
  ...program.getSemanticDiagnostics(files),
]
const host = { getCurrentDirectory: () => process.cwd(), getCanonicalFileName: String, getNewLine: () => '\n' }
process.stdout.write(formatDiagnostics(diagnostics, host))
api.close()
process.exitCode = diagnostics.length === 0 ? 0 : 1
