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

// The first formatter of a locale parses its patterns, which would take every attempt a second.
new Intl.DateTimeFormat('en-US', { timeZone: 'UTC' })
