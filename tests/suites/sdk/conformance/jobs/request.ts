import { ensureOk } from 'jobq-sdk'

export async function handle({ url }: { url: string }) {
  const response = await ensureOk(fetch(url))
  return await response.json()
}
