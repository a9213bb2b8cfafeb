-- Versions of plugins. A row is written while its version is on trial; a version that has passed its trial costs nothing.

CREATE TABLE "jobs__versions" (
  type          TEXT NOT NULL,
  digest        BLOB NOT NULL,                        -- SHA-256 of the .wasm
  activated_at  INTEGER NOT NULL,                     -- when a daemon last found it as the new version of the type
  state         TEXT NOT NULL,                        -- trial, good, quarantined
  since         INTEGER NOT NULL,                     -- when it entered that state
  good          INTEGER NOT NULL DEFAULT 0,           -- attempts that completed during the trial
  bad_in_a_row  INTEGER NOT NULL DEFAULT 0,           -- bad attempts since a handler last returned
  bad_jobs      TEXT NOT NULL DEFAULT '',             -- seq of the first jobs among them
  first_bad_at  INTEGER,                              -- the first of them
  first_outcome TEXT,
  first_error   TEXT,
  PRIMARY KEY (type, digest)
) STRICT, WITHOUT ROWID;

-- Bad attempts of versions on trial, one row a job. They are given back if the version is quarantined.
CREATE TABLE "jobs__spent" (
  type         TEXT NOT NULL,
  digest       BLOB NOT NULL,
  seq          INTEGER NOT NULL,                      -- the job
  lease        INTEGER NOT NULL,                      -- fencing token of the latest of its bad attempts
  attempts     INTEGER NOT NULL,                      -- how many there were
  scheduled_at INTEGER NOT NULL,                      -- when the job was due before the first of them
  PRIMARY KEY (type, digest, seq)
) STRICT, WITHOUT ROWID;
