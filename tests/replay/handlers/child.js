import { fatal } from 'jobq'

export function handle({ index, dies }) {
  if (dies) throw fatal('this child dies')
  return index
}
