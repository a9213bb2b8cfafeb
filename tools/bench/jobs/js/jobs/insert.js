import pg from "pg";

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL });

export async function handle({ n }) {
  await pool.query("INSERT INTO events (n) VALUES ($1)", [n]);
}
