-- Stores the rules of each attempt, so that a daemon with other settings can end it.

-- The rules are JSON, and take the place of the padding's first spaces. They are valid only while the job is running.
-- A new column would come after the payload, and filling it would move the whole payload.
--
-- Renaming a column makes SQLite check every view and trigger in the file. An application's view may use an extension
-- that jobq hasn't loaded, and writable_schema makes SQLite skip such a view instead of failing.
PRAGMA writable_schema = ON;
ALTER TABLE "jobs" RENAME COLUMN padding TO rules;
PRAGMA writable_schema = OFF;

-- jobq 0.1.0 stored no rules. Its running attempts get provisional ones until a daemon that has their type starts. They
-- are cautious, so that any other daemon neither takes the job from a live worker nor repeats an attempt.
UPDATE "jobs" SET rules = '{"provisional":true,"lease":3600000,"dead_on":["lost","failed"]}'
WHERE status = 'running' AND worker IS NOT NULL;
