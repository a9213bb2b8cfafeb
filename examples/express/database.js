import Database from 'better-sqlite3'

// The queue is a table in the application's own database.
export const db = new Database('app.db', { timeout: 10_000 })
db.pragma('wal_autocheckpoint = 0')
db.pragma('synchronous = FULL')

db.exec(`
  CREATE TABLE IF NOT EXISTS report_requests (month TEXT NOT NULL, job_id TEXT NOT NULL);
  CREATE TABLE IF NOT EXISTS sales (day TEXT PRIMARY KEY, amount INTEGER NOT NULL);
  INSERT OR IGNORE INTO sales VALUES ('2026-10-30', 20), ('2026-11-02', 30), ('2026-11-17', 12);
`)
