// The build compiles `async` functions to ordinary ones. Libraries that accept both styles would then wait for a
// callback that is never called, so this restores the two properties by which they tell the styles apart.

/** How esbuild begins a function that was `async`. It moves parameters with calls in their defaults to the body. */
const COMPILED = /^[^(=]*(?:\([^()]*\))?(?:=>|\{(?:var [^;]*;)?return )__async(Generator)?\(/

const { toString } = Function.prototype

const CONSTRUCTORS = {
  AsyncFunction: refusing('AsyncFunction'),
  AsyncGeneratorFunction: refusing('AsyncGeneratorFunction'),
}

function refusing(name) {
  function refuse() {
    throw new EvalError(`${name} cannot compile code in a handler: move the code to a module`)
  }
  return Object.defineProperty(refuse, 'name', { value: name })
}

/** `AsyncFunction`, `AsyncGeneratorFunction`, or undefined for anything else. */
function kindOf(value) {
  const match = typeof value === 'function' ? COMPILED.exec(toString.call(value)) : null
  return match === null ? undefined : `Async${match[1] ?? ''}Function`
}

/** Defines a computed property of all functions. Like an inherited data property, it can be shadowed by assignment. */
function defineInherited(key, compute) {
  Object.defineProperty(Function.prototype, key, {
    get() {
      return compute(this)
    },
    set(value) {
      Object.defineProperty(this, key, { value, writable: true, enumerable: true, configurable: true })
    },
    configurable: true,
  })
}

defineInherited(Symbol.toStringTag, kindOf)
defineInherited('constructor', (value) => CONSTRUCTORS[kindOf(value)] ?? Function)
