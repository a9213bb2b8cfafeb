// better-sqlite3 is a native module, so jobq.toml makes this handler external.

import { fatal } from 'jobq-sdk'

import { db } from '../database.js'

const salesOfMonth = db.prepare('SELECT count(*) AS count, sum(amount) AS total FROM sales WHERE substr(day, 1, 7) = ?')

export function handle({ month }, ctx) {
  const sales = salesOfMonth.get(month)
  if (sales.count === 0) throw fatal(`nothing was sold in ${month}`)
  ctx.log.info(`${sales.count} sales`)
  return sales
}
