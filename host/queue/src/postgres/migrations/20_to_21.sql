-- Upgrades a queue from jobq 0.4.0.

-- The old check let an array of strings pass as a tag's value. jobq showed such a value as text, which it now becomes.
UPDATE "jobs" SET tags = (SELECT jsonb_object_agg(key, value) FROM jsonb_each_text(tags))
WHERE tags @? 'strict $.* ? (@.type() != "string")';

ALTER TABLE "jobs"
  DROP CONSTRAINT "tags must be a JSON object of strings, or be NULL",
  ADD CONSTRAINT "tags must be a JSON object of strings, or be NULL"
    CHECK (jsonb_typeof(tags) = 'object' AND NOT tags @? 'strict $.* ? (@.type() != "string")');

UPDATE "jobs__schedules" SET next_at = greatest('2001-09-09 01:46:40+00', least(next_at, '5138-11-16 09:46:39.999+00'))
WHERE next_at NOT BETWEEN '2001-09-09 01:46:40+00' AND '5138-11-16 09:46:39.999+00';

ALTER TABLE "jobs__schedules" ADD CONSTRAINT "next_at must be between 2001 and 5138, or be NULL"
  CHECK (next_at BETWEEN '2001-09-09 01:46:40+00' AND '5138-11-16 09:46:39.999+00');

ALTER TABLE "jobs__schedules" ADD COLUMN deployed_with text COLLATE "C";

-- A schedule belongs to the project of its type if a release has changed both, and only releases have changed it since.
WITH releases AS MATERIALIZED (SELECT released_at, number, contents::json FROM "jobs__releases" WHERE contents LIKE '{"%}'),
changes AS (SELECT * FROM releases, json_array_elements(contents -> 'schedules') AS change (change))
UPDATE "jobs__schedules" AS schedule SET deployed_with = type
WHERE source = 'sql'
AND EXISTS (
  SELECT 1 FROM changes, json_array_elements(contents -> 'types') AS deployed
  WHERE change ->> 'name' = schedule.name AND deployed ->> 'name' = schedule.type)
AND (
  SELECT (change #>> '{after,job_type}', change #>> '{after,payload}', change #>> '{after,cron}', change #>> '{after,every_ms}')
    IS NOT DISTINCT FROM (schedule.type, schedule.payload::text, schedule.cron, schedule.every_ms::text)
  FROM changes WHERE change ->> 'name' = schedule.name ORDER BY released_at DESC, number DESC LIMIT 1);
