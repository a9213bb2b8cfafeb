/** A problem with the project. The build prints its message without a stack trace. */
export class BuildError extends Error {}
