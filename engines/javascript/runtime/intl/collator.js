// `Intl.Collator` for ASCII and accented Latin letters, in the languages that use Unicode's default order. There is no
// polyfill for collation, and sorting by code unit instead would be silently wrong, so anything else throws.

import { requestedLocale } from './locale.js'

const LANGUAGES = /^(de|en|fr(?!-CA)|it|nl|pt)(-[a-z]{2})?$/i

/** The order of the root collation of CLDR. */
const CHARACTERS = '\t\n\v\f\r _-,;:!?.\'"()[]{}@*/\\&#%`^+<=>|~$0123456789abcdefghijklmnopqrstuvwxyz'
const ACCENTS = '\u0301\u0300\u0306\u0302\u030c\u030a\u0308\u030b\u0303\u0307\u0327\u0328\u0304'

const DIGIT = CHARACTERS.indexOf('0')

/** The levels of a sort key that each sensitivity compares. */
const LEVELS = {
  base: ['letters'],
  accent: ['letters', 'accents'],
  case: ['letters', 'cases'],
  variant: ['letters', 'accents', 'cases'],
}

const unsupported = (what) =>
  new RangeError(
    `localeCompare and Intl.Collator don't support ${what} in a handler: compare with < and >, or use a package`,
  )

export class Collator {
  constructor(locales, { numeric = false, sensitivity = 'variant', ...options } = {}) {
    const locale = requestedLocale(locales)
    if (!LANGUAGES.test(locale)) throw unsupported(`the locale ${locale}`)
    if (!Object.hasOwn(LEVELS, sensitivity)) throw new RangeError(`${sensitivity} is not a valid sensitivity`)
    const option = ['caseFirst', 'collation', 'ignorePunctuation'].find((name) => options[name])
    if (option !== undefined || options.usage === 'search') throw unsupported(`the option ${option ?? 'usage'}`)

    this.resolvedOptions = () => ({ locale, usage: 'sort', sensitivity, numeric })
    this.compare = (left, right) => {
      const [a, b] = [sortKey(String(left), numeric), sortKey(String(right), numeric)]
      const level = LEVELS[sensitivity].find((name) => a[name] !== b[name])
      return level === undefined ? 0 : a[level] < b[level] ? -1 : 1
    }
  }
}

/** Three strings whose order by code unit is the order of the text at that level. */
function sortKey(text, numeric) {
  let [letters, accents, cases] = ['', '', '']
  for (const unit of text.normalize('NFD').match(numeric ? /\d+|[^]/gu : /[^]/gu) ?? []) {
    const accent = ACCENTS.indexOf(unit)
    accents += String.fromCharCode(accent + 1)
    if (accent >= 0) continue
    const lower = unit.toLowerCase()
    cases += lower === unit ? '0' : '1'
    letters += numeric && unit >= '0' && unit < ':' ? numberWeight(unit) : characterWeight(lower)
  }
  return { letters, accents, cases }
}

function characterWeight(character) {
  const rank = CHARACTERS.indexOf(character)
  if (rank < 0) {
    throw unsupported(`the character U+${character.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}`)
  }
  return String.fromCharCode(rank)
}

function numberWeight(digits) {
  const significant = digits.replace(/^0+/, '')
  return String.fromCharCode(DIGIT, significant.length) + significant
}
