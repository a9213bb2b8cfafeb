// Builds the component: `npm run build`.

import { spawnSync } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { fileURLToPath } from 'node:url'
import { lines } from './mappings.js'

const PROJECT = fileURLToPath(new URL('..', import.meta.url))
process.chdir(PROJECT)

const isTypeScript = existsSync('handler.ts')

for (const tool of ['esbuild', 'componentize-qjs', 'whatwg-url-minimum', ...(isTypeScript ? ['typescript'] : [])]) {
  if (!existsSync(`node_modules/${tool}`)) {
    console.error(`error: ${tool} is missing: npm install`)
    process.exit(1)
  }
}

if (isTypeScript) {
  const { status } = spawnSync(process.execPath, ['node_modules/typescript/bin/tsc'], { stdio: 'inherit' })
  if (status !== 0) process.exit(1)
}

const { build } = await import('esbuild')
const { componentize } = await import('componentize-qjs')

// The implementation of URL has 50 kB. It is left out if nothing uses it.
const unusedUrl = {
  name: 'unused-url',
  setup(esbuild) {
    esbuild.onResolve({ filter: /^whatwg-url-minimum$/ }, async ({ path, pluginData, ...options }) => {
      if (pluginData === unusedUrl) return
      return { ...(await esbuild.resolve(path, { ...options, pluginData: unusedUrl })), sideEffects: false }
    })
  },
}

const bundle = await bundled()
await mkdir('build', { recursive: true })
await writeFile('build/bundle.js', bundle)
const { component } = await componentize({
  witPath: 'wit',
  world: 'js-handler',
  jsSource: bundle,
  jsPath: 'build/bundle.js',
  moduleRoot: '.',
  // Otherwise it makes an asynchronous component, which jobq rejects.
  sync: true,
}).catch((error) => {
  // Such as what the top of a module throws.
  console.error(`error: ${error.message}`)
  process.exit(1)
})
await writeFile('__name__.wasm', component)
console.log(`__name__.wasm: ${(component.length / 1e6).toFixed(1)} MB`)

/** The handler with everything it imports, and the table that its errors need. */
async function bundled() {
  const { outputFiles } = await build({
    entryPoints: ['jobq/host.js'],
    alias: { '#handler': isTypeScript ? './handler.ts' : './handler.js' },
    bundle: true,
    format: 'esm',
    platform: 'neutral',
    target: 'es2024',
    mainFields: ['module', 'main'],
    conditions: ['worker', 'module'],
    external: ['jobq:*', 'wasi:*'],
    inject: ['jobq/url.js'],
    plugins: [unusedUrl],
    define: { 'process.env.NODE_ENV': '"production"', global: 'globalThis' },
    outfile: 'build/bundle.js',
    sourcemap: 'external',
    sourcesContent: false,
    write: false,
    logLevel: 'warning',
  }).catch(() => process.exit(1))
  const { text } = outputFiles.find(({ path }) => path.endsWith('.js'))
  const map = JSON.parse(outputFiles.find(({ path }) => path.endsWith('.map')).text)
  const names = map.sources.map((source) => source.replace(/^(\.\.\/)+/, ''))
  const table = Buffer.from(new Int32Array(lines(map.mappings)).buffer).toString('base64')
  return `${text}globalThis.__jobqSources=${JSON.stringify({ names, lines: table })};\n`
}
