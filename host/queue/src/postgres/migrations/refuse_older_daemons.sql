-- Precedes each migration that breaks older daemons. Behind a pooler a daemon has no session lock, so its last report decides.
DO $$
DECLARE
  running text := (
    SELECT string_agg(worker, ', ' ORDER BY worker) FROM "jobs__daemons"
    WHERE session_key IS NULL AND seen_at > clock_timestamp() - interval '90 seconds'
       OR session_key IN (SELECT objid::bigint FROM pg_locks WHERE locktype = 'advisory' AND classid = 1785684598
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())));
BEGIN
  IF running IS NOT NULL THEN
    RAISE object_in_use USING MESSAGE = 'the queue cannot be upgraded while an older daemon is running: ' || running,
      HINT = 'stop it first; behind a pooler, a killed daemon counts as running for 90 seconds';
  END IF;
END $$;

