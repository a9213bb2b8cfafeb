import { fatal } from 'jobq-sdk'

export function handle({ index, dies }) {
  if (dies) throw fatal('this child dies')
  return index
}
