import assert from 'node:assert/strict'
import { SourceMap } from 'node:module'
import { test } from 'node:test'
import { inlineSourceMap } from '../bundler/source-map.js'

test('a segment without a source leaves the later ones intact', () => {
  // Column 0 is from a.js, column 5 has no source, and column 10 is from line 3 of b.js.
  const comment = inlineSourceMap({ version: 3, sources: ['a.js', 'b.js'], mappings: 'AAAA,K,KCEA' })
  const map = new SourceMap(JSON.parse(Buffer.from(comment.split('base64,')[1], 'base64')))
  const { originalSource, originalLine } = map.findEntry(0, 10)
  assert.deepEqual([originalSource, originalLine + 1], ['b.js', 3])
})
