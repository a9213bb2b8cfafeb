-- Jobs that wait for other jobs.

-- A foreign program adds a dependency by inserting `seq` and `parent`, in the transaction that inserts the job.
CREATE TABLE "jobs__after" (
  seq     INTEGER NOT NULL,                           -- the job that waits
  parent  INTEGER NOT NULL,                           -- `seq` of the job that it waits for
  any_end INTEGER NOT NULL DEFAULT 0 CHECK (any_end IN (0, 1)), -- 1: also if the parent is dead or cancelled
  state   INTEGER NOT NULL DEFAULT 0 CHECK (state IN (0, 1, 2)), -- jobq's own: 0 waiting, 1 met, 2 broken
  due_at  INTEGER,                                    -- jobq's own: when the job may run, were it not for its parents
  PRIMARY KEY (seq, parent)
) STRICT, WITHOUT ROWID;

-- the children of a parent, by the state of their dependency
CREATE INDEX "jobs__children" ON "jobs__after" (parent, state, seq);

-- Parents whose state has changed since their children were last updated. Each claim updates some of them.
CREATE TABLE "jobs__changed_parents" (parent INTEGER PRIMARY KEY) STRICT;

-- While a job waits, its `scheduled_at` is the last instant there is.
CREATE TRIGGER "jobs__wait" AFTER INSERT ON "jobs__after" BEGIN
  UPDATE "jobs__after" SET due_at = (SELECT scheduled_at FROM "jobs" WHERE seq = new.seq)
  WHERE seq = new.seq AND parent = new.parent;
  UPDATE "jobs" SET scheduled_at = 99999999999999, deferred = 1
  WHERE seq = new.seq AND status IN ('pending', 'failed');
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (new.parent);
END;

CREATE TRIGGER "jobs__forget_dependencies" AFTER DELETE ON "jobs"
WHEN EXISTS (SELECT 1 FROM "jobs__after" WHERE seq = old.seq)
  OR EXISTS (SELECT 1 FROM "jobs__after" WHERE parent = old.seq)
BEGIN
  DELETE FROM "jobs__after" WHERE seq = old.seq;
  INSERT OR IGNORE INTO "jobs__changed_parents" (parent) VALUES (old.seq);
END;
