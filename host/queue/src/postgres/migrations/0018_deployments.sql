-- Replaces pushed plugins with deployments, and keeps each type's usage.

-- The latest ten versions of each deployed job type.
CREATE TABLE "jobs__deployments" (
  type           text COLLATE "C" NOT NULL,
  number         bigint NOT NULL,                     -- counts the type's versions, from 1
  digest         bytea NOT NULL,                      -- of the code, settings and secrets; see the versions table
  deployed_at    timestamptz(3) NOT NULL,
  deployed_by    text NOT NULL,
  extension      text NOT NULL,                       -- js, ts, py, pyz or wasm
  code_digest    bytea NOT NULL,                      -- SHA-256 of the code
  settings       text,                                -- a JSON object. NULL: it was pushed, and jobq.toml has them
  secret_names   text NOT NULL,                       -- separated by spaces
  sealed_secrets bytea NOT NULL,                      -- encrypted with a key that only the daemons have
  code           bytea NOT NULL,
  PRIMARY KEY (type, number)
);

-- A pushed script follows a line with a NUL, `jobq script .` and its extension.
INSERT INTO "jobs__deployments"
SELECT name, 1, digest, pushed_at, pushed_by,
       CASE WHEN header = 0 THEN 'wasm' ELSE convert_from(substr(content, 15, header - 15), 'UTF8') END,
       digest, NULL, '', '', substr(content, header + 1)
FROM (SELECT *, CASE WHEN substr(content, 2, 13) = 'jobq script .'
                     THEN position(decode('0a', 'hex') IN content) ELSE 0 END AS header
      FROM "jobs__plugin_files") AS pushed;

DROP TABLE "jobs__plugin_files";

-- What the attempts of each type have consumed, for 400 days. The last 16 minutes may still be in the activity table.
CREATE TABLE "jobs__usage" (
  day        timestamptz(3) NOT NULL,                 -- its start, in UTC
  type       text COLLATE "C" NOT NULL,
  attempts   bigint NOT NULL,
  run_micros bigint NOT NULL,
  fuel       bigint NOT NULL,
  PRIMARY KEY (day, type)
);
