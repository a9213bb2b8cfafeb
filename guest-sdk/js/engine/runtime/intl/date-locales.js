// Decides when the date formats of a locale are prepared, which takes a second or two and several megabytes.
//
// English and the first locales of a bundle are prepared for the snapshot. If all were, a bundle with many locales
// would exceed the time limit for loading, so the others are prepared in the attempts that use them.

const { DateTimeFormat } = Intl
const { __addLocaleData: addLocaleData, supportedLocalesOf } = DateTimeFormat

let remainingInSnapshot = 2

/** The data of the other locales. */
const deferred = new Set()

const languageOf = (tag) => tag.split('-', 1)[0].toLowerCase()

/** The first formatter of a locale parses its patterns. */
const warmUp = (locale) => new DateTimeFormat(locale, { timeZone: 'UTC' })

/** Call this before formatting dates in `locales`, a tag or a list of them. */
export function prepareDates(locales) {
  const languages = [locales ?? []].flat().map((tag) => languageOf(`${tag}`))
  for (const entry of deferred) {
    if (!languages.includes(languageOf(entry.locale))) continue
    deferred.delete(entry)
    addLocaleData(entry)
  }
}

// A bundle calls this with the data of each of its `jobq.locales`.
DateTimeFormat.__addLocaleData = (entry) => {
  if (remainingInSnapshot === 0) return void deferred.add(entry)
  remainingInSnapshot--
  addLocaleData(entry)
  warmUp(entry.locale)
}

DateTimeFormat.supportedLocalesOf = (locales, options) => {
  prepareDates(locales)
  return supportedLocalesOf(locales, options)
}

warmUp('en-US')
