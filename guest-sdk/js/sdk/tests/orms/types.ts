// The package's declarations accept the transactions of each ORM. This file is only checked, never run.

import type { BetterSQLite3Database } from 'drizzle-orm/better-sqlite3'
import type { NodePgDatabase } from 'drizzle-orm/node-postgres'
import type { Knex } from 'knex'
import type { Kysely } from 'kysely'

import { Client, type Enqueued, type SentSignal } from '../../types/api.js'
import type { PrismaClient as PrismaOnPostgres } from './generated/postgresql/client.js'
import type { PrismaClient as PrismaOnSqlite } from './generated/sqlite/client.js'

declare const drizzleOnPostgres: NodePgDatabase
declare const drizzleOnSqlite: BetterSQLite3Database
declare const kysely: Kysely<{ orders: { name: string } }>
declare const knex: Knex
declare const prismaOnPostgres: PrismaOnPostgres
declare const prismaOnSqlite: PrismaOnSqlite

const client = new Client()

drizzleOnSqlite.transaction((connection) => {
  client.enqueue('work', {}, { connection }) satisfies Enqueued
  client.enqueueMany([], { connection }) satisfies Enqueued[]
  client.sendSignal('id', 'go', null, { connection }) satisfies SentSignal
})

await drizzleOnPostgres.transaction(async (connection) => {
  client.enqueue('work', {}, { connection }) satisfies Promise<Enqueued>
  client.enqueueMany([], { connection }) satisfies Promise<Enqueued[]>
  client.sendSignal('id', 'go', null, { connection }) satisfies Promise<SentSignal>
})

await kysely.transaction().execute(async (connection) => {
  client.enqueue('work', {}, { connection }) satisfies Promise<Enqueued>
  client.enqueueMany([], { connection }) satisfies Promise<Enqueued[]>
  client.sendSignal('id', 'go', null, { connection }) satisfies Promise<SentSignal>
})

await knex.transaction(async (connection) => {
  client.enqueue('work', {}, { connection }) satisfies Promise<Enqueued>
  client.enqueueMany([], { connection }) satisfies Promise<Enqueued[]>
  client.sendSignal('id', 'go', null, { connection }) satisfies Promise<SentSignal>
})

await prismaOnPostgres.$transaction(async (connection) => {
  client.enqueue('work', {}, { connection }) satisfies Promise<Enqueued>
  client.enqueueMany([], { connection }) satisfies Promise<Enqueued[]>
  client.sendSignal('id', 'go', null, { connection }) satisfies Promise<SentSignal>
})

await prismaOnSqlite.$transaction(async (connection) => {
  client.enqueue('work', {}, { connection }) satisfies Promise<Enqueued>
  client.enqueueMany([], { connection }) satisfies Promise<Enqueued[]>
  client.sendSignal('id', 'go', null, { connection }) satisfies Promise<SentSignal>
})

// Transactions that the application commits itself.
client.enqueue('work', {}, { connection: await kysely.startTransaction().execute() }) satisfies Promise<Enqueued>
client.enqueue('work', {}, { connection: await knex.transaction() }) satisfies Promise<Enqueued>

// @ts-expect-error It isn't a transaction.
client.enqueue('work', {}, { connection: drizzleOnPostgres })
// @ts-expect-error It isn't a transaction.
client.enqueue('work', {}, { connection: drizzleOnSqlite })
// @ts-expect-error It isn't a transaction.
client.enqueue('work', {}, { connection: kysely })
// @ts-expect-error It isn't a transaction.
client.enqueue('work', {}, { connection: knex })
// @ts-expect-error It isn't a transaction.
client.enqueue('work', {}, { connection: prismaOnPostgres })
