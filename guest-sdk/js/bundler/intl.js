// Adds the locales that an application lists. The engine has the FormatJS polyfills, but data only for en-US.

import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { BuildError } from './build-error.js'
import { install } from './install.js'

/** The polyfills that have locale data. Each may use those before it. */
const POLYFILLS = ['pluralrules', 'numberformat', 'datetimeformat', 'relativetimeformat', 'listformat']

const NAMESPACE = 'locale-data'

/** The module that tells the engine which locales follow. */
const ANNOUNCEMENT = 'announcement'

const installData = () => install('intl', 'the locale data')

/** Returns the import statements that must precede all other code. `localeData` resolves them. */
export function localeImports(locales) {
  if (locales.length === 0) return ''
  const files = POLYFILLS.flatMap((polyfill) => locales.map((tag) => dataFile(polyfill, tag)))
  return [ANNOUNCEMENT, ...files].map((path) => `import '${NAMESPACE}:${path}'`).join('\n')
}

/** An esbuild plugin. Its namespace keeps the path of the user's cache out of the bundle. */
export function localeData(locales) {
  const announcement = `globalThis[Symbol.for('jobq.addLocales')]?.(${JSON.stringify(spellings(locales))})`
  return {
    name: NAMESPACE,
    setup(esbuild) {
      esbuild.onResolve({ filter: new RegExp(`^${NAMESPACE}:`) }, ({ path }) => ({
        path: path.slice(NAMESPACE.length + 1),
        namespace: NAMESPACE,
      }))
      esbuild.onLoad({ filter: /./, namespace: NAMESPACE }, ({ path }) => ({
        contents: path === ANNOUNCEMENT ? announcement : readData(path),
      }))
    },
  }
}

function dataFile(polyfill, tag) {
  const { language, script, region } = new Intl.Locale(tag).maximize()
  const found = [[language, script, region], [language, region], [language, script], [language]]
    .map((subtags) => `@formatjs/intl-${polyfill}/locale-data/${subtags.join('-')}.js`)
    .find((path) => existsSync(join(installData(), path)))
  if (found === undefined) {
    throw new BuildError(`there is no data for the locale ${tag}: remove it from \`jobq.locales\``)
  }
  return found
}

function readData(path) {
  const text = readFileSync(join(installData(), path), 'utf8')
  // CLDR puts a narrow no-break space before AM and PM, which Node replaces with a plain one.
  return path.includes('datetimeformat') ? text.replace(/\u202f|\\+u202f/gi, ' ') : text
}

/** The tags that mean the same locales, such as de, de-DE and de-Latn-DE, in lower case. */
function spellings(locales) {
  const tags = locales.flatMap((tag) => {
    const full = new Intl.Locale(tag).maximize()
    return [tag, full.baseName, full.minimize().baseName, `${full.language}-${full.region}`]
  })
  return [...new Set(tags.map((tag) => tag.toLowerCase()))]
}
