-- Lets `jobq reload` reach the daemons, and lets them report the state of their settings.

ALTER TABLE "jobs__daemons"
  ADD COLUMN requested_reloads bigint NOT NULL DEFAULT 0, -- how many reloads have been requested from the daemon
  ADD COLUMN settings text NOT NULL DEFAULT '{}';         -- JSON: the outcome of the daemon's latest reload
