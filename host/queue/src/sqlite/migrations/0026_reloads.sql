-- Lets `jobq reload` reach the daemons, and lets them report the state of their settings.

-- How many reloads have been requested from the daemon.
ALTER TABLE "jobs__daemons" ADD COLUMN requested_reloads INTEGER NOT NULL DEFAULT 0;

-- JSON: the outcome of the daemon's latest reload.
ALTER TABLE "jobs__daemons" ADD COLUMN settings TEXT NOT NULL DEFAULT '{}';
