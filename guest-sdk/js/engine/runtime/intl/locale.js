/** The locale of code that names none, as in Node without `LANG`. */
export const DEFAULT_LOCALE = 'en-US'

/** The tag that a `locales` argument asks for. `'default'` is a common way to ask for none. */
export function requestedLocale(locales) {
  const tag = String([locales ?? []].flat()[0] ?? 'default')
  return tag === 'default' ? DEFAULT_LOCALE : tag
}
