import assert from 'node:assert/strict'

const depth = (levels) => (levels === 0 ? 0 : depth(levels - 1) + 1)
const forever = () => forever() + 1

/** Each of these recurses through different functions of the interpreter. */
const OVERFLOWS = {
  forever,
  map: function map() {
    return [1].map(map)
  },
  getter: () =>
    ({
      get value() {
        return this.value
      },
    }).value,
  proxy() {
    const proxy = new Proxy({}, { get: () => proxy.value })
    return proxy.value
  },
  generator() {
    function* generate() {
      yield* generate()
    }
    return [...generate()]
  },
  sort: function sort() {
    return [1, 2].sort(sort)
  },
  construct: function Construct() {
    return new Construct()
  },
}

const awaitForever = async () => await awaitForever()

export async function handle() {
  assert.equal(depth(3000), 3000)
  for (const [name, overflow] of Object.entries(OVERFLOWS)) assert.throws(overflow, RangeError, name)
  await assert.rejects(awaitForever, RangeError)
  assert.throws(forever, ({ stack }) => /^RangeError: Maximum call stack size exceeded\n +at forever .*\.js:4/.test(stack))
}
