-- Since when a daemon claims no more jobs, because an operator has drained it.
ALTER TABLE "jobs__daemons" ADD COLUMN drained_at INTEGER;
