-- The trigger functions run as the owner of the queue. A role that attached one to a table of its own could run code as that
-- owner. See "Writing SECURITY DEFINER Functions Safely" in the manual of PostgreSQL.
--
-- EXECUTE is checked only when a trigger is created, so applications don't need it. For the same reason, revoking it doesn't stop
-- a trigger that is already attached, and each function also checks its table.

CREATE OR REPLACE FUNCTION "jobs__wait"() RETURNS trigger LANGUAGE plpgsql
SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> '"jobs__after"'::regclass THEN RAISE insufficient_privilege; END IF;
  PERFORM 1 FROM "jobs" WHERE seq = new.parent FOR SHARE;
  new.due_at := (SELECT scheduled_at FROM "jobs" WHERE seq = new.seq);
  UPDATE "jobs" SET scheduled_at = '5138-11-16 09:46:39.999+00'
  WHERE seq = new.seq AND status IN ('pending', 'failed');
  INSERT INTO "jobs__changed_parents" (parent) VALUES (new.parent);
  RETURN new;
END $$;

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
