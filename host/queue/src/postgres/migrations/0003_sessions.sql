-- The key of the lock that a daemon's session holds while it lives. NULL behind a pooler, where it has no session of its own.
ALTER TABLE "jobs__daemons" ADD COLUMN session_key bigint;
