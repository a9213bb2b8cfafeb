// Tries to take all of the daemon's memory.
export function handle() {
  const hoard = []
  while (true) hoard.push(new Uint8Array(8 << 20).fill(1))
}
