-- Lets a job keep its unique key when it is replaced, and records which jobs must not be revived automatically.

-- The key that the job takes over when the key's holder finishes. While this is set, unique_key is NULL and the job
-- depends on the holder.
ALTER TABLE "jobs" ADD COLUMN next_key text COLLATE "C";

CREATE UNIQUE INDEX "{jobs}__next_key" ON "jobs" (next_key, type) WHERE next_key IS NOT NULL;

-- Whether another job has acted on this job's being dead or cancelled, and left no dependency that shows it. A manual
-- retry clears it.
ALTER TABLE "jobs" ADD COLUMN acted_on boolean NOT NULL DEFAULT false;

-- The two loops are new. A deleted job passes its key on, and marks the parents whose end it has acted on. They rarely
-- find a row, and updating one row at a time keeps the planner from scanning the table.
CREATE OR REPLACE FUNCTION "jobs__forget"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
  holder record;
  parent_seq bigint;
BEGIN
  IF tg_relid <> '"jobs"'::regclass THEN RAISE insufficient_privilege; END IF;
  FOR holder IN SELECT type, unique_key FROM gone WHERE completed_at IS NULL AND unique_key IS NOT NULL LOOP
    UPDATE "jobs" SET unique_key = next_key, next_key = NULL WHERE next_key = holder.unique_key AND type = holder.type;
  END LOOP;
  FOR parent_seq IN
    SELECT DISTINCT after.parent FROM "jobs__after" AS after
    WHERE after.seq IN (SELECT seq FROM gone WHERE started_at IS NOT NULL)
      AND after.state IN ('met', 'waived') AND NOT after.awaited
      AND (SELECT status FROM "jobs" WHERE seq = after.parent) IN ('dead', 'cancelled')
  LOOP
    UPDATE "jobs" SET acted_on = true WHERE seq = parent_seq AND completed_at IS NOT NULL;
  END LOOP;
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
