-- Groups, pauses and limits of job types.

-- Jobs of a type with the same group take turns with those of other groups, and share the limits per key.
-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
ALTER TABLE "jobs" ADD COLUMN group_key TEXT
  CONSTRAINT "group_key must have 1 to 255 bytes without NUL, or be NULL"
  CHECK (group_key IS NULL OR length(CAST(group_key AS BLOB)) BETWEEN 1 AND 255 AND instr(group_key, char(0)) = 0);
PRAGMA ignore_check_constraints = OFF;

DROP INDEX "jobs__claim";

-- claim: a seek per (type, priority), then along time to the first that is not due; status is there for counts and list, and
-- group_key because SQLite would read it from the row although the condition says that it is NULL
CREATE INDEX "jobs__claim" ON "jobs" (type, priority DESC, scheduled_at, seq, status, group_key)
  WHERE status IN ('pending', 'failed') AND group_key IS NULL AND deferred = 0;
-- claim: the same for jobs with a group, with a seek for each group
CREATE INDEX "jobs__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND deferred = 0;
-- claim: how many jobs of a group run
CREATE INDEX "jobs__group_running" ON "jobs" (type, group_key)
  WHERE status = 'running' AND group_key IS NOT NULL;

-- What keeps the jobs of a type from running. The type `*` stands for all, which can only be paused.
CREATE TABLE "jobs__types" (
  type            TEXT PRIMARY KEY,
  paused_at       INTEGER,                            -- NULL: not paused
  resume_at       INTEGER,                            -- NULL: paused until it is resumed by hand
  reason          TEXT,
  max_running     INTEGER CHECK (max_running > 0),    -- limits of jobq.toml for all daemons together; NULL: none
  rate_starts     INTEGER CHECK (rate_starts > 0),
  rate_ms         INTEGER CHECK (rate_ms > 0),
  rate_burst      INTEGER CHECK (rate_burst > 0),
  key_max_running INTEGER CHECK (key_max_running > 0), -- the same for each group
  key_rate_starts INTEGER CHECK (key_rate_starts > 0),
  key_rate_ms     INTEGER CHECK (key_rate_ms > 0),
  key_rate_burst  INTEGER CHECK (key_rate_burst > 0)
) STRICT, WITHOUT ROWID;

-- How far each rate is in use. A row whose instant has passed means the same as none.
CREATE TABLE "jobs__rates" (
  type      TEXT NOT NULL,
  group_key TEXT NOT NULL,                            -- '': the rate of the type
  arrival   INTEGER NOT NULL,                         -- microseconds: when the next start is due at the steady pace
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;
CREATE INDEX "jobs__rate_arrival" ON "jobs__rates" (arrival);
