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
