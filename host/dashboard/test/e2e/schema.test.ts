import { readFile } from 'node:fs/promises';

import { generate } from '../../types.mjs';
import { expect, test } from './fixtures';

test('the types are those of the API', async ({ daemon }) => {
  const written = await readFile(new URL('../../src/api/schema.ts', import.meta.url), 'utf8');
  expect(written, 'run `npm run types`').toBe(await generate(daemon.url));
});
