/** Writes `src/api/schema.ts`: the objects of the API, as a running daemon describes them. */

import { writeFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';

import openapiTS, { astToString } from 'openapi-typescript';

/** The types of all objects. Requests are written by hand, so their paths are left out. */
export async function generate(daemon) {
  const response = await fetch(`${daemon}/openapi.json`);
  const document = { ...(await response.json()), paths: {} };
  return astToString(await openapiTS(document, { rootTypes: true, rootTypesNoSchemaPrefix: true }));
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const daemon = process.env.JOBQ_URL ?? 'http://127.0.0.1:7440';
  await writeFile(new URL('src/api/schema.ts', import.meta.url), await generate(daemon));
}
