-- The trace of whoever enqueued a job, as W3C Trace Context writes it. What isn't valid reads as NULL.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
ALTER TABLE "jobs" ADD COLUMN traceparent TEXT;
PRAGMA ignore_check_constraints = OFF;
