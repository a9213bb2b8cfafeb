-- Results that a handler stores so that a later attempt doesn't repeat the work.

-- Adding a column to a STRICT table checks every row. Rows that are older than the constraints may violate them.
PRAGMA ignore_check_constraints = ON;
ALTER TABLE "jobs" ADD COLUMN has_steps INTEGER NOT NULL DEFAULT 0; -- jobq's own: leave it out
PRAGMA ignore_check_constraints = OFF;

CREATE TABLE "jobs__steps" (
  seq         INTEGER NOT NULL,
  name        TEXT NOT NULL,
  position    INTEGER NOT NULL,                       -- in the order in which the steps of the job were first begun
  begun       INTEGER NOT NULL,                       -- attempts that began it
  attempt     INTEGER NOT NULL,                       -- number of the latest of them
  lease       INTEGER NOT NULL,                       -- its fencing token
  begun_at    INTEGER NOT NULL,
  finished_at INTEGER,                                -- NULL: not finished
  digest      BLOB,                                   -- SHA-256 of the .wasm that began it
  value       BLOB,                                   -- NULL until it is finished; last, because it may be long
  PRIMARY KEY (seq, name)
) STRICT, WITHOUT ROWID;

-- A trigger of its own, so that the deletion of a job without steps costs nothing more.
CREATE TRIGGER "jobs__forget_steps" AFTER DELETE ON "jobs" WHEN old.has_steps BEGIN
  DELETE FROM "jobs__steps" WHERE seq = old.seq;
END;
