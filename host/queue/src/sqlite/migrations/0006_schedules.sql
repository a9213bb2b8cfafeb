-- Schedules: jobs that are enqueued regularly.

-- Any program may add, change and delete rows. jobq writes those of its settings (source toml), and the last four columns.
CREATE TABLE "jobs__schedules" (
  name      TEXT PRIMARY KEY
            CONSTRAINT "name must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
            CHECK (length(name) BETWEEN 1 AND 64 AND name NOT GLOB '*[^A-Za-z0-9_.-]*'),
  source    TEXT NOT NULL DEFAULT 'sql'
            CONSTRAINT "source must be toml or sql" CHECK (source IN ('toml', 'sql')),
  type      TEXT NOT NULL
            CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
            CHECK (length(type) BETWEEN 1 AND 64 AND type NOT GLOB '*[^A-Za-z0-9_.-]*'),
  payload   TEXT NOT NULL DEFAULT '{}'
            CONSTRAINT "payload must be JSON text without NUL" CHECK (json_valid(payload) AND instr(payload, char(0)) = 0),
  cron      TEXT,                                     -- in the time zone `zone`
  every_ms  INTEGER
            CONSTRAINT "every_ms must be 1000 (a second) to 31622400000 (366 days)" CHECK (every_ms BETWEEN 1000 AND 31622400000),
  zone      TEXT NOT NULL DEFAULT 'UTC',              -- an IANA name such as Europe/Madrid
  missed    TEXT NOT NULL DEFAULT 'last'
            CONSTRAINT "missed must be last, all or skip" CHECK (missed IN ('last', 'all', 'skip')),
  overlap   TEXT NOT NULL DEFAULT 'allow'
            CONSTRAINT "overlap must be allow or skip" CHECK (overlap IN ('allow', 'skip')),
  jitter_ms INTEGER NOT NULL DEFAULT 0
            CONSTRAINT "jitter_ms must be 0 to 86400000 (a day)" CHECK (jitter_ms BETWEEN 0 AND 86400000),
  next_at   INTEGER                                   -- NULL: a daemon computes it from now
            CONSTRAINT "next_at must be milliseconds since 1970, with 13 or 14 digits, or NULL"
            CHECK (next_at BETWEEN 1000000000000 AND 99999999999999),
  last_at   INTEGER,                                  -- the latest slot that has passed
  paused_at INTEGER,
  error     TEXT,                                     -- why it enqueues nothing
  CONSTRAINT "either cron or every_ms must be set" CHECK ((cron IS NULL) <> (every_ms IS NULL))
) STRICT, WITHOUT ROWID;

-- A change of the times, and the end of a pause, count from now. Who sets next_at too decides.
CREATE TRIGGER "jobs__reschedule" AFTER UPDATE OF cron, every_ms, zone, paused_at ON "jobs__schedules"
WHEN new.next_at IS old.next_at
 AND ((new.cron, new.every_ms, new.zone) IS NOT (old.cron, old.every_ms, old.zone)
      OR (new.paused_at IS NULL AND old.paused_at IS NOT NULL))
BEGIN
  UPDATE "jobs__schedules" SET next_at = NULL, error = NULL WHERE name = new.name;
END;
