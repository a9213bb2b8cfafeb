-- Upgrades a queue from jobq 0.2.0 to 0.3.0.

-- 0.2.0 didn't run a quarantined deployment, but now the newest version always serves. This lists the types whose
-- newest version is quarantined, with the number of the version that served instead, or NULL if none did.
CREATE TEMP TABLE jobq_quarantined AS
WITH deployment AS (
  SELECT type, number, settings, state IS 'quarantined' AS is_quarantined
  FROM "jobs__deployments" LEFT JOIN "jobs__versions" USING (type, digest))
SELECT type, number AS newest,
       (SELECT max(number) FROM deployment AS older
        WHERE older.type = latest.type AND NOT older.is_quarantined
          AND latest.settings ->> '$.trial.then' IS NOT 'pause') AS serving,
       CAST(round(unixepoch('subsec') * 1000) AS INTEGER) AS now
FROM deployment AS latest
WHERE is_quarantined AND number = (SELECT max(number) FROM "jobs__deployments" WHERE type = latest.type);

-- Restores the version that was serving. A type keeps ten versions.
INSERT INTO "jobs__deployments"
SELECT type, newest + 1, digest, now, 'upgrade', extension, code_digest, settings, secret_names, sealed_secrets, code
FROM jobq_quarantined JOIN "jobs__deployments" USING (type) WHERE number = serving;

DELETE FROM "jobs__deployments" AS deployment
WHERE number <= (SELECT newest + 1 - 10 FROM jobq_quarantined WHERE type = deployment.type AND serving IS NOT NULL);

INSERT INTO "jobs__versions" (type, digest, activated_at, state, since)
SELECT type, digest, now, 'good', now FROM jobq_quarantined JOIN "jobs__deployments" USING (type) WHERE number = newest + 1
ON CONFLICT (type, digest) DO UPDATE SET activated_at = excluded.activated_at;

-- If no version was serving, the type's jobs must keep waiting, so this also replaces a pause that ends by itself.
INSERT INTO "jobs__types" (type, paused_at, reason)
SELECT type, now, format('version %d was quarantined before the upgrade; deploy or restore another, and then resume', newest)
FROM jobq_quarantined WHERE serving IS NULL
ON CONFLICT (type) DO UPDATE SET paused_at = excluded.paused_at, resume_at = NULL, reason = excluded.reason
WHERE paused_at IS NULL OR resume_at IS NOT NULL;

DROP TABLE jobq_quarantined;

-- Remove `trial` and `steps`, because a deployment with an unknown setting doesn't load. The digest is only an
-- identifier, so it can stay the same.
UPDATE "jobs__deployments" SET settings = json_remove(settings, '$.trial', '$.steps')
WHERE settings -> '$.trial' IS NOT NULL OR settings -> '$.steps' IS NOT NULL;
UPDATE "jobs__deployments" SET settings = '{}' WHERE settings IS NULL;

-- SQLite reuses the numbers after the last remaining incident, and a hook that is past them would skip new incidents.
DELETE FROM "jobs__incidents" WHERE kind = 'quarantined';
UPDATE "jobs__hooks" SET told = min(told, (SELECT coalesce(max(number), 0) FROM "jobs__incidents"));

DROP TABLE "jobs__spent";

ALTER TABLE "jobs__steps" ADD COLUMN parent_step TEXT;
DROP INDEX "jobs__uncaught";
CREATE INDEX "jobs__uncaught" ON "jobs__steps" (seq) WHERE caught_by IS NULL AND finished_at IS NOT NULL AND failures > 0;

-- A replay must now reach every step, but 0.2.0 also stored the language's timers, and didn't record which steps were
-- inside others. A nested step had no turn, and began before its outer step ended.
UPDATE "jobs__steps" AS step SET parent_step = ''
WHERE waits_for = 'sleep' AND substr(name, 1, 6) = 'timer:'
   OR (turn IS NULL OR waits_for IS NOT NULL) AND EXISTS (
      SELECT 1 FROM "jobs__steps" AS earlier
      WHERE earlier.seq = step.seq AND earlier.position < step.position AND earlier.waits_for IS NULL
        AND (earlier.finished_at IS NULL OR earlier.finished_at >= step.begun_at));

-- A failure is now kept if any step or wait began after it, even if the handler has rethrown it.
UPDATE "jobs__steps" AS step SET caught_by = (
    SELECT name FROM "jobs__steps" AS later
    WHERE later.seq = step.seq AND later.position > step.position AND later.begun_at >= step.finished_at
    ORDER BY later.position LIMIT 1)
WHERE caught_by IS NULL AND failures > 0 AND (error IS NOT NULL OR waits_for IS NOT NULL);

-- Any other failed step is due for its next try. Its earlier tries count as interrupted, as they did in 0.2.0, so that
-- a step that must run only once doesn't run again.
UPDATE "jobs__steps" SET waits_for = 'backoff', deadline = finished_at, finished_at = NULL, turn = NULL, failures = 0, lease = 0
WHERE error IS NOT NULL AND caught_by IS NULL;

ALTER TABLE "jobs__daemons" ADD COLUMN shared_revision INTEGER NOT NULL DEFAULT 0;

CREATE TABLE "jobs__lifetimes" (
  type            TEXT PRIMARY KEY,                   -- a job type, or a pattern of deployed types
  start_within_ms INTEGER,
  completed_ms    INTEGER,
  cancelled_ms    INTEGER,
  dead_ms         INTEGER
) STRICT, WITHOUT ROWID;

ALTER TABLE "jobs__attempts" ADD COLUMN warm INTEGER NOT NULL DEFAULT 0;

CREATE TABLE "jobs__tenants" (
  name       TEXT PRIMARY KEY,
  plan       TEXT NOT NULL,
  token      BLOB NOT NULL,                           -- SHA-256 of its token
  suspended  INTEGER NOT NULL,
  erasing    INTEGER NOT NULL,                        -- whether its erasure has begun
  created_at INTEGER NOT NULL,
  revision   INTEGER NOT NULL                         -- the number of its latest change, among those of all tenants
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__tenant_revision" ON "jobs__tenants" (revision);

ALTER TABLE "jobs__incidents" ADD COLUMN tenant TEXT NOT NULL DEFAULT '';
ALTER TABLE "jobs__incidents" ADD COLUMN ordinal INTEGER NOT NULL DEFAULT 0;
UPDATE "jobs__incidents" SET ordinal = number;
CREATE INDEX "jobs__incident_order" ON "jobs__incidents" (tenant, ordinal);

-- This combination is now refused. It ran one of the missed occurrences, as `last` does.
UPDATE "jobs__schedules" SET missed = 'last' WHERE missed = 'all' AND overlap = 'skip';

-- With writable_schema on, SQLite drops a column even if the application uses it. To find such uses, rename the column
-- first, which rewrites the indexes, triggers and views that name it. The temporary trigger reports them, because RAISE
-- works only in a trigger.
ALTER TABLE "jobs" RENAME COLUMN untrusted TO jobq_removed;
CREATE TEMP TABLE jobq_dependents (object TEXT);
CREATE TEMP TRIGGER jobq_refuse BEFORE INSERT ON jobq_dependents BEGIN
  SELECT RAISE(ABORT, 'the upgrade removes the column `untrusted`, which is used by ' || new.object || char(10)
    || 'hint: drop that object, and create it again without the column after the upgrade');
END;
INSERT INTO jobq_dependents
SELECT type || ' ' || name FROM sqlite_schema WHERE type <> 'table' AND instr(sql, 'jobq_removed');
DROP TABLE jobq_dependents;
ALTER TABLE "jobs" DROP COLUMN jobq_removed;

ALTER TABLE "jobs__incidents" DROP COLUMN kind;

ALTER TABLE "jobs__versions" DROP COLUMN state;
ALTER TABLE "jobs__versions" DROP COLUMN since;
ALTER TABLE "jobs__versions" DROP COLUMN bad_attempts;
ALTER TABLE "jobs__versions" DROP COLUMN bad_jobs;
ALTER TABLE "jobs__versions" DROP COLUMN first_bad_at;
ALTER TABLE "jobs__versions" DROP COLUMN first_outcome;
ALTER TABLE "jobs__versions" DROP COLUMN first_error;
ALTER TABLE "jobs__versions" DROP COLUMN bad_untrusted;

-- ALTER TABLE can't add NOT NULL in every supported version of SQLite. Editing the definition is safe, because the
-- constraint doesn't change how rows are stored. The table's name is in double quotes so that jobq substitutes the
-- queue's name.
UPDATE sqlite_schema SET sql = replace(sql, 'settings       TEXT,', 'settings       TEXT NOT NULL,')
WHERE name = trim('"jobs__deployments"', '"') COLLATE NOCASE;
