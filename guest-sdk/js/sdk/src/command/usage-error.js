/** A problem with the command line or the application. */
export class UsageError extends Error {}
