// `Intl` with the locales of package.json, directly and through luxon.

import { DateTime, Duration } from 'luxon'

const LOCALES = [undefined, 'default', 'en-US', 'en-GB', 'de-DE', 'ja']
const date = new Date('2026-03-04T20:00Z')

const checks = {
  dates: () =>
    LOCALES.map((locale) => [
      date.toLocaleString(locale, { timeZone: 'Asia/Tokyo' }),
      date.toLocaleDateString(locale),
      date.toLocaleTimeString(locale, { timeZone: 'America/New_York' }),
      date.toLocaleDateString(locale, { year: 'numeric', month: 'long', day: 'numeric' }),
      new Intl.DateTimeFormat(locale, { dateStyle: 'medium', timeStyle: 'short', timeZone: 'Asia/Kolkata' }).format(
        date,
      ),
    ]),

  numbers: () =>
    LOCALES.map((locale) => [
      (1234567.891).toLocaleString(locale),
      ...['EUR', 'USD', 'JPY'].map((currency) => (-1234.5).toLocaleString(locale, { style: 'currency', currency })),
      Intl.NumberFormat(locale, { style: 'percent' }).format(0.256),
      new Intl.NumberFormat(locale, { notation: 'compact' }).format(1_250_000),
      [12345678901234567890n, 1000].toLocaleString(locale),
    ]),

  words: () =>
    LOCALES.map((locale) => [
      new Intl.PluralRules(locale).select(1),
      new Intl.RelativeTimeFormat(locale, { numeric: 'auto' }).format(-1, 'day'),
      new Intl.ListFormat(locale).format(['a', 'b', 'c']),
    ]),

  names() {
    const names = 'Søren Łukasz O’Brien 李明 Zoë Sven Lucy Mia Olga Åsa Özil 王伟 ana'.split(' ')
    return [...LOCALES, 'da', 'sv', 'pl', 'zh'].map((locale) => names.toSorted((a, b) => a.localeCompare(b, locale)))
  },

  collator_options: () => [
    ['item 10', 'Item 2', 'item 1'].sort(new Intl.Collator('en', { numeric: true }).compare),
    ['base', 'accent', 'case', 'variant'].map((sensitivity) => 'Zoë'.localeCompare('zoe', 'en', { sensitivity })),
  ],

  luxon() {
    const start = DateTime.fromISO('2026-03-07T12:00', { zone: 'America/New_York' })
    return [
      start.plus({ days: 1 }).toISO(),
      start.plus({ days: 1 }).diff(start, 'hours').hours,
      start.setZone('Australia/Lord_Howe').toISO(),
      start.plus({ years: 20, months: 4 }).offset,
      start.setLocale('de').toFormat('cccc, d. LLLL yyyy'),
      start.toFormat('ZZZZ'),
      start.setLocale('en-GB').toLocaleString(DateTime.DATE_FULL),
      start.setZone('Nowhere/Land').invalidReason,
      DateTime.fromMillis(0).zoneName,
      Duration.fromObject({ hours: 2, minutes: 1 }).toHuman(),
    ]
  },

  unlisted_locale: () => date.toLocaleDateString('fr'),
  unlisted_region: () => (1000).toLocaleString('de-CH'),
  other_calendar: () => date.toLocaleDateString('ja-u-ca-japanese'),
}

export const handle = ({ check }) => checks[check]()
