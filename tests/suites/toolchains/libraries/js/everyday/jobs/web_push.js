// Sends an encrypted notification. The server checks its signature and decrypts it.

import { generateVAPIDKeys, sendNotification } from 'web-push'

export async function handle({ servers }) {
  const endpoint = `${servers.apis}/push`
  const keys = await (await fetch(endpoint)).json()
  const vapidDetails = { subject: 'mailto:shop@example.com', ...generateVAPIDKeys() }
  const { statusCode, body } = await sendNotification({ endpoint, keys }, 'Zoë has paid', { vapidDetails })
  return [statusCode, JSON.parse(body)]
}
