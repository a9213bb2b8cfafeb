import { readFileSync } from 'node:fs'

export const handle = () => readFileSync('/data/a', 'utf8')
