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
