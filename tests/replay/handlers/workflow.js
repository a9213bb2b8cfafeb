// Runs a generated workflow with the language's own constructs, in the sandbox or in a worker. Returns its path.

class Declined extends Error {}

export async function runWorkflow({ workflow, effects }, job, id, SignalTimeout) {
  const path = []
  const run = (node, suffix) => kinds[node.kind](node, node.name + suffix, suffix)

  const kinds = {
    async step({ ms, prepares }, name) {
      if (prepares) await (await fetch(effects)).text()
      const work = async () => {
        const response = await fetch(effects, { method: 'POST', body: JSON.stringify({ id, name, path }) })
        const outcome = await response.text()
        if (outcome === 'crash') process.exit(70)
        await new Promise((resolve) => setTimeout(resolve, ms))
        if (outcome.startsWith('declined')) throw Object.assign(new Declined(outcome), { step: name })
        return outcome
      }
      try {
        path.push([name, await job.step(name, work)])
      } catch (error) {
        if (error instanceof Declined) path.push([name, error.message])
        throw error
      }
    },

    async sleep({ ms }, name) {
      await job.sleep(name, `${ms}ms`)
      path.push([name, 'elapsed'])
    },

    async signal({ timeout_ms }, name) {
      try {
        path.push([name, await job.waitForSignal(name, timeout_ms === null ? {} : { timeout: `${timeout_ms}ms` })])
      } catch (error) {
        if (!(error instanceof SignalTimeout)) throw error
        path.push([name, 'timed out'])
      }
    },

    async children({ dies }, name) {
      const ids = await job.step(name, () =>
        dies.map((each, index) => job.enqueue('child', { parent: id, name, index, dies: each })),
      )
      path.push([name, 'started'])
      const children = await job.waitForJobs(`${name}-join`, ids)
      path.push([`${name}-join`, children.map(({ result, status }) => result ?? status).join(' ')])
    },

    async sequence({ parts }, _name, suffix) {
      for (const part of parts) await run(part, suffix)
    },

    async loop({ times, body }, _name, suffix) {
      for (let index = 0; index < times; index++) await run(body, `${suffix}.${index}`)
    },

    async try(node, name, suffix) {
      try {
        await run(node.body, suffix)
      } catch (error) {
        if (!(error instanceof Declined)) throw error
        path.push([name, `caught ${error.step}`])
        await run(node.catch, suffix)
        if (node.rethrows) throw error
      }
    },

    async all({ parts }, _name, suffix) {
      await Promise.all(parts.map((part) => run(part, suffix)))
    },

    async race({ parts }, name, suffix) {
      const winner = await Promise.race(parts.map((part, index) => run(part, suffix).then(() => index)))
      path.push([name, `won by ${winner}`])
    },

    async timeout({ body, ms }, name, suffix) {
      let timer
      const expiry = new Promise((resolve) => {
        timer = setTimeout(resolve, ms, 'expired')
      })
      try {
        if ((await Promise.race([run(body, suffix), expiry])) === 'expired') path.push([name, 'expired'])
      } finally {
        clearTimeout(timer)
      }
    },
  }

  await run(workflow, '')
  return [...path]
}
