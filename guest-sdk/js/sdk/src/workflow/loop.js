// What a workflow needs from the event loop. node-loop.js implements it for Node, and the engine for the sandbox.

/**
 * The event loop, which can distinguish the handler's own code from other code.
 *
 * The handler's code is its function, and the promise reactions, ticks, immediates and referenced timers that this code
 * sets up. A connection's callbacks don't count, because a pool shares its connections between steps and between jobs.
 * @typedef {object} Loop
 * @property {<T>(callback: () => T) => T} runHandler calls the handler
 * @property {<T>(callback: () => T) => T} runStep calls the work of a step, which isn't the handler's code
 * @property {<T>(callback: () => T) => T} runAside calls code that is neither the handler's nor a step's
 * @property {(callback: (isCleanup: boolean) => void) => void} onResume sets the function to call before each promise
 *   reaction of the handler. `isCleanup` says that the handler set it up after `unwind`.
 * @property {(callback: () => void) => void} afterMicrotasks calls back once the ticks and promise reactions have run,
 *   and before any other callback
 * @property {() => string[]} currentFrames returns the lines of a stack trace, without those of the runtime
 * @property {() => string[] | undefined} findTimer returns the frames that have set a referenced timer of the handler,
 *   if one is pending
 * @property {() => boolean} isBusy whether a suspension would interrupt I/O
 * @property {() => void} unwind called before the promises of an attempt that is over are rejected
 */

export {}
