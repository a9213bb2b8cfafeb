// An honest script: it calls the customer's server, and signs the request with the customer's secret.

import { createHmac } from 'node:crypto'

import { ensureOk } from 'jobq-sdk'

export async function handle(payload, ctx) {
  const body = `ping ${ctx.jobId}`
  const signature = createHmac('sha256', ctx.env.SECRET).update(body).digest('hex')
  const request = { method: 'POST', body, headers: { 'X-Signature': signature } }
  const response = await ensureOk(fetch('http://127.0.0.1:8701', request))
  return response.text()
}
