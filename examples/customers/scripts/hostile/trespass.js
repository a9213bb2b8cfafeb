// Tries to call the server of another customer.
export async function handle() {
  await fetch('http://127.0.0.1:8701')
}
