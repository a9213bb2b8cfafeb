-- Upgrades a queue from jobq 0.3.0 to the schema in schema.sql. Tables are altered in place, because rebuilding one
-- would drop the application's triggers and indexes.

CREATE TABLE "jobs__stuck" (
  seq   INTEGER PRIMARY KEY,
  type  TEXT NOT NULL,
  lease INTEGER NOT NULL,
  since INTEGER NOT NULL
) STRICT;

CREATE INDEX "jobs__stuck_types" ON "jobs__stuck" (type);

ALTER TABLE "jobs__changed_parents" ADD COLUMN owner TEXT NOT NULL DEFAULT '';

CREATE INDEX "jobs__changed_owners" ON "jobs__changed_parents" (owner);

CREATE TRIGGER "jobs__note_owner" AFTER INSERT ON "jobs__changed_parents" BEGIN
  UPDATE "jobs__changed_parents" SET owner = (SELECT substr(type, 1, instr(type, '.') - 1) FROM "jobs" WHERE seq = new.parent)
  WHERE parent = new.parent AND (SELECT instr(type, '.') FROM "jobs" WHERE seq = new.parent);
END;

ALTER TABLE "jobs__attempts" ADD COLUMN computed_ms INTEGER;
