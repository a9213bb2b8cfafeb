-- Tags, expiry, keys that outlast their job, and the record of changes by hand.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
-- A CHECK can't look into an object. In JSON without spaces and escapes, the text after a name is `":`, and a string begins with `"`.
ALTER TABLE "jobs" ADD COLUMN tags TEXT
  CONSTRAINT "tags must be a JSON object of strings, such as {""customer"": ""42""}, or be NULL"
  CHECK (CASE WHEN tags IS NULL THEN 1
              WHEN NOT json_valid(tags) OR instr(tags, char(0)) THEN 0
              ELSE json_type(tags) = 'object'
                   AND replace(replace(json(tags), '\\', ''), '\"', '') NOT GLOB '*[^{,:]":[^"]*' END);
ALTER TABLE "jobs" ADD COLUMN start_by INTEGER
  CONSTRAINT "start_by must be milliseconds since 1970, with 13 or 14 digits, or be NULL"
  CHECK (start_by IS NULL OR start_by BETWEEN 1000000000000 AND 99999999999999);
ALTER TABLE "jobs" ADD COLUMN unique_until INTEGER
  CONSTRAINT "unique_until must be milliseconds since 1970, with 13 or 14 digits, or be NULL"
  CHECK (unique_until IS NULL OR unique_until BETWEEN 1000000000000 AND 99999999999999);
PRAGMA ignore_check_constraints = OFF;

-- expire: jobs that must have started by some instant and have not
CREATE INDEX "jobs__start_by" ON "jobs" (start_by)
  WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL;

-- enqueue: keys that are held although their job has completed
CREATE INDEX "jobs__unique_until" ON "jobs" (unique_key, unique_until)
  WHERE unique_until IS NOT NULL AND status = 'completed';

-- What people have changed by hand, numbered within the job. Changes that outlive or concern no single job have seq 0.
CREATE TABLE "jobs__changes" (
  seq    INTEGER NOT NULL,
  number INTEGER NOT NULL,
  time   INTEGER NOT NULL,
  who    TEXT NOT NULL,                               -- user and host
  action TEXT NOT NULL,                               -- retried, cancelled, edited, deleted, paused, resumed
  detail TEXT NOT NULL,
  PRIMARY KEY (seq, number)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER "jobs__forget_changes" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__changes" WHERE seq = old.seq;
END;
