-- Upgrades a queue from jobq 0.2.0 to 0.3.0.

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

-- Remove `trial` and `steps`, because a deployment with an unknown setting doesn't load. The digest is only an
-- identifier, so it can stay the same. The patterns also remove the comma before the key or, if there is none, the
-- comma after its value.
UPDATE "jobs__deployments" SET settings = regexp_replace(settings, ',"trial":[{][^}]*[}]|"trial":[{][^}]*[}],?', '')
WHERE settings ~ '"trial":[{]';
UPDATE "jobs__deployments"
SET settings = regexp_replace(settings, ',"steps":"(any|same)_version"|"steps":"(any|same)_version",?', '')
WHERE settings ~ '"steps":"(any|same)_version"';
UPDATE "jobs__deployments" SET settings = '{}' WHERE settings IS NULL;
ALTER TABLE "jobs__deployments" ALTER COLUMN settings SET NOT NULL;

-- The sequence never repeats a number, so the hooks' positions stay valid.
DELETE FROM "jobs__incidents" WHERE kind = 'quarantined';
ALTER TABLE "jobs__incidents" DROP COLUMN kind;

DROP TABLE "jobs__spent";

ALTER TABLE "jobs__steps" ADD COLUMN parent_step text COLLATE "C";
DROP INDEX "jobs__uncaught";
CREATE INDEX "{jobs}__uncaught" ON "jobs__steps" (seq) WHERE caught_by IS NULL AND finished_at IS NOT NULL AND failures > 0;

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

ALTER TABLE "jobs__versions" DROP COLUMN state, DROP COLUMN since, DROP COLUMN bad_attempts, DROP COLUMN bad_jobs,
  DROP COLUMN first_bad_at, DROP COLUMN first_outcome, DROP COLUMN first_error, DROP COLUMN bad_untrusted;

ALTER TABLE "jobs" DROP COLUMN untrusted;

ALTER TABLE "jobs__daemons" ADD COLUMN shared_revision bigint NOT NULL DEFAULT 0;

CREATE TABLE "jobs__lifetimes" (
  type            text COLLATE "C" PRIMARY KEY,       -- a job type, or a pattern of deployed types
  start_within_ms bigint,
  completed_ms    bigint,
  cancelled_ms    bigint,
  dead_ms         bigint
);

ALTER TABLE "jobs__attempts" ADD COLUMN warm boolean NOT NULL DEFAULT false;

CREATE TABLE "jobs__tenants" (
  name       text COLLATE "C" PRIMARY KEY,
  plan       text NOT NULL,
  token      bytea NOT NULL,                          -- SHA-256 of its token
  suspended  boolean NOT NULL,
  erasing    boolean NOT NULL,                        -- whether its erasure has begun
  created_at timestamptz(3) NOT NULL,
  revision   bigint NOT NULL                          -- the number of its latest change, among those of all tenants
);

CREATE INDEX "{jobs}__tenant_revision" ON "jobs__tenants" (revision);

ALTER TABLE "jobs__incidents" ADD COLUMN tenant text COLLATE "C" NOT NULL DEFAULT '',
  ADD COLUMN ordinal bigint NOT NULL DEFAULT 0;
UPDATE "jobs__incidents" SET ordinal = number;
CREATE INDEX "{jobs}__incident_order" ON "jobs__incidents" (tenant, ordinal);

-- This combination is now refused. It ran one of the missed occurrences, as `last` does.
UPDATE "jobs__schedules" SET missed = 'last' WHERE missed = 'all' AND overlap = 'skip';

-- 0.2.0 enforced this constraint, but had declared it NOT VALID.
ALTER TABLE "jobs" VALIDATE CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -";
