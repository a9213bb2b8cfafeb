-- Jobs whose rows the database refuses to change, for example because of an application's trigger.
CREATE TABLE "jobs__set_aside" (
  seq        INTEGER PRIMARY KEY,
  since      INTEGER NOT NULL,
  retry_at   INTEGER NOT NULL,
  is_skipped INTEGER NOT NULL,                        -- 0 once retry_at has passed
  error      TEXT NOT NULL
) STRICT;

-- The responses to enqueue requests that had an idempotency key.
CREATE TABLE "jobs__requests" (
  key        BLOB NOT NULL UNIQUE,                    -- SHA-256 of the client's name and its key
  body       BLOB NOT NULL,                           -- SHA-256 of the request
  created_at INTEGER NOT NULL,
  response   TEXT NOT NULL
) STRICT;

CREATE INDEX "jobs__request_age" ON "jobs__requests" (created_at);

ALTER TABLE "jobs__daemons" ADD COLUMN failure TEXT;
ALTER TABLE "jobs__daemons" ADD COLUMN schedules TEXT NOT NULL DEFAULT '';

ALTER TABLE "jobs__hooks" ADD COLUMN late_types TEXT NOT NULL DEFAULT '';
ALTER TABLE "jobs__hooks" DROP COLUMN is_late;
