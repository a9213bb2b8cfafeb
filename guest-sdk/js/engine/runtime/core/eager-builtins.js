// QuickJS creates each built-in function when its property is first read. This reads them all before the snapshot, so
// that attempts don't have to create them. It runs before the polyfills, whose data would only slow it down.

const objects = new Set([globalThis])
for (const object of objects) {
  // Reading descriptors doesn't call getters.
  const values = Reflect.ownKeys(object).map((key) => Object.getOwnPropertyDescriptor(object, key).value)
  for (const value of [Object.getPrototypeOf(object), ...values]) {
    if (Object(value) === value) objects.add(value)
  }
}
