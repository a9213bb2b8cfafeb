-- Plugins that were pushed, for the daemons that fetch theirs from here.
CREATE TABLE "jobs__plugin_files" (
  name      TEXT PRIMARY KEY,                         -- of the file, without .wasm
  digest    BLOB NOT NULL,                            -- SHA-256 of the content
  pushed_at INTEGER NOT NULL,
  pushed_by TEXT NOT NULL,
  content   BLOB NOT NULL
) STRICT;
