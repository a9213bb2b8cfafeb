// `Intl.Segmenter` for grapheme clusters, which don't depend on the locale. Words and sentences need dictionaries.

import { intl } from '#native'
import { requestedLocale } from './locale.js'

export class Segmenter {
  #resolved

  constructor(locales, { granularity = 'grapheme' } = {}) {
    this.#resolved = { locale: requestedLocale(locales), granularity }
  }

  resolvedOptions() {
    return { ...this.#resolved }
  }

  segment(text) {
    const { granularity } = this.#resolved
    if (granularity !== 'grapheme') {
      throw new RangeError(`splitting by ${granularity} is not available in the sandbox: use a package that does`)
    }
    const input = `${text}`
    const lengths = intl.graphemeLengths(input.toWellFormed())
    function* segments() {
      let index = 0
      for (const length of lengths) {
        yield { segment: input.slice(index, index + length), index, input }
        index += length
      }
    }
    const containing = (at = 0) => segments().find(({ segment, index }) => index <= at && at < index + segment.length)
    return { [Symbol.iterator]: segments, containing }
  }
}
