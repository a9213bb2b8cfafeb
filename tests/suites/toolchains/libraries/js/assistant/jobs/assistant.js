// OpenAI's client.

import OpenAI, { toFile } from 'openai'

const QUESTION = { model: 'echo', messages: [{ role: 'user', content: 'Grüße aus 東京 😀' }] }

const checks = {
  completion: (client) => client.chat.completions.create(QUESTION),

  async streaming(client) {
    const pieces = []
    for await (const { choices } of await client.chat.completions.create({ ...QUESTION, stream: true })) {
      pieces.push(choices[0].delta.content)
    }
    return [pieces, await client.chat.completions.stream(QUESTION).finalContent()]
  },

  embeddings: async (client) => (await client.embeddings.create({ model: 'echo', input: 'a' })).data,

  async upload(client) {
    const file = await toFile(Buffer.from('{"prompt":"é"}\n'), 'batch.jsonl')
    return client.files.create({ file, purpose: 'batch' })
  },

  async errors(client) {
    const describe = (error) => [error.constructor.name, error.status, error.message]
    return [
      await client.withOptions({ apiKey: 'wrong' }).chat.completions.create(QUESTION).catch(describe),
      await client.chat.completions.create(QUESTION, { signal: AbortSignal.abort() }).catch(describe),
    ]
  },
}

export const handle = ({ check, servers }) =>
  checks[check](new OpenAI({ baseURL: `${servers.apis}/openai`, apiKey: 'sk-test' }))
