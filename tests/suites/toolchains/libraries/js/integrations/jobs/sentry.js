// Reports an error, and asks the server what has arrived.

import * as Sentry from '@sentry/node'

export async function handle({ servers, run }) {
  const project = `${servers.apis}/sentry/${run}`
  Sentry.init({ dsn: `${project.replace('//', '//key@')}/1` })
  Sentry.captureException(new Error('the card was declined'), { tags: { customer: 'Zoë' } })
  await Sentry.flush()

  const { exception, tags } = await fetch(project).then((response) => response.json())
  return [exception.values[0].value, tags.customer]
}
