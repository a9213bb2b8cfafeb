-- Upgrades a queue from jobq 0.3.0 to 0.4.0.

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

ALTER TABLE "jobs__lifetimes" ADD COLUMN is_deployed INTEGER NOT NULL DEFAULT 0;
UPDATE "jobs__lifetimes" SET is_deployed = 1 WHERE type LIKE '%*';

CREATE TABLE "jobs__code" (
  owner  TEXT NOT NULL,
  digest BLOB NOT NULL,
  code   BLOB NOT NULL,
  PRIMARY KEY (owner, digest)
) STRICT;

CREATE TABLE "jobs__releases" (
  owner       TEXT NOT NULL,
  number      INTEGER NOT NULL,
  pattern     TEXT NOT NULL,
  released_at INTEGER NOT NULL,
  released_by TEXT NOT NULL,
  undoes      INTEGER,
  undone_by   INTEGER,
  contents    TEXT NOT NULL,
  PRIMARY KEY (owner, number)
) STRICT;

CREATE INDEX "jobs__release_patterns" ON "jobs__releases" (owner, pattern, number);

-- `jobs__deployments` loses its column `code`. `DROP COLUMN` and `RENAME` would fail if one of the application's views
-- needs an extension, so the rows are copied out and back.
CREATE TABLE "jobs__old_deployments" AS
SELECT type, number, digest, deployed_at, deployed_by, extension, code_digest, settings, secret_names, sealed_secrets,
  coalesce((SELECT name FROM "jobs__tenants" WHERE name || '.' = substr(type, 1, instr(type, '.'))), '') AS owner,
  length(code) AS code_bytes
FROM "jobs__deployments";

INSERT OR IGNORE INTO "jobs__code" (owner, digest, code)
SELECT owner, old.code_digest, code FROM "jobs__old_deployments" AS old JOIN "jobs__deployments" USING (type, number);

DROP TABLE "jobs__deployments";

CREATE TABLE "jobs__deployments" (
  type           TEXT NOT NULL,
  number         INTEGER NOT NULL,                    -- counts the type's versions, from 1
  digest         BLOB NOT NULL,                       -- of the code, settings and secrets, as they were deployed
  deployed_at    INTEGER NOT NULL,
  deployed_by    TEXT NOT NULL,
  extension      TEXT NOT NULL,                       -- js, ts, py, pyz, wasm, or '' for an external type
  code_digest    BLOB NOT NULL,                       -- SHA-256 of the code
  settings       TEXT NOT NULL,                       -- a JSON object
  secret_names   TEXT NOT NULL,                       -- separated by spaces
  sealed_secrets BLOB NOT NULL,                       -- encrypted with a key that only the daemons have
  owner          TEXT NOT NULL DEFAULT '',            -- a tenant, or '' for the operator
  code_bytes     INTEGER NOT NULL DEFAULT 0,
  PRIMARY KEY (type, number)
) STRICT;

INSERT INTO "jobs__deployments" SELECT * FROM "jobs__old_deployments";
DROP TABLE "jobs__old_deployments";

CREATE INDEX "jobs__code_users" ON "jobs__deployments" (owner, code_digest);
