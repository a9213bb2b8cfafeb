// Logs to a file.

import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import winston from 'winston'

const { combine, errors, json, splat } = winston.format

export async function handle({ dir }) {
  const file = new winston.transports.File({ filename: `${dir}/logs/job.log` })
  const log = winston.createLogger({ format: combine(errors(), splat(), json()), transports: [file] })
  log.child({ order: 7 }).info('charged %s %d', 'Zoë', 9.5)
  log.debug('below the level')
  log.error(new RangeError('the card was declined'))
  const finished = once(file, 'finish')
  log.end()
  await finished
  return readFile(`${dir}/logs/job.log`, 'utf8')
}
