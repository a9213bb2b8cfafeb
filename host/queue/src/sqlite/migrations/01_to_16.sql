-- Adds groups, steps, dependencies, schedules, tags, hooks and statistics. schema.sql describes the tables that remain.

ALTER TABLE "jobs" ADD COLUMN deferred INTEGER NOT NULL DEFAULT 0 CHECK (deferred IN (0, 1));

DROP INDEX "jobs__claim";

UPDATE "jobs" SET deferred = 1
WHERE status IN ('pending', 'failed') AND scheduled_at > CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER);

CREATE INDEX "jobs__deferred" ON "jobs" (type, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND deferred = 1;

ALTER TABLE "jobs" ADD COLUMN has_steps INTEGER NOT NULL DEFAULT 0;

CREATE TABLE "jobs__steps" (
  seq         INTEGER NOT NULL,
  name        TEXT NOT NULL,
  position    INTEGER NOT NULL,
  begun       INTEGER NOT NULL,
  attempt     INTEGER NOT NULL,
  lease       INTEGER NOT NULL,
  begun_at    INTEGER NOT NULL,
  finished_at INTEGER,
  digest      BLOB,
  value       BLOB,
  PRIMARY KEY (seq, name)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER "jobs__forget_steps" AFTER DELETE ON "jobs" WHEN old.has_steps BEGIN
  DELETE FROM "jobs__steps" WHERE seq = old.seq;
END;

ALTER TABLE "jobs" ADD COLUMN group_key TEXT
  CONSTRAINT "group_key must have 1 to 255 bytes without NUL, or be NULL"
  CHECK (group_key IS NULL OR length(CAST(group_key AS BLOB)) BETWEEN 1 AND 255 AND instr(group_key, char(0)) = 0);

CREATE INDEX "jobs__claim" ON "jobs" (type, priority DESC, scheduled_at, seq, status, group_key)
  WHERE status IN ('pending', 'failed') AND group_key IS NULL AND deferred = 0;
CREATE INDEX "jobs__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND deferred = 0;
CREATE INDEX "jobs__group_running" ON "jobs" (type, group_key)
  WHERE status = 'running' AND group_key IS NOT NULL;

CREATE TABLE "jobs__types" (
  type            TEXT PRIMARY KEY,
  paused_at       INTEGER,
  resume_at       INTEGER,
  reason          TEXT,
  max_running     INTEGER CHECK (max_running > 0),
  rate_starts     INTEGER CHECK (rate_starts > 0),
  rate_ms         INTEGER CHECK (rate_ms > 0),
  rate_burst      INTEGER CHECK (rate_burst > 0),
  key_max_running INTEGER CHECK (key_max_running > 0),
  key_rate_starts INTEGER CHECK (key_rate_starts > 0),
  key_rate_ms     INTEGER CHECK (key_rate_ms > 0),
  key_rate_burst  INTEGER CHECK (key_rate_burst > 0)
) STRICT, WITHOUT ROWID;

CREATE TABLE "jobs__rates" (
  type      TEXT NOT NULL,
  group_key TEXT NOT NULL,
  arrival   INTEGER NOT NULL,
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;
CREATE INDEX "jobs__rate_arrival" ON "jobs__rates" (arrival);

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
  cron      TEXT,
  every_ms  INTEGER
            CONSTRAINT "every_ms must be 1000 (a second) to 31622400000 (366 days)" CHECK (every_ms BETWEEN 1000 AND 31622400000),
  zone      TEXT NOT NULL DEFAULT 'UTC',
  missed    TEXT NOT NULL DEFAULT 'last'
            CONSTRAINT "missed must be last, all or skip" CHECK (missed IN ('last', 'all', 'skip')),
  overlap   TEXT NOT NULL DEFAULT 'allow'
            CONSTRAINT "overlap must be allow or skip" CHECK (overlap IN ('allow', 'skip')),
  jitter_ms INTEGER NOT NULL DEFAULT 0
            CONSTRAINT "jitter_ms must be 0 to 86400000 (a day)" CHECK (jitter_ms BETWEEN 0 AND 86400000),
  next_at   INTEGER
            CONSTRAINT "next_at must be milliseconds since 1970, with 13 or 14 digits, or NULL"
            CHECK (next_at BETWEEN 1000000000000 AND 99999999999999),
  last_at   INTEGER,
  paused_at INTEGER,
  error     TEXT,
  CONSTRAINT "either cron or every_ms must be set" CHECK ((cron IS NULL) <> (every_ms IS NULL))
) STRICT, WITHOUT ROWID;

CREATE TRIGGER "jobs__reschedule" AFTER UPDATE OF cron, every_ms, zone, paused_at ON "jobs__schedules"
WHEN new.next_at IS old.next_at
 AND ((new.cron, new.every_ms, new.zone) IS NOT (old.cron, old.every_ms, old.zone)
      OR (new.paused_at IS NULL AND old.paused_at IS NOT NULL))
BEGIN
  UPDATE "jobs__schedules" SET next_at = NULL, error = NULL WHERE name = new.name;
END;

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

CREATE INDEX "jobs__start_by" ON "jobs" (start_by)
  WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL;

CREATE INDEX "jobs__unique_until" ON "jobs" (unique_key, unique_until)
  WHERE unique_until IS NOT NULL AND status = 'completed';

CREATE TABLE "jobs__changes" (
  seq    INTEGER NOT NULL,
  number INTEGER NOT NULL,
  time   INTEGER NOT NULL,
  who    TEXT NOT NULL,
  action TEXT NOT NULL,
  detail TEXT NOT NULL,
  PRIMARY KEY (seq, number)
) STRICT, WITHOUT ROWID;

CREATE TRIGGER "jobs__forget_changes" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__changes" WHERE seq = old.seq;
END;

CREATE TABLE "jobs__versions" (
  type          TEXT NOT NULL,
  digest        BLOB NOT NULL,
  activated_at  INTEGER NOT NULL,
  state         TEXT NOT NULL,
  since         INTEGER NOT NULL,
  good          INTEGER NOT NULL DEFAULT 0,
  bad_in_a_row  INTEGER NOT NULL DEFAULT 0,
  bad_jobs      TEXT NOT NULL DEFAULT '',
  first_bad_at  INTEGER,
  first_outcome TEXT,
  first_error   TEXT,
  PRIMARY KEY (type, digest)
) STRICT, WITHOUT ROWID;

CREATE TABLE "jobs__spent" (
  type         TEXT NOT NULL,
  digest       BLOB NOT NULL,
  seq          INTEGER NOT NULL,
  lease        INTEGER NOT NULL,
  attempts     INTEGER NOT NULL,
  scheduled_at INTEGER NOT NULL,
  PRIMARY KEY (type, digest, seq)
) STRICT, WITHOUT ROWID;

CREATE TABLE "jobs__after" (
  seq     INTEGER NOT NULL,
  parent  INTEGER NOT NULL,
  any_end INTEGER NOT NULL DEFAULT 0 CHECK (any_end IN (0, 1)),
  state   INTEGER NOT NULL DEFAULT 0 CHECK (state IN (0, 1, 2)),
  due_at  INTEGER,
  PRIMARY KEY (seq, parent)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__children" ON "jobs__after" (parent, state, seq);

CREATE TABLE "jobs__changed_parents" (parent INTEGER PRIMARY KEY) STRICT;

CREATE TRIGGER "jobs__wait" AFTER INSERT ON "jobs__after" BEGIN
  UPDATE "jobs__after" SET due_at = (SELECT scheduled_at FROM "jobs" WHERE seq = new.seq)
  WHERE seq = new.seq AND parent = new.parent;
  UPDATE "jobs" SET scheduled_at = 99999999999999, deferred = 1
  WHERE seq = new.seq AND status IN ('pending', 'failed');
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (new.parent);
END;

CREATE TRIGGER "jobs__forget_dependencies" AFTER DELETE ON "jobs"
WHEN EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = old.seq)
  OR EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = old.seq)
BEGIN
  DELETE FROM "jobs__after" WHERE seq = old.seq;
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (old.seq);
END;

ALTER TABLE "jobs__versions" ADD COLUMN returned INTEGER NOT NULL DEFAULT 0;
ALTER TABLE "jobs__versions" ADD COLUMN all_bad_jobs TEXT NOT NULL DEFAULT '';

CREATE TABLE "jobs__holds" (
  type       TEXT NOT NULL,
  group_key  TEXT NOT NULL,
  held_until INTEGER NOT NULL,
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;
CREATE INDEX "jobs__hold_end" ON "jobs__holds" (held_until);

CREATE TABLE "jobs__activity" (
  length INTEGER NOT NULL,
  start  INTEGER NOT NULL,
  type   TEXT NOT NULL,
  counts BLOB NOT NULL,
  PRIMARY KEY (length, start, type)
) STRICT, WITHOUT ROWID;

CREATE TABLE "jobs__counted" (
  seq           INTEGER NOT NULL,
  completed     INTEGER NOT NULL,
  completed_at  INTEGER NOT NULL,
  completed_seq INTEGER NOT NULL,
  corrections   INTEGER NOT NULL
) STRICT;
INSERT INTO "jobs__counted" SELECT coalesce(max(seq), 0), 0, 0, 0, 0 FROM "jobs";

DROP TRIGGER "jobs__forget";
CREATE TRIGGER "jobs__forget" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__attempts" WHERE seq = old.seq;
  DELETE FROM "jobs__logs" WHERE seq = old.seq;
  UPDATE "jobs__counted" SET completed = completed - 1
  WHERE old.status = 'completed' AND old.seq <= seq AND (old.completed_at, old.seq) <= (completed_at, completed_seq);
END;

CREATE INDEX "jobs__dead" ON "jobs" (type, status) WHERE status = 'dead';

ALTER TABLE "jobs__daemons" ADD COLUMN drained_at INTEGER;

CREATE TABLE "jobs__incidents" (
  number  INTEGER PRIMARY KEY,
  kind    TEXT NOT NULL,
  at      INTEGER NOT NULL,
  type    TEXT NOT NULL,
  subject TEXT NOT NULL,
  error   TEXT
) STRICT;

CREATE TABLE "jobs__hooks" (
  name    TEXT PRIMARY KEY,
  told    INTEGER NOT NULL,
  last_at INTEGER,
  is_late INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

ALTER TABLE "jobs" ADD COLUMN traceparent TEXT;

CREATE TABLE "jobs__plugin_files" (
  name      TEXT PRIMARY KEY,
  digest    BLOB NOT NULL,
  pushed_at INTEGER NOT NULL,
  pushed_by TEXT NOT NULL,
  content   BLOB NOT NULL
) STRICT;

-- Repairs the rows that would violate the constraints below when jobq next updates them.
UPDATE "jobs" SET completed_at = NULL
WHERE completed_at IS NOT NULL AND status IN ('pending', 'running', 'failed');

UPDATE "jobs" SET completed_at = CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)
WHERE completed_at IS NULL AND (status = 'completed' OR status = 'dead' OR status = 'cancelled');

UPDATE "jobs" SET scheduled_at = 99999999999999 WHERE scheduled_at > 99999999999999;

-- Adds and names constraints. Editing the table's definition is safe, because they don't change how rows are stored.
UPDATE sqlite_schema SET sql = replace(sql,
  'TEXT NOT NULL UNIQUE DEFAULT (',
  'TEXT NOT NULL CONSTRAINT "id must have 1 to 255 bytes without NUL"
                   CHECK (length(CAST(id AS BLOB)) BETWEEN 1 AND 255 AND instr(id, char(0)) = 0)
                   UNIQUE DEFAULT (')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'type             TEXT NOT NULL,',
  'type             TEXT NOT NULL CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
                   CHECK (length(type) BETWEEN 1 AND 64 AND type NOT GLOB ''*[^A-Za-z0-9_.-]*''),')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (json_valid(payload)',
  'CONSTRAINT "payload must be JSON text without NUL"
                   CHECK (json_valid(payload)')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (status = ''pending'' OR status = ''running'' OR status = ''completed''
                          OR status = ''failed'' OR status = ''dead'' OR status = ''cancelled'')',
  'CONSTRAINT "status must be pending, running or failed without completed_at, or completed, dead or cancelled with it"
                   CHECK (CASE WHEN completed_at IS NULL
                          THEN status = ''pending'' OR status = ''running'' OR status = ''failed''
                          ELSE status = ''completed'' OR status = ''dead'' OR status = ''cancelled'' END)')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (priority BETWEEN',
  'CONSTRAINT "priority must be an integer from -32768 to 32767"
                   CHECK (priority BETWEEN')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (attempts BETWEEN',
  'CONSTRAINT "attempts must not be negative"
                   CHECK (attempts BETWEEN')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (max_attempts BETWEEN',
  'CONSTRAINT "max_attempts must be at least 1, or NULL for the limit of the type"
                   CHECK (max_attempts BETWEEN')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (timeout_ms >',
  'CONSTRAINT "timeout_ms must be at least 1, or NULL for the limit of the type"
                   CHECK (timeout_ms >')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'CHECK (scheduled_at >= 1000000000000)',
  'CONSTRAINT "scheduled_at must be milliseconds since 1970, with 13 or 14 digits: less looks like seconds, more like microseconds"
                   CHECK (scheduled_at BETWEEN 1000000000000 AND 99999999999999)')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(sql,
  'unique_key       TEXT,',
  'unique_key       TEXT CONSTRAINT "unique_key must have 1 to 1024 bytes without NUL, or be NULL"
                   CHECK (unique_key IS NULL
                          OR length(CAST(unique_key AS BLOB)) BETWEEN 1 AND 1024 AND instr(unique_key, char(0)) = 0),')
WHERE type = 'table' AND name = trim('"jobs"', '"') COLLATE NOCASE;
