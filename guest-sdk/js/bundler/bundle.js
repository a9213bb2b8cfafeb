// Bundles one handler and its dependencies into the ES module that the engine runs.

import { build, formatMessages } from 'esbuild'
import { BuildError } from './build-error.js'
import { importRules } from './imports.js'
import { localeData, localeImports } from './intl.js'
import { markerFor } from './plugin-dir.js'
import { inlineSourceMap } from './source-map.js'

/** The name of the generated module that imports the locale data and the handler. */
const ENTRY = '<entry>'

/** CommonJS code requires the modules that stay external. esbuild renames any other variable called `require`. */
const DEFINE_REQUIRE =
  "import { createRequire as __jobqCreateRequire } from 'node:module';" +
  'const require = __jobqCreateRequire(import.meta.url);'

/** A package's other files aren't in the sandbox. With this as `__dirname`, the error for reading one says why. */
const DIRNAME = '/not-bundled'

const OPTIONS = {
  bundle: true,
  write: false,
  metafile: true,
  logLevel: 'silent',
  format: 'esm',
  // A package's browser build may behave differently: pino's ignores `redact`.
  platform: 'node',
  // By default, esbuild adds the condition `module`, which Node doesn't know.
  conditions: [],
  target: 'es2024',
  jsx: 'automatic',
  // esbuild renames functions and classes whose names collide, which would change their `name`.
  keepNames: true,
  // The engine keeps the source of every function in memory.
  minifyWhitespace: true,
  sourcemap: 'external',
  sourcesContent: false,
}

/**
 * Returns the text of the bundle.
 *
 * @param options.locales the locales whose data to include
 * @param options.warn is called with each warning
 * @param options.plugins further esbuild plugins, which run first
 */
export async function bundle(root, { name, source }, { locales, warn, plugins = [] }) {
  const addons = []
  const contents = `${localeImports(locales)}\nexport { handle } from ${JSON.stringify(`./${source}`)}`
  const result = await build({
    ...OPTIONS,
    absWorkingDir: root,
    stdin: { contents, sourcefile: ENTRY, resolveDir: root },
    // Nothing is written here, but the sources in the map are relative to this file.
    outfile: 'bundle.js',
    banner: { js: `${markerFor(source)}\n${DEFINE_REQUIRE}` },
    define: {
      __dirname: JSON.stringify(DIRNAME),
      __filename: JSON.stringify(`${DIRNAME}/${name}.js`),
      'import.meta.dirname': JSON.stringify(DIRNAME),
      'import.meta.url': JSON.stringify(`file://${DIRNAME}/${name}.js`),
    },
    plugins: [...plugins, localeData(locales), importRules(root, addons)],
  }).catch((error) => explainFailure(error, source))

  await print(result.warnings, 'warning')
  const { inputs } = result.metafile.outputs['bundle.js']
  const used = addons.filter(({ importer }) => inputs[importer]?.bytesInOutput > 0)
  for (const message of used.map(({ message }) => message).sort()) warn(message)

  const output = (suffix) => result.outputFiles.find(({ path }) => path.endsWith(suffix)).text
  return output('bundle.js') + inlineSourceMap(JSON.parse(output('bundle.js.map')))
}

async function explainFailure(error, source) {
  if (error.errors === undefined) throw error
  if (error.errors.some(({ text, location }) => location?.file === ENTRY && text.startsWith('No matching export'))) {
    throw new BuildError(
      `${source} doesn't export \`handle\`; if it isn't a handler, start its name with _ or move it to a subdirectory`,
    )
  }
  await print(error.errors, 'error')
  throw new BuildError(`${source} could not be bundled`)
}

async function print(messages, kind) {
  const formatted = await formatMessages(messages, { kind, color: process.stderr.isTTY })
  process.stderr.write(formatted.join(''))
}
