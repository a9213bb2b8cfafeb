-- Upgrades a queue to the format of jobq 0.1.0.

-- The trigger functions run as the owner of the queue. A role that attached one to a table of its own could run code as that
-- owner. See "Writing SECURITY DEFINER Functions Safely" in the manual of PostgreSQL.
--
-- EXECUTE is checked only when a trigger is created, so applications don't need it. For the same reason, revoking it doesn't stop
-- a trigger that is already attached, and each function also checks its table.

CREATE OR REPLACE FUNCTION "jobs__forget"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "jobs__attempts" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__logs" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__steps" WHERE seq IN (SELECT seq FROM gone WHERE has_steps);
  DELETE FROM "jobs__changes" WHERE seq IN (SELECT seq FROM gone);
  DELETE FROM "jobs__after" WHERE seq IN (SELECT seq FROM gone);
  INSERT INTO "jobs__changed_parents" (parent)
  SELECT seq FROM gone WHERE EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = gone.seq);
  INSERT INTO "jobs__counted" (completed)
  SELECT -count(*) FROM gone JOIN "jobs__counted" AS counted
    ON (gone.completed_at, gone.seq) <= (counted.completed_at, counted.seq)
  WHERE status = 'completed' HAVING count(*) > 0;
  RETURN NULL;
END $$;

CREATE OR REPLACE FUNCTION "jobs__reschedule"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs__schedules"'::regclass THEN RAISE insufficient_privilege; END IF;
  new.next_at := NULL;
  new.error := NULL;
  RETURN new;
END $$;

CREATE OR REPLACE FUNCTION "jobs__count"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  INSERT INTO "jobs__activity" (length, start, type, enqueued)
  SELECT 15000, date_bin('15 seconds', clock_timestamp(), 'epoch'), type, count(*) FROM added GROUP BY type;
  RETURN NULL;
END $$;

REVOKE EXECUTE ON FUNCTION "jobs__wait"(), "jobs__forget"(), "jobs__reschedule"(), "jobs__count"() FROM PUBLIC;

-- A unique key belongs to its job type, and schedules no longer use unique keys.

ALTER TABLE "jobs" ADD COLUMN exclusive_schedule text COLLATE "C";

CREATE UNIQUE INDEX "{jobs}__exclusive" ON "jobs" (exclusive_schedule)
  WHERE exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- The key comes first so that a search by key alone can use the index. ON CONFLICT accepts the columns in either order.
DROP INDEX "jobs__key";
CREATE UNIQUE INDEX "{jobs}__key" ON "jobs" (unique_key, type)
  WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- Unfinished jobs of schedules had the key `schedule:NAME`. A job of another type, or one that is due too late, only took it.
UPDATE "jobs" AS job SET exclusive_schedule = schedule.name, unique_key = NULL
FROM "jobs__schedules" AS schedule
WHERE unique_key = 'schedule:' || schedule.name AND unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed')
  AND job.type = schedule.type AND overlap = 'skip'
  AND (started_at IS NOT NULL OR scheduled_at <= created_at + jitter_ms * interval '1 millisecond');

-- How many daemon crashes have interrupted a job since one of its attempts last ended on its own.
ALTER TABLE "jobs" ADD COLUMN crashes bigint NOT NULL DEFAULT 0;

-- Stores why a job waits and who cancelled it. Before, a job that waited for its parents was due in the year 5138.

ALTER TABLE "jobs"
  ADD COLUMN blocked boolean NOT NULL DEFAULT false,  -- whether one of its dependencies is waiting
  ADD COLUMN cancelled_by text COLLATE "C";           -- operator, parent, expiry, replacement or queue

DROP INDEX "jobs__claim", "jobs__grouped", "jobs__start_by", "jobs__children";

-- A waiting job is in exactly one of these three.
CREATE INDEX "{jobs}__claim" ON "jobs" (type, priority DESC, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NULL AND NOT blocked;
CREATE INDEX "{jobs}__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND NOT blocked;
CREATE INDEX "{jobs}__blocked" ON "jobs" (type, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND blocked;

CREATE INDEX "{jobs}__start_by" ON "jobs" (start_by)
  WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL AND NOT blocked;

-- A job that a parent had cancelled was told by its error. One that was then retried and cancelled by hand kept that error.
UPDATE "jobs" AS job SET cancelled_by = 'parent'
WHERE seq IN (SELECT seq FROM "jobs__after") AND status = 'cancelled' AND scheduled_at = '5138-11-16 09:46:39.999+00'
  AND (error LIKE 'parent % is %' OR error = 'a parent was deleted')
  AND NOT EXISTS (SELECT 1 FROM "jobs__changes" WHERE seq = job.seq AND action = 'cancelled' AND time >= job.completed_at);

UPDATE "jobs" AS job SET scheduled_at = coalesce((SELECT min(due_at) FROM "jobs__after" WHERE seq = job.seq), scheduled_at)
WHERE seq IN (SELECT seq FROM "jobs__after") AND scheduled_at = '5138-11-16 09:46:39.999+00';

ALTER TABLE "jobs__after"
  ADD COLUMN word text COLLATE "C" NOT NULL DEFAULT 'waiting' CHECK (word IN ('waiting', 'met', 'broken', 'waived'));
UPDATE "jobs__after" AS after SET word = CASE
  WHEN state = 1 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL) THEN 'met'
  WHEN state = 2 AND EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.seq AND completed_at IS NOT NULL) THEN 'broken'
  WHEN state = 2 AND NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = after.parent AND completed_at IS NULL) THEN 'waived'
  ELSE 'waiting' END;
ALTER TABLE "jobs__after" DROP COLUMN due_at, DROP COLUMN state;
ALTER TABLE "jobs__after" RENAME COLUMN word TO state;

UPDATE "jobs" SET blocked = true WHERE seq IN (SELECT seq FROM "jobs__after" WHERE state = 'waiting');

CREATE INDEX "{jobs}__children" ON "jobs__after" (parent, state, seq);
CREATE INDEX "{jobs}__parents" ON "jobs__after" (seq, state);

-- Every cycle contains a dependency on a job that isn't older. There are few of those.
CREATE INDEX "{jobs}__backward" ON "jobs__after" (parent, seq) WHERE seq <= parent AND state = 'waiting';

CREATE INDEX "{jobs}__changed" ON "jobs__changed_parents" (parent);

-- The first lock only keeps the parent from being deleted. The second keeps another parent from releasing the child meanwhile.
CREATE OR REPLACE FUNCTION "jobs__wait"() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs__after"'::regclass THEN RAISE insufficient_privilege; END IF;
  PERFORM 1 FROM "jobs" WHERE seq = new.parent FOR KEY SHARE;
  PERFORM 1 FROM "jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  UPDATE "jobs" SET blocked = true WHERE seq = new.seq AND NOT blocked;
  INSERT INTO "jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;

ALTER TABLE "jobs__rates" ADD COLUMN updated_at timestamptz(3) NOT NULL DEFAULT 'epoch';
CREATE INDEX "{jobs}__rate_updated" ON "jobs__rates" (updated_at);

-- Jobs whose rows the database refuses to change, for example because of an application's trigger.
CREATE TABLE "jobs__set_aside" (
  seq        bigint PRIMARY KEY,
  since      timestamptz(3) NOT NULL,
  retry_at   timestamptz(3) NOT NULL,
  is_skipped boolean NOT NULL,                        -- false once retry_at has passed
  error      text NOT NULL
);

-- The responses to enqueue requests that had an idempotency key.
CREATE TABLE "jobs__requests" (
  key        bytea PRIMARY KEY,                       -- SHA-256 of the client's name and its key
  body       bytea NOT NULL,                          -- SHA-256 of the request
  created_at timestamptz(3) NOT NULL,
  response   text NOT NULL
);

CREATE INDEX "{jobs}__request_age" ON "jobs__requests" (created_at);

ALTER TABLE "jobs__daemons"
  ADD COLUMN failure text,                            -- why its claims or writes are failing
  ADD COLUMN schedules text NOT NULL DEFAULT '';      -- the names of the schedules in its settings

ALTER TABLE "jobs__hooks"
  DROP COLUMN is_late,
  ADD COLUMN late_types text NOT NULL DEFAULT '';     -- the types that it has reported as late, and that still are

-- The id of the job whose handler added this one. That job may have been deleted since.
ALTER TABLE "jobs" ADD COLUMN enqueued_by text;

CREATE INDEX "{jobs}__enqueued_by" ON "jobs" (enqueued_by, seq) WHERE enqueued_by IS NOT NULL;

-- The jobs of each schedule.
CREATE INDEX "{jobs}__scheduled_by" ON "jobs" ((tags ->> 'jobq.schedule'), type, seq)
  WHERE tags ->> 'jobq.schedule' IS NOT NULL;

ALTER TABLE "jobs__attempts" ADD COLUMN worker text;

-- JSON: the external workers that have recently asked the daemon for jobs.
ALTER TABLE "jobs__daemons" ADD COLUMN external_workers text NOT NULL DEFAULT '[]';

-- The same rule without a counted repetition, which made the expression eight times as slow. Every update of a row checks
-- it. The existing rows have passed the old check, so they needn't be read.
ALTER TABLE "jobs"
  DROP CONSTRAINT IF EXISTS "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -",
  ADD CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
    CHECK (octet_length(type) BETWEEN 1 AND 64 AND type !~ '[^A-Za-z0-9_.-]') NOT VALID;

ALTER TABLE "jobs__steps"
  ADD COLUMN waits_for text COLLATE "C",              -- signal or jobs, if the step is a wait
  ADD COLUMN deadline timestamptz(3);                 -- when a wait for a signal times out; NULL: never

-- Whether the child's handler added the dependency, for the duration of a wait.
ALTER TABLE "jobs__after" ADD COLUMN awaited boolean NOT NULL DEFAULT false;

-- Whether the job was due later when jobq last looked. It keeps the round-robin from visiting groups that have nothing due.
ALTER TABLE "jobs" ADD COLUMN deferred boolean NOT NULL DEFAULT false;

DROP INDEX "jobs__grouped";
CREATE INDEX "{jobs}__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND NOT deferred AND NOT blocked;
CREATE INDEX "{jobs}__deferred" ON "jobs" (type, scheduled_at, seq) INCLUDE (status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND deferred AND NOT blocked;

-- Signals. An application sends one by inserting seq, name and value.
CREATE TABLE "jobs__signals" (
  seq     bigint NOT NULL,
  name    text COLLATE "C" NOT NULL
          CONSTRAINT "name must have 1 to 128 bytes" CHECK (octet_length(name) BETWEEN 1 AND 128),
  sent_at timestamptz(3) NOT NULL DEFAULT date_trunc('milliseconds', clock_timestamp()),
  sent_by text,
  value   json NOT NULL DEFAULT 'null'
          CONSTRAINT "value must have at most 256 KiB" CHECK (octet_length(value::text) <= 262144),
  PRIMARY KEY (seq, name)
);

-- Checks a signal and wakes its job. The lock orders it against the job's wait, its timeout and the end of its attempt.
CREATE FUNCTION "jobs__signal"() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  job record;
  step record;
BEGIN
  IF tg_relid <> '"jobs__signals"'::regclass THEN RAISE insufficient_privilege; END IF;
  SELECT completed_at, lease INTO job FROM "jobs" WHERE seq = new.seq FOR NO KEY UPDATE;
  IF NOT found THEN RAISE check_violation USING MESSAGE = 'there is no such job'; END IF;
  IF job.completed_at IS NOT NULL THEN RAISE check_violation USING MESSAGE = 'the job has finished'; END IF;
  -- A duplicate is left to the primary key.
  IF EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name) THEN RETURN new; END IF;
  SELECT lease, deadline, finished_at INTO step FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal';
  IF step.finished_at IS NOT NULL OR step.deadline <= new.sent_at THEN
    RAISE check_violation USING MESSAGE = 'the wait for this signal has timed out';
  END IF;
  IF (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100 THEN
    RAISE check_violation USING MESSAGE = 'too many signals: a job can receive at most 100';
  END IF;
  UPDATE "jobs" SET scheduled_at = new.sent_at, deferred = false
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = step.lease;
  -- Idle daemons poll this sequence to notice the writes of other programs.
  IF found THEN PERFORM nextval('"jobs_seq_seq"'); END IF;
  RETURN new;
END $$;
CREATE TRIGGER "{jobs}__signal" BEFORE INSERT ON "jobs__signals" FOR EACH ROW EXECUTE FUNCTION "jobs__signal"();

CREATE FUNCTION "jobs__drop_signals"() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  DELETE FROM "jobs__signals" WHERE seq IN (SELECT seq FROM gone);
  RETURN NULL;
END $$;
CREATE TRIGGER "{jobs}__drop_signals" AFTER DELETE ON "jobs" REFERENCING OLD TABLE AS gone
  FOR EACH STATEMENT EXECUTE FUNCTION "jobs__drop_signals"();

REVOKE EXECUTE ON FUNCTION "jobs__signal"(), "jobs__drop_signals"() FROM PUBLIC;
