// The web application. It has no database, because jobq stores the customers, scripts, secrets, schedules and runs.

import express from 'express'
import { ApiError } from 'jobq-sdk'

import { Operator } from './operator.js'
import { billPage, customerPage, indexPage, runPage } from './pages.js'

const operator = new Operator('operator-token-of-the-example')
await operator.recoverTokens()

const app = express().use(express.urlencoded())

// A real application takes the customer from the login session, not from the URL.
app.param('customer', (request, response, next, name) => {
  request.customer = operator.find(name)
  if (request.customer) next()
  else response.sendStatus(404)
})

app.get('/', async (request, response) => {
  respond(response, indexPage, await operator.list())
})

app.post('/customers', async (request, response) => {
  const { name, plan } = request.body ?? {}
  if (typeof name !== 'string' || name === '') {
    response.status(400).type('text').send('a name is required')
  } else if (operator.find(name)) {
    response.status(409).type('text').send('this name is taken')
  } else {
    await operator.signUp(name, plan)
    response.redirect(303, `/customers/${name}`)
  }
})

app.get('/customers/:customer', async (request, response) => {
  respond(response, customerPage, await request.customer.overview())
})

app.post('/customers/:customer', async ({ customer, body }, response) => {
  const { name = '', source = '', secret = '', schedule = '', timeout = '' } = body ?? {}
  try {
    await customer.save({ name, source, secret, schedule, timeout })
    response.redirect(303, `/customers/${customer.name}`)
  } catch (error) {
    // The client throws a `TypeError` for a value that it can't send, such as an invalid interval.
    if (!(error instanceof ApiError || error instanceof TypeError)) throw error
    const refused = { name, source, schedule, timeout, error: error.detail ?? error.message }
    respond(response.status(error.status ?? 400), customerPage, { ...(await customer.overview()), refused })
  }
})

app.get('/customers/:customer/runs/:id', async (request, response) => {
  respond(response, runPage, await request.customer.run(request.params.id))
})

// A real application lets only its staff use the routes under /admin.
app.post('/admin/:name/suspend', async (request, response) => {
  await operator.setSuspended(request.params.name, true)
  response.redirect(303, '/')
})

app.post('/admin/:name/resume', async (request, response) => {
  await operator.setSuspended(request.params.name, false)
  response.redirect(303, '/')
})

app.post('/admin/:name/erase', async (request, response) => {
  await operator.erase(request.params.name)
  response.redirect(303, '/')
})

app.get('/admin/:name/bill', async (request, response) => {
  respond(response, billPage, await operator.bill(request.params.name))
})

app.use((error, request, response, next) => {
  if (error instanceof ApiError) response.status(error.status).type('text').send(error.detail)
  else next(error)
})

/** Sends JSON to programs, and a page to browsers. */
function respond(response, page, data) {
  response.format({
    json: () => response.json(data),
    html: () => response.send(page(data)),
  })
}

const server = app.listen(process.env.PORT ?? 3000, '127.0.0.1', (error) => {
  if (error) throw error
  console.log(`listening on http://127.0.0.1:${server.address().port}`)
})
