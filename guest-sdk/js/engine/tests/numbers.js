import assert from 'node:assert/strict'

export function handle() {
  const format = new Intl.NumberFormat('en-US')
  assert.equal(format.format('1234.50'), '1,234.5')
  assert.equal(format.format('0.00'), '0')
  assert.equal(format.format('12345678901234567890.10'), '12,345,678,901,234,567,890.1')
  assert.equal(format.formatRange('1.0', '2.50'), '1–2.5')
  assert.equal(new Intl.NumberFormat('en-US', { maximumSignificantDigits: 6 }).format('1.500'), '1.5')
  assert.equal(new Intl.PluralRules('en-US').select('1.0'), 'one')
}
