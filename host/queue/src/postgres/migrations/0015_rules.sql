-- Stores the rules of each attempt, so that a daemon with other settings can end it.

-- The rules are JSON, and are valid only while the job is running.
ALTER TABLE "jobs" ADD COLUMN rules text;

-- jobq 0.1.0 stored no rules. Its running attempts get provisional ones until a daemon that has their type starts. They
-- are cautious, so that any other daemon neither takes the job from a live worker nor repeats an attempt.
UPDATE "jobs" SET rules = '{"provisional":true,"lease":3600000,"dead_on":["lost","failed"]}'
WHERE status = 'running' AND worker IS NOT NULL;
