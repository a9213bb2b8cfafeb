// Unpacks each time zone when it is first used. All of them together would take tens of megabytes.

const { DateTimeFormat } = Intl
const addZones = DateTimeFormat.__addTZData

DateTimeFormat.__addTZData = (packed) => {
  // The polyfill starts with the zones that have a fixed offset.
  const zones = { ...DateTimeFormat.tzData }
  for (const zone of packed.zones) {
    const [name] = zone.split('|', 1)
    function unpack() {
      addZones({ ...packed, zones: [zone] })
      const value = DateTimeFormat.tzData[name]
      DateTimeFormat.tzData = zones
      Object.defineProperty(zones, name, { value })
      return value
    }
    Object.defineProperty(zones, name, { get: unpack, enumerable: true, configurable: true })
  }
  DateTimeFormat.tzData = zones
}
