-- Upgrades a queue from jobq 0.3.0 to 0.4.0.

ALTER TABLE "jobs__changed_parents" ADD COLUMN owner text COLLATE "C" NOT NULL DEFAULT '';

CREATE INDEX "{jobs}__changed_owners" ON "jobs__changed_parents" (owner, parent);

CREATE FUNCTION "jobs__note_owner"() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  new.owner := coalesce((SELECT substring(type FROM '^([^.]*)[.]') FROM "jobs" WHERE seq = new.parent), '');
  RETURN new;
END $$;
CREATE TRIGGER "{jobs}__note_owner" BEFORE INSERT ON "jobs__changed_parents" FOR EACH ROW EXECUTE FUNCTION "jobs__note_owner"();

CREATE TABLE "jobs__stuck" (
  seq   bigint PRIMARY KEY,
  type  text COLLATE "C" NOT NULL,
  lease bigint NOT NULL,
  since timestamptz(3) NOT NULL
);

CREATE INDEX "{jobs}__stuck_types" ON "jobs__stuck" (type);

ALTER TABLE "jobs__attempts" ADD COLUMN computed_ms bigint;

ALTER TABLE "jobs__lifetimes" ADD COLUMN is_deployed boolean NOT NULL DEFAULT false;
UPDATE "jobs__lifetimes" SET is_deployed = true WHERE type LIKE '%*';

ALTER TABLE "jobs__deployments" ADD COLUMN owner text COLLATE "C" NOT NULL DEFAULT '';
ALTER TABLE "jobs__deployments" ADD COLUMN code_bytes bigint NOT NULL DEFAULT 0;

CREATE INDEX "{jobs}__code_users" ON "jobs__deployments" (owner, code_digest);

CREATE TABLE "jobs__code" (
  owner  text COLLATE "C" NOT NULL,
  digest bytea NOT NULL,
  code   bytea NOT NULL,
  PRIMARY KEY (owner, digest)
);

CREATE TABLE "jobs__releases" (
  owner       text COLLATE "C" NOT NULL,
  number      bigint NOT NULL,
  pattern     text COLLATE "C" NOT NULL,
  released_at timestamptz(3) NOT NULL,
  released_by text NOT NULL,
  undoes      bigint,
  undone_by   bigint,
  contents    text NOT NULL,
  PRIMARY KEY (owner, number)
);

CREATE INDEX "{jobs}__release_patterns" ON "jobs__releases" (owner, pattern, number);

-- The code is moved before the rows are updated, because an update would copy it.
INSERT INTO "jobs__code" (owner, digest, code)
SELECT coalesce(tenant.name, ''), code_digest, code FROM "jobs__deployments" AS deployment
  LEFT JOIN "jobs__tenants" AS tenant ON tenant.name || '.' = substr(type, 1, strpos(type, '.'))
ON CONFLICT DO NOTHING;

ALTER TABLE "jobs__deployments" DROP COLUMN code;

UPDATE "jobs__deployments"
SET owner = coalesce((SELECT name FROM "jobs__tenants" WHERE name || '.' = substr(type, 1, strpos(type, '.'))), '');

UPDATE "jobs__deployments" AS deployment
SET code_bytes = (SELECT length(code) FROM "jobs__code" AS stored
                  WHERE stored.owner = deployment.owner AND stored.digest = code_digest);
