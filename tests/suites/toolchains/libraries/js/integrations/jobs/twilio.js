// Sends a text message.

import twilio from 'twilio'

export async function handle({ servers }) {
  const client = twilio('AC123', 'token')
  client.api.baseUrl = `${servers.apis}/twilio`
  const { body, to } = await client.messages.create({ body: 'Zoë paid 9,50 €', to: '+15550100', from: '+15550101' })
  return [body, to]
}
