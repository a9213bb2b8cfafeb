-- A version on trial is compared with the one before, by the share of jobs that ended badly.

ALTER TABLE "jobs__versions" ADD COLUMN returned INTEGER NOT NULL DEFAULT 0;      -- attempts in which the handler returned
ALTER TABLE "jobs__versions" ADD COLUMN all_bad_jobs TEXT NOT NULL DEFAULT '';    -- seq of the jobs with a bad attempt
