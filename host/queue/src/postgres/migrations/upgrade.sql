-- Upgrades the queue without holding up the application.
--
-- While a statement waits for a lock, the application's writes to that table queue behind it. So it waits only briefly,
-- and the upgrade is undone and tried again after a pause. It gives up after the session's lock_timeout, or after 30
-- seconds if that isn't set, and names the transactions that have used the queue's tables all that time.
DO $migration$
DECLARE
  began timestamptz := clock_timestamp();
  patience interval := coalesce(nullif(current_setting('lock_timeout'), '0'), '30s')::interval;
  stored_version bigint := (SELECT version FROM "{schema}".jobq_queues WHERE table_name = '{jobs}');
  old_tables oid[] := ARRAY(SELECT oid FROM pg_class WHERE relnamespace = '"{schema}"'::regnamespace);
  -- A daemon counts as running while its session holds its lock. It also counts for 90 seconds after its last report,
  -- because it has no such lock behind a pooler or while it reconnects. A daemon that stops normally deletes its row.
  running_daemons text := (
    SELECT string_agg(worker, ', ' ORDER BY worker) FROM "jobs__daemons"
    WHERE seen_at > clock_timestamp() - interval '90 seconds'
       OR session_key IN (SELECT objid::bigint FROM pg_locks WHERE locktype = 'advisory' AND classid = 1785684598
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())));
  missing_grant text;
  blockers text;
BEGIN
IF running_daemons IS NOT NULL THEN
  RAISE object_in_use USING MESSAGE = 'the queue cannot be upgraded while an older daemon is running: ' || running_daemons,
    HINT = 'stop it first; a daemon that was killed counts as running for 90 seconds';
END IF;
SET LOCAL lock_timeout = '100ms';
LOOP
BEGIN
{migrations}
-- The daemons' role may not own the queue. It needs the same privileges on each new table as on the table of daemons,
-- which applications have no reason to be granted.
FOR missing_grant IN
  SELECT format('GRANT %s ON %s TO %s', privilege_type, added.oid::regclass,
                CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END)
  FROM pg_class AS added, pg_class AS daemons, aclexplode(daemons.relacl)
  WHERE daemons.oid = '"jobs__daemons"'::regclass AND added.relnamespace = daemons.relnamespace AND added.relkind = 'r'
    AND starts_with(added.relname, '{jobs}__') AND added.oid <> ALL (old_tables)
LOOP
  EXECUTE missing_grant;
END LOOP;
RETURN;
EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
  EXIT WHEN clock_timestamp() > began + patience;
  PERFORM pg_sleep(0.9);
END;
END LOOP;
SELECT string_agg(format('process %s (user %L, application %L)', pid, usename, application_name), ', ' ORDER BY pid)
INTO blockers FROM pg_stat_activity
WHERE pid <> pg_backend_pid() AND datname = current_database() AND coalesce(xact_start, began) <= began AND pid IN (
  SELECT pid FROM pg_locks JOIN pg_class ON pg_class.oid = relation
  WHERE granted AND relnamespace = '"{schema}"'::regnamespace AND (relname = '{jobs}' OR starts_with(relname, '{jobs}__')));
RAISE object_in_use USING
  MESSAGE = 'the queue cannot be upgraded while its tables are locked by ' || coalesce(blockers, 'other transactions'),
  HINT = 'nothing was changed; try again when they have ended, or end one with `SELECT pg_terminate_backend(PROCESS)`';
END $migration$;
