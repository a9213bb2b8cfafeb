// The HTML. Customers control their source, errors, results and logs, so every value is escaped.

export function indexPage(tenants) {
  return page(
    'Customers',
    html`${table(['Customer', 'Plan', 'Usage', 'Actions'], tenants.map(tenantRow))}
      <h2>Sign up</h2>
      <form method="post" action="/customers">
        <label>Name <input name="name" required></label>
        <label>Plan <select name="plan"><option>free</option><option>pro</option></select></label>
        <button>Sign up</button>
      </form>`,
  )
}

export function billPage({ customer, usage }) {
  return page(`Bill for ${customer}`, usageTable(usage))
}

/** `refused` is a form that wasn't saved. It replaces the empty one, so that the customer can correct it. */
export function customerPage({ customer, scripts, waiting, usage, refused }) {
  const section = (script) => html`<h2>${script.name}</h2>${form(script)}${runTable(customer, script.runs)}`
  return page(
    customer,
    html`<h2>Save a script</h2>
      ${refused && html`<pre role="alert">${refused.error}</pre>`}
      ${form(refused ?? {})}
      ${scripts.map(section)}
      <h2>Usage</h2>
      <p>Waiting jobs: ${waiting}</p>
      ${usageTable(usage)}`,
  )
}

export function runPage({ id, type, status, result, error, log }) {
  return page(
    `Run ${id}`,
    html`<p>${type}: ${status}</p>
      <pre>${error ?? JSON.stringify(result)}</pre>
      <h2>Log</h2>
      <pre>${log.join('\n')}</pre>`,
  )
}

function tenantRow({ name, plan, suspended }) {
  const link = html`<a href="/customers/${name}">${name}</a>`
  const bill = html`<a href="/admin/${name}/bill">bill</a>`
  const toggle = suspended ? 'resume' : 'suspend'
  const actions = html`<form method="post">
    <button formaction="/admin/${name}/${toggle}">${toggle}</button>
    <button formaction="/admin/${name}/erase">erase</button>
  </form>`
  return [link, plan, bill, actions]
}

function form({ name, source, hasSecret, schedule, timeout }) {
  // Browsers drop a newline right after <textarea>. Without this one, a script's first line could go missing.
  return html`<form method="post">
    <label>Name <input name="name" value="${name}" required></label>
    <label>Script <textarea name="source" rows="12" required>\n${source}</textarea></label>
    <label>Secret <input name="secret" type="password" placeholder="${hasSecret ? 'unchanged' : 'none'}"></label>
    <label>Schedule <input name="schedule" value="${schedule}" placeholder="0 3 * * * or 30s" required></label>
    <label>Timeout <input name="timeout" value="${timeout}" placeholder="the default"></label>
    <button>Save</button>
  </form>`
}

function runTable(customer, runs) {
  const link = (run) => html`<a href="/customers/${customer}/runs/${run.id}">${run.startedAt}</a>`
  const rows = runs.map((run) => [link(run), run.status, run.error])
  return table(['Run', 'Status', 'Error'], rows)
}

function usageTable(usage) {
  const rows = usage.map(({ day, type, attempts, runMs, fuel }) => [day, type, attempts, Math.round(runMs), fuel])
  return table(['Day', 'Script', 'Runs', 'Milliseconds', 'Fuel'], rows)
}

function table(headings, rows) {
  return html`<table>
    <tr>${headings.map((heading) => html`<th>${heading}</th>`)}</tr>
    ${rows.map((cells) => html`<tr>${cells.map((cell) => html`<td>${cell}</td>`)}</tr>`)}
  </table>`
}

function page(title, body) {
  return html`<!doctype html>
    <title>${title}</title>
    <style>
      body { max-width: 50rem; margin: 2rem auto; font-family: system-ui }
      label, textarea { display: block; width: 100%; margin-bottom: 0.5rem }
      th, td { padding-right: 1rem; text-align: left }
      pre { white-space: pre-wrap }
      [role="alert"] { color: firebrick }
    </style>
    <h1>${title}</h1>
    ${body}`.markup
}

/** A template tag that escapes its values, except for those that it has produced itself. */
function html(strings, ...values) {
  return new Html(String.raw({ raw: strings }, ...values.map(toMarkup)))
}

function toMarkup(value) {
  if (value instanceof Html) return value.markup
  if (Array.isArray(value)) return value.map(toMarkup).join('')
  return String(value ?? '').replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`)
}

class Html {
  constructor(markup) {
    this.markup = markup
  }
}
