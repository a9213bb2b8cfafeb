ALTER TABLE "jobs__steps" ADD COLUMN waits_for TEXT;
ALTER TABLE "jobs__steps" ADD COLUMN deadline INTEGER;

ALTER TABLE "jobs__after" ADD COLUMN awaited INTEGER NOT NULL DEFAULT 0;

-- Signals. An application sends one by inserting seq, name and value.
CREATE TABLE "jobs__signals" (
  seq     INTEGER NOT NULL,
  name    TEXT NOT NULL CONSTRAINT "name must have 1 to 128 bytes without NUL"
    CHECK (length(CAST(name AS BLOB)) BETWEEN 1 AND 128 AND instr(name, char(0)) = 0),
  sent_at INTEGER NOT NULL DEFAULT (CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)),
  sent_by TEXT,
  value   TEXT NOT NULL DEFAULT 'null' CONSTRAINT "value must be JSON text of at most 256 KiB, without NUL"
    CHECK (length(CAST(value AS BLOB)) <= 262144 AND json_valid(value) AND instr(value, char(0)) = 0),
  PRIMARY KEY (seq, name)
) STRICT;

-- A duplicate passes these checks, and is left to the primary key.
CREATE TRIGGER "jobs__check_signal" BEFORE INSERT ON "jobs__signals" BEGIN
  SELECT CASE
    WHEN NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq) THEN RAISE(ABORT, 'there is no such job')
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq AND completed_at IS NOT NULL)
      THEN RAISE(ABORT, 'the job has finished')
    WHEN EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name) THEN NULL
    WHEN EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal'
                 AND (finished_at IS NOT NULL OR deadline <= new.sent_at))
      THEN RAISE(ABORT, 'the wait for this signal has timed out')
    WHEN (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100
      THEN RAISE(ABORT, 'too many signals: a job can receive at most 100')
  END;
END;

CREATE TRIGGER "jobs__wake" AFTER INSERT ON "jobs__signals" BEGIN
  UPDATE "jobs" SET scheduled_at = new.sent_at, deferred = 0
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = (
    SELECT lease FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal' AND finished_at IS NULL);
END;

CREATE TRIGGER "jobs__forget_signals" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__signals" WHERE seq = old.seq;
END;
