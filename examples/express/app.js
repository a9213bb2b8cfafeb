import express from 'express'
import { Client, NotFound } from 'jobq-sdk'

import { db } from './database.js'

const client = new Client()
const app = express().use(express.json())

// The request and its job are committed together. Requests for a report that is under way share its job.
const requestReport = db.transaction((month) => {
  const { id } = client.enqueue('report', { month }, { connection: db, key: `report-${month}`, timeout: '5m' })
  db.prepare('INSERT INTO report_requests (month, job_id) VALUES (?, ?)').run(month, id)
  return id
})

app.post('/reports', (request, response) => {
  const id = requestReport.immediate(request.body.month)
  response.status(202).location(`/reports/${id}`).json({ id })
})

app.get('/reports/:id', async (request, response) => {
  const { status, progress, result, error } = await client.get(request.params.id)
  response.json({ status, progress, result, error })
})

app.use((error, request, response, next) => {
  if (error instanceof NotFound) response.status(404).json({ error: error.detail })
  else next(error)
})

app.listen(process.env.PORT ?? 3000)
