-- Upgrades a queue from jobq 0.3.0 to the schema in schema.sql. Tables are altered in place, because rebuilding one
-- would drop the application's triggers and indexes.

-- Daemons of 0.3.0 may misread the new schema, so refuse to upgrade while one is running. A daemon counts as running
-- while its session holds its lock. It also counts for 90 seconds after its last report, because it has no such lock
-- behind a pooler or while it reconnects. A daemon that stops normally deletes its row.
DO $$
DECLARE
  running text := (
    SELECT string_agg(worker, ', ' ORDER BY worker) FROM "jobs__daemons"
    WHERE seen_at > clock_timestamp() - interval '90 seconds'
       OR session_key IN (SELECT objid::bigint FROM pg_locks WHERE locktype = 'advisory' AND classid = 1785684598
                          AND database = (SELECT oid FROM pg_database WHERE datname = current_database())));
BEGIN
  IF running IS NOT NULL THEN
    RAISE object_in_use USING MESSAGE = 'the queue cannot be upgraded while an older daemon is running: ' || running,
      HINT = 'stop it first; a daemon that was killed counts as running for 90 seconds';
  END IF;
END $$;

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

-- A daemon whose role doesn't own the queue needs the same privileges on the new table as on the steps.
DO $$
DECLARE
  granted record;
BEGIN
  FOR granted IN
    SELECT privilege_type, CASE WHEN grantee = 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS role
    FROM pg_class, aclexplode(relacl) WHERE oid = '"jobs__steps"'::regclass
  LOOP
    EXECUTE format('GRANT %s ON "jobs__stuck" TO %s', granted.privilege_type, granted.role);
  END LOOP;
END $$;

ALTER TABLE "jobs__attempts" ADD COLUMN computed_ms bigint;
