-- How many daemon crashes have interrupted a job since one of its attempts last ended on its own.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
ALTER TABLE "jobs" ADD COLUMN crashes INTEGER NOT NULL DEFAULT 0;
PRAGMA ignore_check_constraints = OFF;
