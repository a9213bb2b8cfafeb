// The FormatJS polyfills, with the data of English and of all time zones. Each may use those before it.

import '@formatjs/intl-getcanonicallocales/polyfill-force.js'
import '@formatjs/intl-locale/polyfill-force.js'
import '@formatjs/intl-pluralrules/polyfill-force.js'
import '@formatjs/intl-pluralrules/locale-data/en.js'
import '@formatjs/intl-numberformat/polyfill-force.js'
import '@formatjs/intl-numberformat/locale-data/en.js'
import '@formatjs/intl-datetimeformat/polyfill-force.js'
import '@formatjs/intl-datetimeformat/locale-data/en.js'
import '@formatjs/intl-relativetimeformat/polyfill-force.js'
import '@formatjs/intl-relativetimeformat/locale-data/en.js'
import '@formatjs/intl-listformat/polyfill-force.js'
import '@formatjs/intl-listformat/locale-data/en.js'
import './lazy-zones.js'
import '@formatjs/intl-datetimeformat/add-all-tz.js'

const { DateTimeFormat } = Intl
const addLocaleData = DateTimeFormat.__addLocaleData

/** The first formatter of a locale parses its patterns. Creating it now saves every attempt a second. */
const warmUp = (locale) => new DateTimeFormat(locale, { timeZone: 'UTC' })

/** Each takes about a second of the load's time limit, and megabytes of the snapshot. */
let remainingWarmUps = 2

// A bundle calls this with the data of `jobq.locales`.
DateTimeFormat.__addLocaleData = (...entries) => {
  addLocaleData(...entries)
  for (const { locale } of entries) {
    if (remainingWarmUps-- > 0) warmUp(locale)
  }
}

warmUp('en-US')
