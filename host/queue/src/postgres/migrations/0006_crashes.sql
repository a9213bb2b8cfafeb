-- How many daemon crashes have interrupted a job since one of its attempts last ended on its own.
ALTER TABLE "jobs" ADD COLUMN IF NOT EXISTS crashes bigint NOT NULL DEFAULT 0;
