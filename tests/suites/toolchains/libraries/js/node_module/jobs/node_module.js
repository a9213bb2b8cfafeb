import { execSync } from 'node:child_process'

export const handle = () => execSync('date').toString()
