// Generates the module that installs `Intl`, with the FormatJS polyfills and data for the locales that a project lists.

import { existsSync, readFileSync } from 'node:fs'
import { DEFAULT_LOCALE } from '../intl/locale.js'
import { BuildError } from './build-error.js'

/** The polyfills that have locale data. Each may use those before it. */
const POLYFILLS = ['pluralrules', 'numberformat', 'datetimeformat', 'relativetimeformat', 'listformat']

/** The source of the module. Its imports are relative to jobq/intl. */
export function intlModule(listed) {
  const locales = listed.length === 0 ? [] : [DEFAULT_LOCALE, ...listed]
  const imports = locales.length === 0 ? [] : polyfillImports(locales)
  return `
    ${imports.map((path) => `import '${path}'`).join('\n')}
    import { installIntl } from './install.js'
    installIntl(${JSON.stringify(locales.flatMap(spellings))})
    // The first formatter of a locale parses its patterns, which would take every attempt a second.
    for (const locale of ${JSON.stringify(locales)}) new Intl.DateTimeFormat(locale, { timeZone: 'UTC' })`
}

/** An esbuild plugin. CLDR puts a narrow no-break space before AM and PM, which Node replaces with a plain one. */
export const plainSpacesInDates = {
  name: 'plain-spaces-in-dates',
  setup(esbuild) {
    esbuild.onLoad({ filter: /intl-datetimeformat.locale-data/ }, ({ path }) => ({
      contents: readFileSync(path, 'utf8').replace(/\u202f|\\+u202f/gi, ' '),
    }))
  },
}

const polyfillImports = (locales) => [
  '@formatjs/intl-getcanonicallocales/polyfill-force.js',
  '@formatjs/intl-locale/polyfill-force.js',
  ...POLYFILLS.flatMap((name) => [
    `@formatjs/intl-${name}/polyfill-force.js`,
    ...locales.map((tag) => dataFile(name, tag)),
  ]),
  '@formatjs/intl-datetimeformat/add-all-tz.js',
]

function dataFile(polyfill, tag) {
  const { language, script, region } = new Intl.Locale(tag).maximize()
  const found = [[language, script, region], [language, region], [language, script], [language]]
    .map((subtags) => `@formatjs/intl-${polyfill}/locale-data/${subtags.join('-')}.js`)
    .find((path) => existsSync(`jobq/intl/node_modules/${path}`))
  if (found === undefined) {
    throw new BuildError(`there is no data for the locale ${tag}: remove it from \`jobq.locales\``)
  }
  return found
}

/** The tags that mean the same locale, such as de, de-DE and de-Latn-DE, in lower case. */
function spellings(tag) {
  const full = new Intl.Locale(tag).maximize()
  const tags = [tag, full.baseName, full.minimize().baseName, `${full.language}-${full.region}`]
  return tags.map((spelling) => spelling.toLowerCase())
}
