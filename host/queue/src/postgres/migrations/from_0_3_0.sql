-- Upgrades a queue from jobq 0.3.0 to the schema in schema.sql. Tables are altered in place, because rebuilding one
-- would drop the application's triggers and indexes.

-- Daemons of 0.3.0 may misread the new schema, so refuse to upgrade while one is running. A daemon counts as running
-- while its session holds its lock. It also counts for 90 seconds after its last report, because it has no such lock
-- behind a pooler or while it reconnects. A daemon that stops normally deletes its row.
DO $$
DECLARE
  running text := (
    SELECT string_agg(worker, ', ' ORDER BY worker) FROM "jobs__daemons"
    WHERE seen_at > clock_timestamp() - interval '90 seconds'
       OR session_key IN (SELECT objid::bigint FROM pg_locks WHERE locktype = 'advisory' AND classid = 1785684598
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())));
BEGIN
  IF running IS NOT NULL THEN
    RAISE object_in_use USING MESSAGE = 'the queue cannot be upgraded while an older daemon is running: ' || running,
      HINT = 'stop it first; a daemon that was killed counts as running for 90 seconds';
  END IF;
END $$;
