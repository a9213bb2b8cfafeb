// Clients of real services: Stripe and S3.

import { AwsClient } from 'aws4fetch'
import Stripe from 'stripe'

function stripeClient(servers) {
  const { hostname: host, port } = new URL(servers.stripe)
  return new Stripe('sk_test_12345', { host, port })
}

const checks = {
  async stripe_payment({ servers, run }, ctx) {
    const stripe = stripeClient(servers)
    const intent = { amount: 950, currency: 'eur', metadata: { note: 'für dich' } }
    const charge = await ctx.step('charge', () =>
      stripe.paymentIntents.create(intent, { idempotencyKey: ctx.stepKey('charge') }),
    )
    const hooks = [1, 2, 3].map(() => `${servers.probe}/barrier/${run}/3`)
    const responses = await Promise.all(hooks.map((url) => fetch(url, { method: 'POST', body: charge.id })))
    const { amount, status, metadata } = await stripe.paymentIntents.retrieve(charge.id)
    return { amount, status, metadata, hooks: responses.map(({ status }) => status) }
  },

  stripe_error: ({ servers }) =>
    stripeClient(servers)
      .customers.retrieve('cus_missing')
      .catch(({ type, statusCode }) => ({ type, statusCode })),

  async stripe_webhook({ servers }) {
    const { webhooks } = stripeClient(servers)
    const payload = '{"id":"evt_1","object":"event"}'
    const header = await webhooks.generateTestHeaderStringAsync({ payload, secret: 'whsec_1' })
    const verify = (secret) => webhooks.constructEventAsync(payload, header, secret).catch(({ type }) => type)
    return [await verify('whsec_1'), await verify('whsec_2')]
  },

  async aws4fetch({ servers, run }) {
    const aws = new AwsClient({ accessKeyId: 'id', secretAccessKey: 'secret', service: 's3', region: 'us-east-1' })
    const bucket = `${servers.s3}/bucket-${run}`
    await aws.fetch(bucket, { method: 'PUT' })
    const stored = await aws.fetch(`${bucket}/ä b.txt`, { method: 'PUT', body: 'héllo'.repeat(1000) })
    const signed = await aws.sign('https://s3.example/a?b=c', { aws: { datetime: '20260304T200000Z' } })
    return {
      etag: stored.headers.get('etag'),
      length: (await (await aws.fetch(`${bucket}/ä b.txt`)).text()).length,
      keys: (await (await aws.fetch(`${bucket}?list-type=2`)).text()).match(/<Key>.*?<\/Key>/g),
      signature: signed.headers.get('authorization'),
    }
  },
}

export const handle = (job, ctx) => checks[job.check](job, ctx)
