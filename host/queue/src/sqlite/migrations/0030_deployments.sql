-- Replaces pushed plugins with deployments, and keeps each type's usage.

-- The latest ten versions of each deployed job type.
CREATE TABLE "jobs__deployments" (
  type           TEXT NOT NULL,
  number         INTEGER NOT NULL,                    -- counts the type's versions, from 1
  digest         BLOB NOT NULL,                       -- of the code, settings and secrets; see the versions table
  deployed_at    INTEGER NOT NULL,
  deployed_by    TEXT NOT NULL,
  extension      TEXT NOT NULL,                       -- js, ts, py, pyz or wasm
  code_digest    BLOB NOT NULL,                       -- SHA-256 of the code
  settings       TEXT,                                -- a JSON object. NULL: it was pushed, and jobq.toml has them
  secret_names   TEXT NOT NULL,                       -- separated by spaces
  sealed_secrets BLOB NOT NULL,                       -- encrypted with a key that only the daemons have
  code           BLOB NOT NULL,                       -- last, so that the other columns can be read without it
  PRIMARY KEY (type, number)
) STRICT;

-- A pushed script follows a line with a NUL, `jobq script .` and its extension.
INSERT INTO "jobs__deployments"
SELECT name, 1, digest, pushed_at, pushed_by,
       CASE WHEN header = 0 THEN 'wasm' ELSE CAST(substr(content, 15, header - 15) AS TEXT) END,
       digest, NULL, '', x'', substr(content, header + 1)
FROM (SELECT *, CASE WHEN substr(content, 2, 13) = CAST('jobq script .' AS BLOB)
                     THEN instr(content, x'0a') ELSE 0 END AS header
      FROM "jobs__plugin_files");

DROP TABLE "jobs__plugin_files";

-- What the attempts of each type have consumed, for 400 days. The last 16 minutes may still be in the activity table.
CREATE TABLE "jobs__usage" (
  day        INTEGER NOT NULL,                        -- its start, in UTC
  type       TEXT NOT NULL,
  attempts   INTEGER NOT NULL,
  run_micros INTEGER NOT NULL,
  fuel       INTEGER NOT NULL,
  PRIMARY KEY (day, type)
) STRICT, WITHOUT ROWID;
