// Tries to run the script of another customer.
export function handle(payload, ctx) {
  ctx.enqueue('acme.ping')
}
