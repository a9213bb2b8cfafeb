// JSON in which integers of any size are exact, as in the Node client. The engine can neither read nor write them, so
// they pass through it as strings with a random prefix.

const newPrefix = () => `number-${Math.random().toString(36).slice(2)}:`

const isUnsafe = (value) => Number.isFinite(value) && Math.abs(value) > Number.MAX_SAFE_INTEGER

/** Like `JSON.parse`, but an integer outside the safe range becomes a BigInt. */
export function parseJson(json) {
  if (!/\d{16}/.test(json)) return JSON.parse(json)
  const prefix = newPrefix()
  let isInString = false
  const quoted = json.replace(/\\.|"|-?\d[\d.eE+-]{15,}/g, (token) => {
    if (token === '"') isInString = !isInString
    return !isInString && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token)) ? `"${prefix}${token}"` : token
  })
  return JSON.parse(quoted, (_, value) =>
    typeof value === 'string' && value.startsWith(prefix) ? BigInt(value.slice(prefix.length)) : value,
  )
}

/** Like `JSON.stringify`, but writes a BigInt as digits, and a number outside the safe range with an exponent. */
export function stringifyJson(root, replace = (value) => value) {
  let prefix
  const json = JSON.stringify(root, (_, value) => {
    if (typeof value === 'bigint') return `${(prefix ??= newPrefix())}${value}`
    if (isUnsafe(value)) return `${(prefix ??= newPrefix())}${value.toExponential()}`
    return replace(value)
  })
  return prefix === undefined ? json : json.replace(new RegExp(`"${prefix}([^"]+)"`, 'g'), '$1')
}
