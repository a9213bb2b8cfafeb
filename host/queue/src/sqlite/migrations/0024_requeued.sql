-- Renames the outcome `given_back` to `requeued`, and the column for a paused daemon to match.

-- This reads every attempt once, but writes only the few that were requeued. No other table has the word: the activity
-- table stores outcomes as numbers, and trials record only failures.
UPDATE "jobs__attempts" SET outcome = 'requeued' WHERE outcome = 'given_back';

-- Renaming a column makes SQLite check every view and trigger in the file. An application's view may use an extension
-- that jobq hasn't loaded, and writable_schema makes SQLite skip such a view instead of failing.
PRAGMA writable_schema = ON;
ALTER TABLE "jobs__daemons" RENAME COLUMN drained_at TO paused_at;
PRAGMA writable_schema = OFF;
