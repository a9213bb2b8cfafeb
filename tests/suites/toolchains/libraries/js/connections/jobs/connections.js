// Clients that open TCP connections and upgrade them to TLS.

import { once } from 'node:events'
import tls from 'node:tls'
import nodemailer from 'nodemailer'
import pg from 'pg'
import postgres from 'postgres'

const LOGIN = { user: 'shop', password: 'correct horse battery' }
const ENCRYPTION = 'SELECT ssl, version FROM pg_stat_ssl WHERE pid = pg_backend_pid()'

function peer(url) {
  const { hostname, port } = new URL(url)
  return { host: hostname, port: Number(port) }
}

function database(servers, ssl = { ca: servers.postgres_authority }) {
  return { ...peer(servers.postgres), ...LOGIN, database: 'postgres', ssl }
}

function mailer(servers, pass = LOGIN.password) {
  return nodemailer.createTransport({ ...peer(servers.smtp), requireTLS: true, auth: { user: LOGIN.user, pass } })
}

/** Returns a query function whose pool has its defaults, and is never closed. */
function pgPool(servers) {
  const pool = new pg.Pool(database(servers))
  pool.on('remove', stalled)
  return async (n) => (await pool.query('SELECT $1::int AS n', [n])).rows[0].n
}

/** Like `pgPool`. This library keeps its idle connections for at least half an hour. */
function postgresPool(servers) {
  const sql = postgres(database(servers))
  setTimeout(stalled, 300_000).unref()
  return async (n) => (await sql`SELECT ${n}::int AS n`)[0].n
}

function stalled() {
  throw new Error('the attempt has waited for an idle connection')
}

async function sleepAfterQueries(select, ctx) {
  await Promise.all([1, 2].map((n) => ctx.step(`select:${n}`, () => select(n))))
  await select(3)
  await ctx.sleep('nap', '1d')
}

async function queryAfterRace(select, ctx) {
  await ctx.step('connect', () => select(1))
  await Promise.race([ctx.sleep('now', 0), ctx.waitForSignal('reject')])
  await select(2)
}

const checks = {
  pg_idle: (servers) => pgPool(servers)(1),
  pg_idle_before_sleep: (servers, ctx) => sleepAfterQueries(pgPool(servers), ctx),
  pg_after_race: (servers, ctx) => queryAfterRace(pgPool(servers), ctx),
  postgres_idle: (servers) => postgresPool(servers)(1),
  postgres_idle_before_sleep: (servers, ctx) => sleepAfterQueries(postgresPool(servers), ctx),
  postgres_after_race: (servers, ctx) => queryAfterRace(postgresPool(servers), ctx),

  async pg(servers) {
    const client = new pg.Client(database(servers))
    await client.connect()
    await client.query('CREATE TEMP TABLE orders (id serial, name text, lines jsonb, receipt bytea, at timestamptz)')
    const order = ['Zoë 李', { total: 9.5 }, Buffer.of(0, 255), new Date('2026-03-04T20:00:00.123Z')]
    const inserted = await client.query('INSERT INTO orders VALUES (DEFAULT, $1, $2, $3, $4) RETURNING *', order)
    const many = await client.query('SELECT n, md5(n::text) FROM generate_series(1, 20000) AS n')
    const echoed = await client.query('SELECT length($1::text) AS length', ['x'.repeat(1_000_000)])
    const failure = await client.query('SELECT 1 / 0').catch(({ code, message }) => [code, message])
    const encryption = await client.query(ENCRYPTION)
    await client.end()
    return [JSON.stringify(inserted.rows), many.rowCount, many.rows.at(-1), echoed.rows, failure, encryption.rows]
  },

  async pg_pool(servers) {
    const pool = new pg.Pool({ ...database(servers), max: 4 })
    const double = async (_, n) => (await pool.query('SELECT $1::int * 2 AS n', [n])).rows[0].n
    const doubled = await Promise.all(Array.from({ length: 20 }, double))
    const connections = pool.totalCount
    await pool.end()
    return [doubled, connections]
  },

  pg_untrusted: (servers) =>
    new pg.Client(database(servers, true)).connect().catch(({ message }) => /certificate/.test(message) && 'refused'),

  pg_denied: (servers) => new pg.Client(database(servers)).connect(),

  async postgres(servers) {
    const sql = postgres(database(servers))
    const rows = await sql.begin(async (sql) => {
      await sql`CREATE TEMP TABLE people (name text, tags text[], born date)`
      await sql`INSERT INTO people ${sql([{ name: "O'Brien", tags: ['a', 'b c'], born: '1990-05-06' }])}`
      return sql`SELECT * FROM people`
    })
    let sum = 0
    for await (const batch of sql`SELECT generate_series(1, 1000) AS n`.cursor(300)) sum += batch.length
    const encryption = await sql.unsafe(ENCRYPTION)
    await sql.end()
    return [rows, sum, encryption]
  },

  async nodemailer(servers) {
    const { accepted, rejected, response } = await mailer(servers).sendMail({
      from: '"Zoë" <shop@example.com>',
      to: ['ana@example.com', 'nobody@example.com'],
      subject: 'Your invoice: 9,50 €',
      text: 'Grüße\n.\nThe line above has only a dot.',
      attachments: [{ filename: 'invoice.bin', content: Buffer.alloc(300_000, 'é') }],
    })
    return { accepted, rejected, response }
  },

  async nodemailer_refusals(servers) {
    const refusal = ({ code, responseCode }) => [code, responseCode]
    const message = { from: 'shop@example.com', to: 'nobody@example.com', text: 'a' }
    const login = await mailer(servers, 'wrong').verify().catch(refusal)
    const recipient = await mailer(servers).sendMail(message).catch(refusal)
    return { login, recipient }
  },

  async nodemailer_other_name(servers) {
    const transport = nodemailer.createTransport({ ...peer(servers.smtp), tls: { servername: 'bank.example' } })
    return transport.verify().catch(({ message }) => message.includes('bank.example') && 'refused')
  },

  async tls_from_the_start(servers) {
    const socket = tls.connect(peer(servers.echo)).setEncoding('utf8')
    await once(socket, 'secureConnect')
    const { authorized, encrypted } = socket
    socket.write('héllo\n')
    let text = ''
    for await (const chunk of socket) {
      text += chunk
      if (text.endsWith('héllo\n')) break
    }
    return { authorized, encrypted, text }
  },
}

export const handle = ({ check, servers }, ctx) => checks[check](servers, ctx)
