// Tries to print every secret that it can find.
export function handle(payload, ctx) {
  console.log(JSON.stringify(ctx.env))
  return process.env
}
