-- Groups whose jobs don't start for a while, because the handler of one of them was told to try again later.

CREATE TABLE "jobs__holds" (
  type       TEXT NOT NULL,
  group_key  TEXT NOT NULL,
  held_until INTEGER NOT NULL,
  PRIMARY KEY (type, group_key)
) STRICT, WITHOUT ROWID;
-- claim: whether there is any; hold: which are over
CREATE INDEX "jobs__hold_end" ON "jobs__holds" (held_until);
