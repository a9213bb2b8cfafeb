-- What happened on the queue, by period and type, for charts and metrics. And counts that stay fast with millions of jobs.

CREATE TABLE "jobs__activity" (
  length INTEGER NOT NULL,                            -- of the period in milliseconds; 0: everything older than a week
  start  INTEGER NOT NULL,
  type   TEXT NOT NULL,
  counts BLOB NOT NULL,
  PRIMARY KEY (length, start, type)
) STRICT, WITHOUT ROWID;

-- How far jobs are counted. One row.
CREATE TABLE "jobs__counted" (
  seq           INTEGER NOT NULL,                     -- every job up to this one is counted as enqueued
  completed     INTEGER NOT NULL,                     -- completed jobs among these up to the place below in jobs__done
  completed_at  INTEGER NOT NULL,
  completed_seq INTEGER NOT NULL,
  corrections   INTEGER NOT NULL                      -- how often the number of completed jobs was corrected
) STRICT;
INSERT INTO "jobs__counted" SELECT coalesce(max(seq), 0), 0, 0, 0, 0 FROM "jobs";

-- One trigger costs less than two.
DROP TRIGGER "jobs__forget";
CREATE TRIGGER "jobs__forget" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__attempts" WHERE seq = old.seq;
  DELETE FROM "jobs__logs" WHERE seq = old.seq;
  UPDATE "jobs__counted" SET completed = completed - 1
  WHERE old.status = 'completed' AND old.seq <= seq AND (old.completed_at, old.seq) <= (completed_at, completed_seq);
END;

-- counts: dead jobs by type; status is there because SQLite would read it from the row
CREATE INDEX "jobs__dead" ON "jobs" (type, status) WHERE status = 'dead';
