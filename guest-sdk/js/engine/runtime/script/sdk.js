// The module `jobq-sdk` in the sandbox. It has the same exports as the package, so that a handler can import a module
// that creates a client.

import { Misuse } from '#sdk/handler/answers.js'

export * from '#sdk/errors.js'
export * from '#sdk/handler/index.js'

export class Client {
  constructor() {
    return refusingMethods(this, 'to add a job, call `ctx.enqueue`')
  }
}

export class Worker {
  constructor() {
    return refusingMethods(this, "start workers in a module that handlers don't import")
  }
}

function refusingMethods(instance, remedy) {
  return new Proxy(instance, {
    get(target, key) {
      if (typeof key === 'symbol' || key === 'then' || key in target) return target[key]
      return () => {
        throw new Misuse(`\`${target.constructor.name}.${key}\` is not available in the sandbox: ${remedy}`)
      }
    },
  })
}
