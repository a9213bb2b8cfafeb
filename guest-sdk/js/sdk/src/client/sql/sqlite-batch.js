// Inserts jobs and their dependencies with one SQLite statement. Only a trigger lets a statement write to two tables, so
// the rows go through a temporary view, which stays on the connection and isn't stored in the database.

/** @import { Columns } from './jobs.js' */
/** @import { Dialect, Script } from './script.js' */

/** @typedef {{ id: string, columns: Columns, parents: { id: string, anyEnd: boolean }[] }} Row */

/** Each column that a job can set, and its default in the table. */
const DEFAULTS = {
  type: 'NULL',
  payload: 'NULL',
  priority: '0',
  max_attempts: 'NULL',
  timeout_ms: 'NULL',
  unique_key: 'NULL',
  group_key: 'NULL',
  tags: 'NULL',
  traceparent: 'NULL',
  scheduled_at: "CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)",
  start_by: 'NULL',
  unique_until: 'NULL',
}

const COLUMNS = Object.keys(DEFAULTS)

/**
 * Inserts all rows in order, or none. It fails if a key is held.
 * @param {Dialect} dialect
 * @param {Row[]} rows
 * @returns {Script<void>}
 */
export function* insertBatch({ table }, rows) {
  const view = table('__client_batch')
  yield {
    text: `CREATE TEMP VIEW IF NOT EXISTS ${view} (id, parents, ${COLUMNS})
      AS SELECT NULL, NULL, ${COLUMNS.map(() => 'NULL')} WHERE false`,
    returnsNothing: true,
  }
  yield {
    text: `CREATE TEMP TRIGGER IF NOT EXISTS ${table('__client_insert')} INSTEAD OF INSERT ON ${view} BEGIN
      INSERT INTO ${table()} (id, ${COLUMNS}) VALUES (new.id, ${COLUMNS.map((column) => `new.${column}`)});
      SELECT RAISE(ABORT, 'the job wasn''t added: a trigger skips its row') WHERE changes() = 0;
      INSERT INTO ${table('__after')} (seq, parent, any_end)
        SELECT child.seq, parent.seq, wanted.value ->> 'anyEnd'
        FROM json_each(new.parents) AS wanted CROSS JOIN ${table()} AS child CROSS JOIN ${table()} AS parent
        WHERE child.id = new.id AND parent.id = wanted.value ->> 'id' ON CONFLICT DO NOTHING;
    END`,
    returnsNothing: true,
  }
  const tuples = rows.map(({ columns }) => {
    const expressions = Object.entries(DEFAULTS).map(([column, fallback]) => columns[column]?.text ?? fallback)
    return `(?, ?, ${expressions})`
  })
  const values = rows.flatMap(({ id, columns, parents }) => [
    id,
    JSON.stringify(parents),
    ...COLUMNS.flatMap((column) => columns[column]?.values ?? []),
  ])
  try {
    yield { text: `INSERT INTO ${view} VALUES ${tuples}`, values, returnsNothing: true }
  } catch (error) {
    yield* deleteLeftovers(table(), rows)
    throw error
  }
}

/**
 * A statement keeps its earlier rows if an application's trigger stops it with `RAISE(FAIL)`.
 * @param {string} table
 * @param {Row[]} rows
 * @returns {Script<void>}
 */
function* deleteLeftovers(table, rows) {
  const ids = JSON.stringify(rows.map(({ id }) => id))
  try {
    yield { text: `DELETE FROM ${table} WHERE id IN (SELECT value FROM json_each(?)) RETURNING 1`, values: [ids] }
  } catch {
    // The transaction is already gone, and the first error says why.
  }
}
