/** A problem with the application, as opposed to a bug in the bundler. */
export class BuildError extends Error {
  /** Prints a BuildError without a stack trace, and rethrows any other error. */
  static report(error) {
    if (!(error instanceof BuildError)) throw error
    console.error(`error: ${error.message}`)
  }
}
