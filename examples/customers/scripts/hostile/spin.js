// Tries to keep a core and a slot forever.
export function handle() {
  while (true) {}
}
