// Makes everything that depends on a locale either correct or an error. QuickJS ignores the locale and the options, and
// the polyfills fall back to another locale when they lack data.

import './intl-object.js'
import './polyfills.js'
import { failAttempt } from '../core/microtasks.js'
import { Collator, localeCompare } from './collator.js'
import { prepareDates } from './date-locales.js'
import { requestedLocale } from './locale.js'
import { Segmenter } from './segmenter.js'
import { checkTimeZone, withZoneName } from './time-zone.js'

const FORMATTERS = ['ListFormat', 'NumberFormat', 'PluralRules', 'RelativeTimeFormat']
const UNSUPPORTED = ['DisplayNames', 'DurationFormat']

/** The languages with their own rules for upper and lower case. */
const SPECIAL_CASING = /^(az|el|lt|tr)\b/i

/** The tags that have data, in lower case. A bundle adds those of `jobq.locales`. */
const available = ['en', 'en-us', 'en-latn-us']

Object.defineProperty(globalThis, Symbol.for('jobq.addLocales'), { value: (tags) => available.push(...tags) })

install(Intl)

function install(intl) {
  const guard = (target) => guarded(target, checkLocale)
  const guardDates = (target) => guard(guarded(target, beforeFormattingDates))

  intl.DateTimeFormat = guardDates(intl.DateTimeFormat)
  for (const name of FORMATTERS) intl[name] = guard(intl[name])
  for (const name of UNSUPPORTED) {
    intl[name] = guarded(
      function () {},
      () => {
        throw new RangeError(`Intl.${name} is not available in the sandbox: use a package that implements it`)
      },
    )
  }
  intl.Collator = guarded(Collator, () => {})
  intl.Segmenter = Segmenter
  intl.supportedValuesOf = supportedValuesOf

  for (const name of ['toLocaleString', 'toLocaleDateString', 'toLocaleTimeString']) {
    define(Date.prototype, name, guardDates(Date.prototype[name]))
  }
  for (const name of ['toString', 'toTimeString']) define(Date.prototype, name, withZoneName(Date.prototype[name]))
  for (const { prototype } of [Number, BigInt]) {
    define(prototype, 'toLocaleString', function (locales, options) {
      return new intl.NumberFormat(locales, options).format(prototype.valueOf.call(this))
    })
  }
  for (const prototype of [Array.prototype, Object.getPrototypeOf(Uint8Array.prototype)]) {
    define(prototype, 'toLocaleString', function (locales, options) {
      return Array.from(this, (item) => item?.toLocaleString(locales, options)).join()
    })
  }
  define(String.prototype, 'localeCompare', localeCompare)
  for (const name of ['toLocaleLowerCase', 'toLocaleUpperCase']) {
    define(String.prototype, name, guarded(String.prototype[name], checkCasing))
  }
}

function supportedValuesOf(key) {
  if (key !== 'timeZone') throw new RangeError(`Intl.supportedValuesOf('${key}') is not available in the sandbox`)
  const names = Object.keys(Intl.DateTimeFormat.tzData)
  return names.filter((name) => name.includes('/') && !name.startsWith('Etc/')).sort()
}

function beforeFormattingDates(locales, options) {
  if (options?.timeZone === undefined) checkTimeZone()
  prepareDates(locales)
}

function define(prototype, name, value) {
  Object.defineProperty(prototype, name, { value, writable: true, configurable: true })
}

/** Wraps a function so that `check` sees its arguments first. Like those of `Intl`, a class works without `new`. */
function guarded(target, check) {
  return new Proxy(target, {
    apply(_, receiver, args) {
      check(...args)
      return target === Collator ? new Collator(...args) : Reflect.apply(target, receiver, args)
    },
    construct(_, args, subclass) {
      check(...args)
      return Reflect.construct(target, args, subclass)
    },
  })
}

function checkLocale(locales, options) {
  const tag = requestedLocale(locales)
  const [base] = tag.split(/-[a-z]-/i, 1)
  if (!available.includes(base.toLowerCase())) {
    const remedy = `list it in package.json as "jobq": { "locales": ["${base}"] }, and bundle with \`jobq plugin build\``
    fail(`Intl and toLocaleString have no data for ${base}: ${remedy}`)
  }
  const calendar = options?.calendar ?? /-ca-([a-z0-9]+)/i.exec(tag)?.[1] ?? 'gregory'
  if (calendar !== 'gregory' && calendar !== 'iso8601') fail(`the calendar ${calendar} is not available in the sandbox`)
}

function checkCasing(locales) {
  const tag = requestedLocale(locales)
  if (SPECIAL_CASING.test(tag)) fail(`case conversion for the locale ${tag} is not available in the sandbox`)
}

/** Fails the attempt even if the error is caught: libraries such as luxon would turn it into an invalid date. */
const fail = (message) => failAttempt(new RangeError(message))
