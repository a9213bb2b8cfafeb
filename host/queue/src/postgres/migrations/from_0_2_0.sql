-- Upgrades a queue from jobq 0.2.0 to the schema in schema.sql. Tables are altered in place, because rebuilding one
-- would drop the application's triggers and indexes.

-- Daemons of 0.2.0 can't use the new schema, so refuse to upgrade while one is running. A daemon counts as running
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

-- Dropping a column would silently drop the application's indexes and constraints that use it.
DO $$
DECLARE
  dependents text := (
    SELECT string_agg(DISTINCT pg_describe_object(classid, objid, 0), ', ')
    FROM pg_depend JOIN pg_attribute ON (attrelid, attnum) = (refobjid, refobjsubid)
    WHERE refclassid = 'pg_class'::regclass AND attrelid = '"jobs"'::regclass AND attname = 'untrusted'
      -- The column's own default and NOT NULL constraint don't count.
      AND classid <> 'pg_attrdef'::regclass
      AND (classid, objid) NOT IN (SELECT tableoid, oid FROM pg_constraint WHERE contype = 'n'));
BEGIN
  IF dependents IS NOT NULL THEN
    RAISE dependent_objects_still_exist USING
      MESSAGE = 'the upgrade removes the column `untrusted`, which is used by ' || dependents,
      HINT = 'drop that object, and create it again without the column after the upgrade';
  END IF;
END $$;

-- 0.2.0 didn't run a quarantined deployment, but now the newest version always serves. If a type's newest version
-- is quarantined, restore the version that served instead, or pause the type if none did.
--
-- Settings are matched as text, because PostgreSQL's JSON operators refuse a string with a NUL. jobq wrote them without
-- spaces, and `trial` contains no other object.
DO $$
DECLARE
  newest record;
  serving record;
BEGIN
  FOR newest IN
    SELECT type, number, settings FROM "jobs__deployments" AS deployment JOIN "jobs__versions" USING (type, digest)
    WHERE state = 'quarantined' AND number = (SELECT max(number) FROM "jobs__deployments" WHERE type = deployment.type)
  LOOP
    SELECT number, digest INTO serving FROM "jobs__deployments" LEFT JOIN "jobs__versions" USING (type, digest)
    WHERE type = newest.type AND state IS DISTINCT FROM 'quarantined' ORDER BY number DESC LIMIT 1;

    IF NOT found OR newest.settings ~ '"trial":[{][^}]*"then":"pause"' THEN
      -- The type's jobs must keep waiting, so this also replaces a pause that ends by itself.
      INSERT INTO "jobs__types" AS stored (type, paused_at, reason)
      VALUES (newest.type, now(),
              format('version %s was quarantined before the upgrade; deploy or restore another, and then resume', newest.number))
      ON CONFLICT (type) DO UPDATE SET paused_at = excluded.paused_at, resume_at = NULL, reason = excluded.reason
      WHERE stored.paused_at IS NULL OR stored.resume_at IS NOT NULL;
    ELSE
      INSERT INTO "jobs__deployments"
      SELECT type, newest.number + 1, digest, now(), 'upgrade', extension, code_digest, settings, secret_names,
             sealed_secrets, code
      FROM "jobs__deployments" WHERE type = newest.type AND number = serving.number;
      -- A type keeps ten versions.
      DELETE FROM "jobs__deployments" WHERE type = newest.type AND number <= newest.number + 1 - 10;
      INSERT INTO "jobs__versions" (type, digest, activated_at, state, since)
      VALUES (newest.type, serving.digest, now(), 'good', now())
      ON CONFLICT (type, digest) DO UPDATE SET activated_at = excluded.activated_at;
    END IF;
  END LOOP;
END $$;

-- Remove `trial`, because a deployment with an unknown setting doesn't load. The digest is only an identifier, so it
-- can stay the same. The pattern also removes the comma before the key or, if there is none, the comma after its value.
UPDATE "jobs__deployments" SET settings = regexp_replace(settings, ',"trial":[{][^}]*[}]|"trial":[{][^}]*[}],?', '')
WHERE settings ~ '"trial":[{]';
UPDATE "jobs__deployments" SET settings = '{}' WHERE settings IS NULL;
ALTER TABLE "jobs__deployments" ALTER COLUMN settings SET NOT NULL;

-- The sequence never repeats a number, so the hooks' positions stay valid.
DELETE FROM "jobs__incidents" WHERE kind = 'quarantined';
ALTER TABLE "jobs__incidents" DROP COLUMN kind;

DROP TABLE "jobs__spent";

ALTER TABLE "jobs__versions" DROP COLUMN state, DROP COLUMN since, DROP COLUMN bad_attempts, DROP COLUMN bad_jobs,
  DROP COLUMN first_bad_at, DROP COLUMN first_outcome, DROP COLUMN first_error, DROP COLUMN bad_untrusted;

ALTER TABLE "jobs" DROP COLUMN untrusted;

-- 0.2.0 enforced this constraint, but had declared it NOT VALID.
ALTER TABLE "jobs" VALIDATE CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -";
