// Queries a table. The server describes the request instead of returning rows.

import { createClient } from '@supabase/supabase-js'
import ws from 'ws'

export async function handle({ servers }) {
  const supabase = createClient(`${servers.httpbin}/anything`, 'key', { realtime: { transport: ws } })
  const { data } = await supabase.from('orders').select('id').eq('name', 'Zoë').throwOnError()
  return [data.url, data.headers.Apikey]
}
