-- What hooks tell: jobs that died, and plugin versions that were quarantined. The last 10,000, and only while there are hooks.
CREATE TABLE "jobs__incidents" (
  number  INTEGER PRIMARY KEY,
  kind    TEXT NOT NULL,                              -- 'died' or 'quarantined'
  at      INTEGER NOT NULL,
  type    TEXT NOT NULL,
  subject TEXT NOT NULL,                              -- the id of the job, or the digest of the version
  error   TEXT
) STRICT;

-- How far each hook has told them.
CREATE TABLE "jobs__hooks" (
  name    TEXT PRIMARY KEY,
  told    INTEGER NOT NULL,                           -- the last incident that it has told or left out
  last_at INTEGER,                                    -- when its last message was enqueued
  is_late INTEGER NOT NULL                            -- 1: it has told that jobs wait too long, and they still do
) STRICT, WITHOUT ROWID;
