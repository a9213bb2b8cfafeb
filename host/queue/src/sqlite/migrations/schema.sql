-- The tables of a new queue. The migrations must give an upgraded queue the same ones.
--
-- The SQL is written for a queue named `jobs`. jobq replaces that prefix in every quoted name with the queue's name.
--
-- Times are milliseconds since 1970. Applications write to these tables with SQLite 3.38 or later, so defaults, checks and
-- triggers must use no newer function. SQLite reports a failed constraint by its name, so the names are error messages.
--
-- Nothing here may call a JSON function, other than json_each and json_tree. Under `PRAGMA trusted_schema = OFF`,
-- SQLite 3.40 refuses them in a trigger, and calls the whole file malformed if a check or an index has one.

CREATE TABLE "jobs" (
  -- The order of insertion. A number is never reused.
  seq INTEGER PRIMARY KEY AUTOINCREMENT CHECK (seq < 4611686018427387904),
  -- A UUID version 7 by default.
  id TEXT NOT NULL CONSTRAINT "id must have 1 to 255 bytes without NUL"
    CHECK (length(CAST(id AS BLOB)) BETWEEN 1 AND 255 AND instr(id, char(0)) = 0)
    UNIQUE DEFAULT (printf('%08x-%04x-7%03x-%04x-%012x',
      CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER) >> 16,
      CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER) & 0xffff,
      random() & 0xfff, 0x8000 | (random() & 0x3fff), random() & 0xffffffffffff)),
  type TEXT NOT NULL CONSTRAINT "type must have 1 to 64 of the characters A-Z a-z 0-9 _ . -"
    CHECK (length(type) BETWEEN 1 AND 64 AND type NOT GLOB '*[^A-Za-z0-9_.-]*'),
  status TEXT NOT NULL DEFAULT 'pending'
    CONSTRAINT "status must be pending, running or failed without completed_at, or completed, dead or cancelled with it"
    CHECK (CASE WHEN completed_at IS NULL
      THEN status = 'pending' OR status = 'running' OR status = 'failed'
      ELSE status = 'completed' OR status = 'dead' OR status = 'cancelled' END),
  priority INTEGER NOT NULL DEFAULT 0 CONSTRAINT "priority must be an integer from -32768 to 32767"
    CHECK (priority BETWEEN -32768 AND 32767),
  attempts INTEGER NOT NULL DEFAULT 0 CONSTRAINT "attempts must not be negative"
    CHECK (attempts BETWEEN 0 AND 4294967295),
  max_attempts INTEGER CONSTRAINT "max_attempts must be at least 1, or NULL for the limit of the type"
    CHECK (max_attempts BETWEEN 1 AND 4294967295),
  timeout_ms INTEGER CONSTRAINT "timeout_ms must be at least 1, or NULL for the limit of the type"
    CHECK (timeout_ms > 0),
  scheduled_at INTEGER NOT NULL DEFAULT (CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER))
    CONSTRAINT "scheduled_at must be milliseconds since 1970, with 13 or 14 digits: less looks like seconds, more like microseconds"
    CHECK (scheduled_at BETWEEN 1000000000000 AND 99999999999999),
  -- When the latest attempt started.
  started_at INTEGER,
  completed_at INTEGER,
  result TEXT,
  -- The error of the latest failed attempt, or why jobq cancelled the job. NULL once it has a result.
  error TEXT,
  created_at INTEGER NOT NULL DEFAULT (CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)),
  unique_key TEXT CONSTRAINT "unique_key must have 1 to 1024 bytes without NUL, or be NULL"
    CHECK (unique_key IS NULL OR length(CAST(unique_key AS BLOB)) BETWEEN 1 AND 1024 AND instr(unique_key, char(0)) = 0),
  -- The fencing token, which grows with every claim. It is at least the time of the claim, so a token isn't repeated
  -- even if seq is reset.
  lease INTEGER NOT NULL DEFAULT 0,
  -- When the lease expires. NULL unless the job is running.
  lease_until INTEGER,
  -- The worker and progress of the latest attempt.
  worker TEXT,
  progress_percent INTEGER,
  progress_message TEXT,
  -- Whether the job wasn't due yet when jobq last looked. This hint keeps the job out of the indexes that claims read.
  deferred INTEGER NOT NULL DEFAULT 0 CHECK (deferred IN (0, 1)),
  has_steps INTEGER NOT NULL DEFAULT 0,
  group_key TEXT CONSTRAINT "group_key must have 1 to 255 bytes without NUL, or be NULL"
    CHECK (group_key IS NULL OR length(CAST(group_key AS BLOB)) BETWEEN 1 AND 255 AND instr(group_key, char(0)) = 0),
  tags TEXT CONSTRAINT "tags must be a JSON object of strings, such as {""customer"": ""42""}, or be NULL"
    CHECK (tags IS NULL OR ltrim(tags, char(9, 10, 13, 32)) GLOB '{*' AND instr(tags, char(0)) = 0),
  start_by INTEGER CONSTRAINT "start_by must be milliseconds since 1970, with 13 or 14 digits, or be NULL"
    CHECK (start_by IS NULL OR start_by BETWEEN 1000000000000 AND 99999999999999),
  unique_until INTEGER CONSTRAINT "unique_until must be milliseconds since 1970, with 13 or 14 digits, or be NULL"
    CHECK (unique_until IS NULL OR unique_until BETWEEN 1000000000000 AND 99999999999999),
  -- A W3C Trace Context header.
  traceparent TEXT,
  -- The schedule that enqueued the job, if its jobs must not overlap.
  exclusive_schedule TEXT,
  -- How many daemon crashes have interrupted the job since one of its attempts last ended on its own.
  crashes INTEGER NOT NULL DEFAULT 0,
  -- Whether the job waits for a parent.
  blocked INTEGER NOT NULL DEFAULT 0,
  -- Who cancelled the job: operator, cascade, parent, expiry, replacement or queue. NULL unless it is cancelled.
  cancelled_by TEXT,
  -- The id of the job whose handler added this one. That job may have been deleted since.
  enqueued_by TEXT,
  -- 128 spaces that shrink as the first attempt fills other columns. The row keeps its size, so SQLite updates it in place.
  -- A claim replaces the first spaces with the rules of the attempt, as JSON, so that a daemon with other settings can
  -- end it. They are valid only while the job runs.
  rules TEXT DEFAULT
    '                                                                                                                                ',
  -- The payload is the last value in the row, so that the pages of a large one hold nothing that changes. The columns
  -- after it normally hold NULL, 0 or 1, which SQLite stores in the row's header. The check finds a NUL with printf,
  -- which stops at one and is faster than instr.
  payload TEXT NOT NULL DEFAULT '{}' CONSTRAINT "payload must be JSON text without NUL"
    CHECK (printf('%s', payload) = payload),
  -- The key that the job takes over when the key's holder finishes. While this is set, unique_key is NULL and the job
  -- depends on the holder.
  next_key TEXT,
  -- Whether another job has acted on this job's being dead or cancelled, and left no dependency that shows it. A manual
  -- retry clears it.
  acted_on INTEGER NOT NULL DEFAULT 0
) STRICT;

-- A waiting job is in exactly one of the next four indexes. Each includes status, so that counts and lists don't have
-- to read the table. The parentheses matter: SQLite infers the values of columns only from the last operand of a
-- condition.

-- Due jobs without a group. group_key is listed because SQLite would otherwise read it from the row.
CREATE INDEX "jobs__claim" ON "jobs" (type, priority DESC, scheduled_at, seq, status, group_key)
  WHERE status IN ('pending', 'failed') AND group_key IS NULL AND (deferred = 0 AND blocked = 0);

-- Due jobs with a group.
CREATE INDEX "jobs__grouped" ON "jobs" (type, priority DESC, group_key, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND group_key IS NOT NULL AND (deferred = 0 AND blocked = 0);

-- Jobs that are due later. A claim moves them to the indexes above when their time has come.
CREATE INDEX "jobs__deferred" ON "jobs" (type, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND (deferred = 1 AND blocked = 0);

-- Jobs that wait for their parents.
CREATE INDEX "jobs__blocked" ON "jobs" (type, scheduled_at, seq, status)
  WHERE status IN ('pending', 'failed') AND blocked = 1;

-- Jobs that may miss their start deadline.
CREATE INDEX "jobs__start_by" ON "jobs" (start_by)
  WHERE start_by IS NOT NULL AND status = 'pending' AND started_at IS NULL AND blocked = 0;

-- Running jobs. Only another program can leave one without lease_until, which counts as expired.
CREATE INDEX "jobs__lease" ON "jobs" (ifnull(lease_until, 0)) WHERE status = 'running';

CREATE INDEX "jobs__group_running" ON "jobs" (type, group_key) WHERE status = 'running' AND group_key IS NOT NULL;

-- Finished jobs, by status first because each status has its own retention.
CREATE INDEX "jobs__done" ON "jobs" (status, completed_at)
  WHERE status = 'completed' OR status = 'dead' OR status = 'cancelled';

-- Counts dead jobs by type, and finds the one that a signal names by its key.
CREATE INDEX "jobs__dead" ON "jobs" (type, status, unique_key) WHERE status = 'dead';

-- The key comes first so that a search by key alone can use the index. ON CONFLICT accepts the columns in either order.
CREATE UNIQUE INDEX "jobs__key" ON "jobs" (unique_key, type)
  WHERE unique_key IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- At most one job waits to take over each key.
CREATE UNIQUE INDEX "jobs__next_key" ON "jobs" (next_key, type) WHERE next_key IS NOT NULL;

-- Keys that are held although their job has completed.
CREATE INDEX "jobs__unique_until" ON "jobs" (unique_key, unique_until) WHERE unique_until IS NOT NULL AND status = 'completed';

CREATE UNIQUE INDEX "jobs__exclusive" ON "jobs" (exclusive_schedule)
  WHERE exclusive_schedule IS NOT NULL AND status IN ('pending', 'running', 'failed');

-- The follow-ups of each job.
CREATE INDEX "jobs__enqueued_by" ON "jobs" (enqueued_by) WHERE enqueued_by IS NOT NULL;

-- The jobs of each schedule. The expression is the value of their tag, which jobq writes without spaces or escapes.
CREATE INDEX "jobs__scheduled_by" ON "jobs" (
  substr(tags, instr(tags, '"jobq.schedule":"') + 17, instr(substr(tags, instr(tags, '"jobq.schedule":"') + 17), '"') - 1), type)
  WHERE instr(tags, '"jobq.schedule":"') > 0;

-- Inserting text into this view checks that it is JSON, and stores nothing. The view survives if the tables are dropped.
DROP VIEW IF EXISTS "jobs__json";
CREATE VIEW "jobs__json" (text) AS SELECT NULL WHERE 0;

-- json_tree fails on malformed text, but accepts JSON5. It writes an array or an object back as JSON, which differs
-- from the text only in whitespace unless that was JSON5. Any other value is first put into an array.
CREATE TRIGGER "jobs__check_json" INSTEAD OF INSERT ON "jobs__json" BEGIN
  SELECT RAISE(ABORT, 'malformed JSON')
  FROM (SELECT iif(type IN ('array', 'object'), value, (SELECT value FROM json_tree('[' || new.text || ']') LIMIT 1)) AS json
        FROM json_tree(new.text) LIMIT 1)
  -- Only the last comparison is needed. The others are cheaper, and accept what most libraries write.
  WHERE json <> new.text AND json <> '[' || new.text || ']' AND replace(json, ' ', '') <> replace(new.text, ' ', '')
  AND trim(replace(json, ' ', ''), '[]')
    <> trim(replace(replace(replace(replace(new.text, ' ', ''), char(9), ''), char(10), ''), char(13), ''), '[]');
END;

CREATE TRIGGER "jobs__check_insert" AFTER INSERT ON "jobs" BEGIN
  INSERT INTO "jobs__json" VALUES (new.payload);
  SELECT RAISE(ABORT, 'type and traceparent must not contain NUL')
  WHERE instr(new.type, char(0)) OR instr(new.traceparent, char(0));
END;

CREATE TRIGGER "jobs__check_update" AFTER UPDATE OF type, payload, traceparent ON "jobs" BEGIN
  INSERT INTO "jobs__json" VALUES (new.payload);
  SELECT RAISE(ABORT, 'type and traceparent must not contain NUL')
  WHERE instr(new.type, char(0)) OR instr(new.traceparent, char(0));
END;

-- The tags that have an index. A new index is filled a batch at a time, newest jobs first.
CREATE TABLE "jobs__indexed_tags" (
  name      TEXT PRIMARY KEY,
  unindexed INTEGER NOT NULL                          -- the jobs up to this seq may be missing from it; 0: it is complete
) STRICT, WITHOUT ROWID;

-- The values of those tags.
CREATE TABLE "jobs__tagged" (
  seq   INTEGER NOT NULL,
  name  TEXT NOT NULL,
  value TEXT NOT NULL,
  PRIMARY KEY (seq, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__tagged_values" ON "jobs__tagged" (name, value, seq);

CREATE TRIGGER "jobs__tag" AFTER INSERT ON "jobs" WHEN new.tags IS NOT NULL BEGIN
  INSERT INTO "jobs__json" VALUES (new.tags);
  SELECT RAISE(ABORT, 'tags must be a JSON object of strings without NUL, such as {"customer": "42"}, or be NULL')
  FROM json_each(new.tags) WHERE type <> 'text' OR instr(replace(new.tags, '\\', ''), '\u0000');
  INSERT INTO "jobs__tagged" SELECT new.seq, key, value FROM json_each(new.tags)
  WHERE EXISTS (SELECT 1 FROM "jobs__indexed_tags" WHERE name = key) ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER "jobs__retag" AFTER UPDATE OF tags ON "jobs" BEGIN
  DELETE FROM "jobs__tagged" WHERE seq = old.seq;
  INSERT INTO "jobs__json" VALUES (new.tags);
  SELECT RAISE(ABORT, 'tags must be a JSON object of strings without NUL, such as {"customer": "42"}, or be NULL')
  FROM json_each(new.tags) WHERE type <> 'text' OR instr(replace(new.tags, '\\', ''), '\u0000');
  INSERT INTO "jobs__tagged" SELECT new.seq, key, value FROM json_each(new.tags)
  WHERE EXISTS (SELECT 1 FROM "jobs__indexed_tags" WHERE name = key) ON CONFLICT DO NOTHING;
END;

CREATE TRIGGER "jobs__forget_tags" AFTER DELETE ON "jobs" WHEN old.tags IS NOT NULL BEGIN
  DELETE FROM "jobs__tagged" WHERE seq = old.seq;
END;

-- One row for each attempt that has ended.
CREATE TABLE "jobs__attempts" (
  seq               INTEGER NOT NULL,
  lease             INTEGER NOT NULL,
  attempt           INTEGER NOT NULL,
  outcome           TEXT NOT NULL,
  error             TEXT,
  started_at        INTEGER NOT NULL,
  duration_ms       INTEGER NOT NULL,
  fuel              INTEGER,                          -- NULL: not counted
  peak_memory_bytes INTEGER,                          -- NULL: not known
  digest            BLOB,                             -- SHA-256 of the .wasm that ran
  worker            TEXT,
  warm              INTEGER NOT NULL DEFAULT 0,       -- whether an earlier attempt had used the instance
  computed_ms       INTEGER,                          -- the part of duration_ms not spent waiting; NULL: not known
  PRIMARY KEY (seq, lease)
) STRICT, WITHOUT ROWID;

-- The output of attempts, numbered within each job.
CREATE TABLE "jobs__logs" (
  seq     INTEGER NOT NULL,
  line    INTEGER NOT NULL,
  lease   INTEGER NOT NULL,
  attempt INTEGER NOT NULL,
  time    INTEGER NOT NULL,
  source  TEXT NOT NULL,                              -- log, stdout, stderr
  level   TEXT,                                       -- debug, info, warn, error, denial
  message TEXT NOT NULL,
  PRIMARY KEY (seq, line)
) STRICT, WITHOUT ROWID;

-- Finds the attempts in which the sandbox denied something, without reading their whole logs.
CREATE INDEX "jobs__denials" ON "jobs__logs" (seq, lease) WHERE level = 'denial';

-- Results that a handler stores so that a later attempt doesn't repeat the work, and the handler's waits. Until a wait
-- has finished, its lease is that of the latest attempt that it suspended, or 0.
CREATE TABLE "jobs__steps" (
  seq         INTEGER NOT NULL,
  name        TEXT NOT NULL,
  position    INTEGER NOT NULL,                       -- in the order in which the steps of the job were first begun
  begun       INTEGER NOT NULL,                       -- how many tries have begun, except those that snoozed
  attempt     INTEGER NOT NULL,                       -- the latest attempt that began it
  lease       INTEGER NOT NULL,                       -- that attempt's fencing token
  begun_at    INTEGER NOT NULL,
  finished_at INTEGER,                                -- NULL: not finished
  digest      BLOB,                                   -- SHA-256 of the .wasm that began it
  value       BLOB,                                   -- NULL until it is finished; may be long
  waits_for   TEXT,                                   -- signal, jobs or sleep for a wait; backoff between two tries
  deadline    INTEGER,                                -- when a sleep or backoff ends or a signal times out; NULL: never
  -- The place of the step's outcome in the order in which the handler received outcomes.
  turn        INTEGER,
  -- Why the latest try failed, as text and as JSON. The failure is final if finished_at is set.
  error       TEXT,
  details     TEXT,
  -- The first step or wait that began after the failure. If this is set, a manual retry keeps the failure.
  caught_by   TEXT,
  -- How many tries have failed. For a wait: how many of its jobs it found dead or cancelled.
  failures    INTEGER NOT NULL DEFAULT 0,
  -- A JSON array with the ids of the jobs that the step waits for.
  awaited     TEXT,
  -- A JSON object with the id of each job that the step enqueued. The value is null if the job was inserted. If its
  -- unique key was taken, it is the id of the key's holder, and that of the holder's creator if that has the same type
  -- as the step's job.
  aliases     TEXT,
  -- The step that contains this one. Empty: a patch from jobq 0.3.0, whose step is unknown.
  parent_step TEXT,
  -- The turn of the latest outcome when the step first began, or 0. NULL: unknown.
  begun_after INTEGER,
  -- A JSON object with the step's changes to files that don't outlast an attempt.
  file_changes TEXT,
  PRIMARY KEY (seq, name)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__turns" ON "jobs__steps" (seq, turn) WHERE turn IS NOT NULL;

CREATE INDEX "jobs__uncaught" ON "jobs__steps" (seq) WHERE caught_by IS NULL AND finished_at IS NOT NULL AND failures > 0;

-- Manual changes, numbered within each job. A change that outlives its job, or concerns no single job, has seq 0.
CREATE TABLE "jobs__changes" (
  seq    INTEGER NOT NULL,
  number INTEGER NOT NULL,
  time   INTEGER NOT NULL,
  who    TEXT NOT NULL,                               -- user and host
  action TEXT NOT NULL,                               -- retried, cancelled, edited, deleted, paused, resumed
  detail TEXT NOT NULL,
  PRIMARY KEY (seq, number)
) STRICT, WITHOUT ROWID;

-- Parents whose status has changed since their children were last updated. Each claim works through some of them.
-- Owners take turns. A parent's owner is the part of its type before the first dot, which is how tenants are named.
CREATE TABLE "jobs__changed_parents" (parent INTEGER PRIMARY KEY, owner TEXT NOT NULL DEFAULT '') STRICT;

CREATE INDEX "jobs__changed_owners" ON "jobs__changed_parents" (owner);

CREATE TRIGGER "jobs__note_owner" AFTER INSERT ON "jobs__changed_parents" BEGIN
  UPDATE "jobs__changed_parents" SET owner = (SELECT substr(type, 1, instr(type, '.') - 1) FROM "jobs" WHERE seq = new.parent)
  WHERE parent = new.parent AND (SELECT instr(type, '.') FROM "jobs" WHERE seq = new.parent);
END;

-- Dependencies. An application adds one by inserting seq and parent in the transaction that inserts the job.
CREATE TABLE "jobs__after" (
  seq     INTEGER NOT NULL,                           -- the child
  parent  INTEGER NOT NULL,
  any_end INTEGER NOT NULL DEFAULT 0 CHECK (any_end IN (0, 1)), -- 1: the parent may also be dead or cancelled
  state   TEXT NOT NULL DEFAULT 'waiting' CHECK (state IN ('waiting', 'met', 'broken', 'waived')),
  awaited INTEGER NOT NULL DEFAULT 0,                 -- 1: added by the child's handler, for the duration of a wait
  -- Set if the child waits for other things too. Such a dependency doesn't block the child. The child wakes when all of
  -- its dependencies with one number are met.
  race    INTEGER,
  PRIMARY KEY (seq, parent)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__children" ON "jobs__after" (parent, state, seq);

CREATE INDEX "jobs__parents" ON "jobs__after" (seq, state, race);

-- Every cycle contains a dependency on a job that isn't older than the child. Such dependencies are rare, so the search
-- for cycles starts from them.
CREATE INDEX "jobs__backward" ON "jobs__after" (parent, seq) WHERE seq <= parent AND state = 'waiting';

CREATE TRIGGER "jobs__wait" AFTER INSERT ON "jobs__after" BEGIN
  UPDATE "jobs" SET blocked = 1 WHERE seq = new.seq AND blocked = 0;
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (new.parent);
END;

-- Signals. An application sends one by inserting seq, name and value.
CREATE TABLE "jobs__signals" (
  seq     INTEGER NOT NULL,
  name    TEXT NOT NULL CONSTRAINT "name must have 1 to 128 bytes without NUL"
    CHECK (length(CAST(name AS BLOB)) BETWEEN 1 AND 128 AND instr(name, char(0)) = 0),
  sent_at INTEGER NOT NULL DEFAULT (CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)),
  sent_by TEXT,
  value   TEXT NOT NULL DEFAULT 'null' CONSTRAINT "value must be JSON text of at most 256 KiB, without NUL"
    CHECK (length(CAST(value AS BLOB)) <= 262144 AND instr(value, char(0)) = 0),
  PRIMARY KEY (seq, name)
) STRICT;

-- Checks a new signal. One that the job has already received passes, and is then refused by the primary key. json_each
-- writes an array back without whitespace. A dead job accepts signals, because it may be retried.
CREATE TRIGGER "jobs__check_signal" BEFORE INSERT ON "jobs__signals" BEGIN
  SELECT CASE
    WHEN NOT EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq) THEN RAISE(ABORT, 'there is no such job')
    WHEN EXISTS (SELECT 1 FROM "jobs__signals" AS first WHERE seq = new.seq AND name = new.name
                 AND (SELECT value FROM json_each('[[' || first.value || ']]'))
                   = (SELECT value FROM json_each('[[' || new.value || ']]')))
      THEN NULL
    WHEN EXISTS (SELECT 1 FROM "jobs" WHERE seq = new.seq AND status IN ('completed', 'cancelled'))
      THEN RAISE(ABORT, 'the job has finished')
    WHEN EXISTS (SELECT 1 FROM "jobs__signals" WHERE seq = new.seq AND name = new.name)
      THEN RAISE(ABORT, 'the job already has this signal, with another value')
    WHEN EXISTS (SELECT 1 FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal'
                 AND (finished_at IS NOT NULL OR deadline <= new.sent_at))
      THEN RAISE(ABORT, 'the wait for this signal has timed out')
    WHEN (SELECT count(*) FROM "jobs__signals" WHERE seq = new.seq) >= 100
      THEN RAISE(ABORT, 'too many signals: a job can receive at most 100')
  END;
END;

CREATE TRIGGER "jobs__check_signal_value" AFTER INSERT ON "jobs__signals" BEGIN
  INSERT INTO "jobs__json" VALUES (new.value);
  SELECT RAISE(ABORT, 'sent_by must not contain NUL') WHERE instr(new.sent_by, char(0));
END;

CREATE TRIGGER "jobs__wake" AFTER INSERT ON "jobs__signals" BEGIN
  UPDATE "jobs" SET scheduled_at = new.sent_at, deferred = 0
  WHERE seq = new.seq AND status = 'pending' AND scheduled_at > new.sent_at AND lease = (
    SELECT lease FROM "jobs__steps" WHERE seq = new.seq AND name = new.name AND waits_for = 'signal' AND finished_at IS NULL);
END;

CREATE TRIGGER "jobs__forget_signals" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__signals" WHERE seq = old.seq;
END;

-- The ids that handlers were given for follow-up jobs whose unique key was taken, each with the job that held the key.
CREATE TABLE "jobs__aliases" (id TEXT PRIMARY KEY, seq INTEGER NOT NULL) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__aliased" ON "jobs__aliases" (seq);

CREATE TRIGGER "jobs__forget_aliases" AFTER DELETE ON "jobs" WHEN coalesce(old.unique_key, old.next_key) IS NOT NULL BEGIN
  DELETE FROM "jobs__aliases" WHERE seq = old.seq;
END;

-- The jobs whose history doesn't fit the code that last tried to run them. A row applies while its job is failed and has
-- this fencing token.
CREATE TABLE "jobs__stuck" (
  seq   INTEGER PRIMARY KEY,
  type  TEXT NOT NULL,
  lease INTEGER NOT NULL,
  since INTEGER NOT NULL
) STRICT;

CREATE INDEX "jobs__stuck_types" ON "jobs__stuck" (type);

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

-- The pauses and limits of job types. The type `*` stands for all, and can only be paused.
CREATE TABLE "jobs__types" (
  type            TEXT PRIMARY KEY,
  paused_at       INTEGER,                            -- NULL: not paused
  resume_at       INTEGER,                            -- NULL: paused until it is resumed by hand
  reason          TEXT,
  max_running     INTEGER CHECK (max_running > 0),    -- the type's limits, across all daemons; NULL: no limit
  rate_starts     INTEGER CHECK (rate_starts > 0),
  rate_ms         INTEGER CHECK (rate_ms > 0),
  rate_burst      INTEGER CHECK (rate_burst > 0),
  key_max_running INTEGER CHECK (key_max_running > 0), -- the limits of each group
  key_rate_starts INTEGER CHECK (key_rate_starts > 0),
  key_rate_ms     INTEGER CHECK (key_rate_ms > 0),
  key_rate_burst  INTEGER CHECK (key_rate_burst > 0)
) STRICT, WITHOUT ROWID;

-- The `start_within` and the retention of the last daemon that served each type, which every daemon applies to its jobs.
-- NULL means no limit.
CREATE TABLE "jobs__lifetimes" (
  type            TEXT PRIMARY KEY,                   -- a job type, or a pattern of deployed types
  start_within_ms INTEGER,
  completed_ms    INTEGER,
  cancelled_ms    INTEGER,
  dead_ms         INTEGER,
  is_deployed     INTEGER NOT NULL DEFAULT 0          -- 1: for deployments, each of which has its own `start_within`
) STRICT, WITHOUT ROWID;

-- How much of each rate limit is used up. A row whose arrival time has passed is equivalent to no row.
CREATE TABLE "jobs__rates" (
  type       TEXT NOT NULL,
  group_key  TEXT NOT NULL,                           -- '': the rate of the type
  arrival    INTEGER NOT NULL,                        -- microseconds: when the next start is due at the steady pace
  updated_at INTEGER NOT NULL DEFAULT 0,
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__rate_arrival" ON "jobs__rates" (arrival);

CREATE INDEX "jobs__rate_updated" ON "jobs__rates" (updated_at);

-- Groups whose jobs don't start for a while, because one of their handlers was told to try again later.
CREATE TABLE "jobs__holds" (
  type       TEXT NOT NULL,
  group_key  TEXT NOT NULL,
  held_until INTEGER NOT NULL,
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__hold_end" ON "jobs__holds" (held_until);

-- Applications may add, change and delete schedules. jobq writes the configured ones (source toml) and the last five columns.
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
            CONSTRAINT "payload must be JSON text without NUL" CHECK (instr(payload, char(0)) = 0),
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
  deployed_with TEXT,                                 -- a job type of the project that deployed it; NULL: none did
  CONSTRAINT "either cron or every_ms must be set" CHECK ((cron IS NULL) <> (every_ms IS NULL))
) STRICT, WITHOUT ROWID;

CREATE TRIGGER "jobs__check_schedule_insert" AFTER INSERT ON "jobs__schedules" BEGIN
  INSERT INTO "jobs__json" VALUES (new.payload);
  SELECT RAISE(ABORT, 'name, type, cron and zone must not contain NUL')
  WHERE instr(new.name || new.type || ifnull(new.cron, '') || new.zone, char(0));
END;

CREATE TRIGGER "jobs__check_schedule_update" AFTER UPDATE OF name, type, payload, cron, zone ON "jobs__schedules" BEGIN
  INSERT INTO "jobs__json" VALUES (new.payload);
  SELECT RAISE(ABORT, 'name, type, cron and zone must not contain NUL')
  WHERE instr(new.name || new.type || ifnull(new.cron, '') || new.zone, char(0));
END;

-- When a schedule is retimed or resumed, its next run is computed from now, unless the same update sets next_at.
CREATE TRIGGER "jobs__reschedule" AFTER UPDATE OF cron, every_ms, zone, paused_at ON "jobs__schedules"
WHEN new.next_at IS old.next_at
 AND ((new.cron, new.every_ms, new.zone) IS NOT (old.cron, old.every_ms, old.zone)
      OR (new.paused_at IS NULL AND old.paused_at IS NOT NULL))
BEGIN
  UPDATE "jobs__schedules" SET next_at = NULL, error = NULL WHERE name = new.name;
END;

-- What each daemon reports about itself and its plugins.
CREATE TABLE "jobs__daemons" (
  worker     TEXT PRIMARY KEY,
  pid        INTEGER NOT NULL,
  started_at INTEGER NOT NULL,
  seen_at    INTEGER NOT NULL,
  slots      INTEGER NOT NULL,
  busy       INTEGER NOT NULL,
  paused_at  INTEGER,                                 -- when an operator paused the daemon
  failure    TEXT,                                    -- why its claims or writes are failing
  schedules  TEXT NOT NULL DEFAULT '',                -- the names of the schedules in its settings
  external_workers TEXT NOT NULL DEFAULT '[]',        -- JSON: the external workers that recently asked it for jobs
  requested_reloads INTEGER NOT NULL DEFAULT 0,       -- how many reloads have been requested from it
  settings   TEXT NOT NULL DEFAULT '{}',              -- JSON: the outcome of its latest reload
  shared_revision INTEGER NOT NULL DEFAULT 0          -- grows when a daemon stops, or writes settings that daemons share
) STRICT, WITHOUT ROWID;

CREATE TABLE "jobs__plugins" (
  worker   TEXT NOT NULL,
  type     TEXT NOT NULL,
  file     TEXT NOT NULL,
  state    TEXT NOT NULL,                             -- compiling, serving, broken, missing
  digest   TEXT,
  reason   TEXT,
  since    INTEGER NOT NULL,
  attempts INTEGER NOT NULL,
  PRIMARY KEY (worker, type)
) STRICT, WITHOUT ROWID;

-- The latest ten versions of each deployed job type.
CREATE TABLE "jobs__deployments" (
  type           TEXT NOT NULL,
  number         INTEGER NOT NULL,                    -- counts the type's versions, from 1
  digest         BLOB NOT NULL,                       -- of the code, settings and secrets, as they were deployed
  deployed_at    INTEGER NOT NULL,
  deployed_by    TEXT NOT NULL,
  extension      TEXT NOT NULL,                       -- js, ts, py, pyz, wasm, or '' for an external type
  code_digest    BLOB NOT NULL,                       -- SHA-256 of the code
  settings       TEXT NOT NULL,                       -- a JSON object
  secret_names   TEXT NOT NULL,                       -- separated by spaces
  sealed_secrets BLOB NOT NULL,                       -- encrypted with a key that only the daemons have
  owner          TEXT NOT NULL DEFAULT '',            -- a tenant, or '' for the operator
  code_bytes     INTEGER NOT NULL DEFAULT 0,
  PRIMARY KEY (type, number)
) STRICT;

CREATE INDEX "jobs__code_users" ON "jobs__deployments" (owner, code_digest);

-- The code of those versions, stored once for each owner.
CREATE TABLE "jobs__code" (
  owner  TEXT NOT NULL,                               -- a tenant, or '' for the operator
  digest BLOB NOT NULL,                               -- SHA-256 of the code
  code   BLOB NOT NULL,
  PRIMARY KEY (owner, digest)
) STRICT;

-- The latest releases for each pattern. A release changes types and schedules in one transaction.
CREATE TABLE "jobs__releases" (
  owner       TEXT NOT NULL,                          -- a tenant, or '' for the operator
  number      INTEGER NOT NULL,                       -- counts the owner's releases, from 1
  pattern     TEXT NOT NULL,                          -- of the author's token, or *
  released_at INTEGER NOT NULL,
  released_by TEXT NOT NULL,
  undoes      INTEGER,                                -- the release that this one rolls back
  undone_by   INTEGER,                                -- the release that has rolled this one back
  contents    TEXT NOT NULL,                          -- JSON: each type and schedule, before and after
  PRIMARY KEY (owner, number)
) STRICT;

CREATE INDEX "jobs__release_patterns" ON "jobs__releases" (owner, pattern, number);

-- The customers that each own the job types under one prefix. The row with the empty name records the latest erasure.
CREATE TABLE "jobs__tenants" (
  name       TEXT PRIMARY KEY,
  plan       TEXT NOT NULL,
  token      BLOB NOT NULL,                           -- SHA-256 of its token
  suspended  INTEGER NOT NULL,
  erasing    INTEGER NOT NULL,                        -- whether its erasure has begun
  created_at INTEGER NOT NULL,
  revision   INTEGER NOT NULL                         -- the number of its latest change, among those of all tenants
) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__tenant_revision" ON "jobs__tenants" (revision);

-- The latest versions of each type's handler, for the dashboard's deployment markers.
CREATE TABLE "jobs__versions" (
  type         TEXT NOT NULL,
  digest       BLOB NOT NULL,                         -- of the file or the deployment
  activated_at INTEGER NOT NULL,                      -- when it last became the new version of the type
  PRIMARY KEY (type, digest)
) STRICT, WITHOUT ROWID;

-- The last 100 dead jobs of each tenant and the last 10,000 others, recorded only while there are hooks to report them.
CREATE TABLE "jobs__incidents" (
  number  INTEGER PRIMARY KEY,
  at      INTEGER NOT NULL,
  type    TEXT NOT NULL,
  subject TEXT NOT NULL,                              -- the id of the job
  error   TEXT,
  tenant  TEXT NOT NULL DEFAULT '',                   -- '': the job isn't a tenant's
  ordinal INTEGER NOT NULL DEFAULT 0                  -- counts the incidents that have the same tenant
) STRICT;

CREATE INDEX "jobs__incident_order" ON "jobs__incidents" (tenant, ordinal);

-- What each hook has reported so far.
CREATE TABLE "jobs__hooks" (
  name       TEXT PRIMARY KEY,
  told       INTEGER NOT NULL,                        -- the last incident that the hook has reported or skipped
  last_at    INTEGER,                                 -- when its last message was enqueued
  late_types TEXT NOT NULL DEFAULT ''                 -- the types that it has reported as late, and that still are
) STRICT, WITHOUT ROWID;

-- Counters by period and type, for charts and metrics.
CREATE TABLE "jobs__activity" (
  length INTEGER NOT NULL,                            -- of the period in milliseconds; 0: everything older than a week
  start  INTEGER NOT NULL,
  type   TEXT NOT NULL,
  counts BLOB NOT NULL,
  PRIMARY KEY (length, start, type)
) STRICT, WITHOUT ROWID;

-- What the attempts of each type have consumed, for 400 days. The last 16 minutes may still be in the activity table.
CREATE TABLE "jobs__usage" (
  day        INTEGER NOT NULL,                        -- its start, in UTC
  type       TEXT NOT NULL,
  attempts   INTEGER NOT NULL,
  run_micros INTEGER NOT NULL,
  fuel       INTEGER NOT NULL,
  PRIMARY KEY (day, type)
) STRICT, WITHOUT ROWID;

-- One row of watermarks, which keeps counts fast with millions of jobs.
CREATE TABLE "jobs__counted" (
  seq           INTEGER NOT NULL,                     -- every job up to this one is counted as enqueued
  completed     INTEGER NOT NULL,                     -- how many of those jobs had completed by the watermark below
  completed_at  INTEGER NOT NULL,
  completed_seq INTEGER NOT NULL,
  corrections   INTEGER NOT NULL                      -- how often the number of completed jobs was corrected
) STRICT;

INSERT INTO "jobs__counted" VALUES (0, 0, 0, 0, 0);

-- Deleting a job deletes everything that belongs to it, whichever program does so. The WHEN clauses keep that cheap for
-- jobs without steps or dependencies.
CREATE TRIGGER "jobs__forget" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__attempts" WHERE seq = old.seq;
  DELETE FROM "jobs__logs" WHERE seq = old.seq;
  UPDATE "jobs__counted" SET completed = completed - 1
  WHERE old.status = 'completed' AND old.seq <= seq AND (old.completed_at, old.seq) <= (completed_at, completed_seq);
END;

CREATE TRIGGER "jobs__forget_steps" AFTER DELETE ON "jobs" WHEN old.has_steps BEGIN
  DELETE FROM "jobs__steps" WHERE seq = old.seq;
END;

CREATE TRIGGER "jobs__forget_changes" AFTER DELETE ON "jobs" BEGIN
  DELETE FROM "jobs__changes" WHERE seq = old.seq;
END;

-- A deleted job also passes its key on, and marks the parents whose end it has acted on. If it had completed, its
-- children get any_end, because a missing parent would otherwise count as one that hasn't.
CREATE TRIGGER "jobs__forget_dependencies" AFTER DELETE ON "jobs"
WHEN EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = old.seq)
  OR EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = old.seq)
BEGIN
  UPDATE "jobs" SET unique_key = next_key, next_key = NULL
  WHERE old.completed_at IS NULL AND next_key = old.unique_key AND type = old.type;
  UPDATE "jobs" SET acted_on = 1
  WHERE old.started_at IS NOT NULL AND +status IN ('dead', 'cancelled')
    AND seq IN (SELECT parent FROM "jobs__after" WHERE seq = old.seq AND state IN ('met', 'waived') AND NOT awaited);
  DELETE FROM "jobs__after" WHERE seq = old.seq;
  UPDATE "jobs__after" SET any_end = 1, state = 'waiting'
  WHERE old.status = 'completed' AND parent = old.seq AND state IN ('waiting', 'broken', 'waived');
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (old.seq);
END;
