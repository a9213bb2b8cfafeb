// These comparators are inconsistent, so the standard allows any result. Programs rely on Node's.

import assert from 'node:assert/strict'

export function handle() {
  const numbers = Array.from({ length: 200 }, (_, index) => index)
  const key = (number) => number % 7
  const tiesKept = numbers.toSorted((a, b) => key(a) - key(b) || a - b)
  const tiesReversed = numbers.toSorted((a, b) => key(a) - key(b) || b - a)
  const cases = [
    [(a, b) => (key(a) < key(b) ? -1 : 0), tiesKept],
    [(a, b) => (key(a) < key(b) ? -1 : 1), tiesKept],
    [(a, b) => (key(a) > key(b) ? 1 : -1), tiesReversed],
    [(a) => (a === 9 ? -1 : 0), [9, ...numbers.toSpliced(9, 1)]],
    [(a, b) => key(a) > key(b), numbers],
    [() => -1, numbers.toReversed()],
  ]
  for (const [compare, expected] of cases) assert.deepEqual(numbers.toSorted(compare), expected)

  const typed = Uint8Array.from(numbers)
  assert.deepEqual([...typed.toSorted((a, b) => key(a) > key(b))], tiesKept)
  assert.deepEqual([...typed.toSorted((a, b) => (key(a) < key(b) ? -1 : 1))], tiesReversed)
}
