// Computes and formats the dates of a subscription.

import * as dates from 'date-fns'
import { de } from 'date-fns/locale'

export function handle() {
  const start = dates.parseISO('2026-01-31T10:00:00-05:00')
  const renewal = dates.addMonths(start, 1)
  return [
    renewal,
    dates.addBusinessDays(start, 10),
    dates.format(renewal, 'PPPPp', { locale: de }),
    dates.formatDistance(start, renewal),
    dates.intervalToDuration({ start, end: dates.endOfQuarter(start) }),
    dates.parse('05.03.2024 7:30 PM', 'dd.MM.yyyy h:mm a', start),
    dates.getISOWeek(start),
    dates.intlFormat(start, { dateStyle: 'long' }),
  ]
}
