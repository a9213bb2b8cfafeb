// `Intl.Collator`, on ICU4X, which has the rules of all locales.

import { intl } from '#native'
import { requestedLocale } from './locale.js'

function choice(options, name, values) {
  const value = options[name] === undefined ? undefined : `${options[name]}`
  if (value === undefined || values.includes(value)) return value
  throw new RangeError(`Value ${value} out of range for Intl.Collator options property ${name}`)
}

const flag = (value) => (value === undefined ? undefined : Boolean(value))

export class Collator {
  #resolved
  #compare

  static supportedLocalesOf(locales) {
    return Intl.getCanonicalLocales(locales)
  }

  constructor(locales, options = {}) {
    const locale = requestedLocale(locales)
    const usage = choice(options, 'usage', ['sort', 'search']) ?? 'sort'
    const sensitivity = choice(options, 'sensitivity', ['base', 'accent', 'case', 'variant']) ?? 'variant'
    const caseFirst = choice(options, 'caseFirst', ['upper', 'lower', 'false'])
    const numeric = flag(options.numeric)
    const ignorePunctuation = flag(options.ignorePunctuation)
    // ICU4X leaves out the rules for searching, which differ from those for sorting in other languages.
    if (usage === 'search' && !/^en\b/i.test(locale)) {
      throw new RangeError(`searching in ${locale} is not available in the sandbox: remove the option \`usage\``)
    }

    const { collation } = options
    const tag = collation === undefined ? locale : new Intl.Locale(locale, { collation }).toString()
    const compare = intl.createComparison(tag, { sensitivity, caseFirst, numeric, ignorePunctuation })
    this.#compare = (left, right) => compare(`${left}`, `${right}`)
    this.#resolved = {
      locale,
      usage,
      sensitivity,
      ignorePunctuation: ignorePunctuation ?? false,
      collation: /-co-([a-z]+)/.exec(tag)?.[1] ?? 'default',
      numeric: numeric ?? /-kn(?!-false)/.test(tag),
      caseFirst: caseFirst ?? /-kf-([a-z]+)/.exec(tag)?.[1] ?? 'false',
    }
  }

  get compare() {
    return this.#compare
  }

  resolvedOptions() {
    return { ...this.#resolved }
  }
}

/** The collator of the last call of `localeCompare`, which a sort repeats many times. */
let last = { key: undefined, collator: undefined }

export function localeCompare(other, locales, options) {
  const key = locales === undefined && options === undefined ? '' : JSON.stringify([`${locales}`, options])
  if (key !== last.key) last = { key, collator: new Collator(locales, options) }
  return last.collator.compare(this, other)
}
