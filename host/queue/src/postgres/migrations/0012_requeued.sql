-- Renames the outcome `given_back` to `requeued`, and the column for a paused daemon to match. jobq 0.1.0 can't read
-- either new name.

-- This reads every attempt once, but writes only the few that were requeued, and doesn't block enqueues. No other table
-- has the word: the activity table stores outcomes as numbers, and trials record only failures.
UPDATE "jobs__attempts" SET outcome = 'requeued' WHERE outcome = 'given_back';

ALTER TABLE "jobs__daemons" RENAME COLUMN drained_at TO paused_at;
