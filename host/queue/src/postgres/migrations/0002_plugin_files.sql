-- Plugins that were pushed, for the daemons that fetch theirs from here.
CREATE TABLE "jobs__plugin_files" (
  name      text COLLATE "C" PRIMARY KEY,             -- of the file, without .wasm
  digest    bytea NOT NULL,                           -- SHA-256 of the content
  pushed_at timestamptz(3) NOT NULL,
  pushed_by text NOT NULL,
  content   bytea NOT NULL
);
