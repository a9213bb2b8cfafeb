import assert from 'node:assert/strict'

export function handle() {
  const hourIn = (timeZone) => new Date('2024-07-01T12:00Z').toLocaleString('en-US', { timeZone, hour: 'numeric' })
  const zones = ['UTC', 'Europe/Berlin', 'Etc/GMT+5', 'America/Los_Angeles', 'Asia/Calcutta', 'Europe/Berlin']
  assert.deepEqual(zones.map(hourIn), ['12 PM', '2 PM', '7 AM', '5 AM', '5 PM', '2 PM'])
  assert.throws(() => hourIn('Europe/Atlantis'), RangeError)
}
