// Zips a directory, and has the server unpack the archive.

import fs from 'node:fs'
import { pipeline } from 'node:stream/promises'
import { ZipArchive } from 'archiver'

export async function handle({ dir, servers }) {
  fs.mkdirSync(`${dir}/export/2026`, { recursive: true })
  fs.writeFileSync(`${dir}/export/2026/orders.csv`, 'Zoë,9.50\n'.repeat(20_000))

  const archive = new ZipArchive()
  const written = pipeline(archive, fs.createWriteStream(`${dir}/export.zip`))
  archive.append('Your data', { name: 'über.txt' })
  archive.directory(`${dir}/export`, 'data')
  await Promise.all([archive.finalize(), written])

  return (await fetch(`${servers.apis}/unzip`, { method: 'POST', body: fs.readFileSync(`${dir}/export.zip`) })).json()
}
