// Posts a message with Slack's client.

import { WebClient } from '@slack/web-api'

export async function handle({ servers }) {
  const client = (token) => new WebClient(token, { slackApiUrl: `${servers.apis}/slack/`, retryConfig: { retries: 0 } })
  const blocks = [{ type: 'section', text: { type: 'mrkdwn', text: '*Zoë* paid 9,50 € & left' } }]
  const message = { channel: '#orders', text: 'A new order', blocks }
  const refusal = ({ code, data }) => [code, data.error]
  const posted = await client('xoxb-test').chat.postMessage(message)
  const refused = await client('wrong').chat.postMessage(message).catch(refusal)
  return { posted, refused }
}
