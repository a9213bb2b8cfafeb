-- Upgrades a queue from jobq 0.4.0. schema.sql describes the new objects.

DROP INDEX "jobs__scheduled_by";
CREATE INDEX "jobs__scheduled_by" ON "jobs" (
  substr(tags, instr(tags, '"jobq.schedule":"') + 17, instr(substr(tags, instr(tags, '"jobq.schedule":"') + 17), '"') - 1), type)
  WHERE instr(tags, '"jobq.schedule":"') > 0;

CREATE VIEW "jobs__json" (text) AS SELECT NULL WHERE 0;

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

CREATE TABLE "jobs__indexed_tags" (
  name      TEXT PRIMARY KEY,
  unindexed INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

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

CREATE TRIGGER "jobs__check_signal_value" AFTER INSERT ON "jobs__signals" BEGIN
  INSERT INTO "jobs__json" VALUES (new.value);
  SELECT RAISE(ABORT, 'sent_by must not contain NUL') WHERE instr(new.sent_by, char(0));
END;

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

ALTER TABLE "jobs__schedules" ADD COLUMN deployed_with TEXT;

-- A schedule belongs to the project of its type if a release has changed both, and only releases have changed it since.
WITH releases AS (SELECT released_at, number, contents FROM "jobs__releases" WHERE json_valid(contents)),
changes AS (SELECT releases.*, value AS change FROM releases, json_each(contents, '$.schedules'))
UPDATE "jobs__schedules" AS schedule SET deployed_with = schedule.type
WHERE source = 'sql'
AND EXISTS (
  SELECT 1 FROM changes, json_each(contents, '$.types') AS deployed
  WHERE change ->> 'name' = schedule.name AND deployed.value ->> 'name' = schedule.type)
AND (schedule.type, payload, cron, every_ms) IS (
  SELECT change ->> '$.after.job_type', change ->> '$.after.payload', change ->> '$.after.cron', change ->> '$.after.every_ms'
  FROM changes WHERE change ->> 'name' = schedule.name ORDER BY released_at DESC, number DESC LIMIT 1);

ALTER TABLE "jobs__steps" ADD COLUMN begun_after INTEGER;
ALTER TABLE "jobs__steps" ADD COLUMN file_changes TEXT;

CREATE TABLE "jobs__aliases" (id TEXT PRIMARY KEY, seq INTEGER NOT NULL) STRICT, WITHOUT ROWID;

CREATE INDEX "jobs__aliased" ON "jobs__aliases" (seq);

CREATE TRIGGER "jobs__forget_aliases" AFTER DELETE ON "jobs" WHEN coalesce(old.unique_key, old.next_key) IS NOT NULL BEGIN
  DELETE FROM "jobs__aliases" WHERE seq = old.seq;
END;

DROP TRIGGER "jobs__check_signal";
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

DROP TRIGGER "jobs__forget_dependencies";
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

-- The triggers above replace the JSON functions in the checks. Editing the definitions is safe, because the checks only
-- become weaker, and don't change how rows are stored. Their layout depends on the version that created the queue.
UPDATE sqlite_schema SET sql = replace(sql, 'json_valid(payload) AND instr(payload, char(0)) = 0', 'printf(''%s'', payload) = payload')
WHERE name = trim('"jobs"', '"') COLLATE NOCASE;

UPDATE sqlite_schema SET sql = replace(replace(sql, 'json_valid(payload) AND ', ''), ' AND json_valid(value)', '')
WHERE name COLLATE NOCASE IN (trim('"jobs"', '"'), trim('"jobs__signals"', '"'), trim('"jobs__schedules"', '"'));

UPDATE sqlite_schema SET sql = substr(sql, 1, instr(sql, 'CHECK (CASE WHEN tags IS NULL') - 1)
  || 'CHECK (tags IS NULL OR ltrim(tags, char(9, 10, 13, 32)) GLOB ''{*'' AND instr(tags, char(0)) = 0)'
  || substr(sql, instr(sql, '[^"]*'' END)') + length('[^"]*'' END)'))
WHERE name = trim('"jobs"', '"') COLLATE NOCASE AND instr(sql, 'CHECK (CASE WHEN tags IS NULL');
