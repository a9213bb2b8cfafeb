import assert from 'node:assert/strict'
import { once } from 'node:events'
import fs from 'node:fs'
import { pathToFileURL } from 'node:url'

const read = (path) => fs.readFileSync(path, 'utf8')

async function positions(path) {
  const file = await fs.promises.open(path, 'w+')
  await file.write('abc')
  await file.write('X', 0)
  await file.read(Buffer.alloc(1), 0, 1, 1)
  await file.write('d')
  fs.writeSync(file.fd, Buffer.from('e'), 0, 1, -1)
  await file.close()
  assert.equal(fs.readFileSync(path, { encoding: 'utf8', flag: 'a+' }), 'Xbcde')
}

function readsAndWritesShareOnePosition(path) {
  const buffer = Buffer.alloc(300_000)
  const next = (fd, length = 100) => buffer.toString('utf8', 0, fs.readSync(fd, buffer, 0, length, null))
  fs.writeFileSync(path, 'abc')
  const fd = fs.openSync(path, 'r+')
  assert.deepEqual([next(fd), next(fd)], ['abc', ''])
  fs.appendFileSync(path, 'defghi')
  assert.equal(next(fd, 1), 'd')
  fs.writeSync(fd, 'E')
  assert.equal(next(fd, 1), 'f')
  fs.writeSync(fd, 'G')
  assert.equal(read(path), 'abcdEfGhi')

  const appending = fs.openSync(path, 'a+')
  assert.equal(next(appending, 1), 'a')
  fs.writeSync(appending, 'j')
  assert.equal(next(appending), '')
  fs.writeSync(appending, buffer)
  assert.equal(fs.readSync(fd, buffer, 0, buffer.length, null), buffer.length)
  assert.equal(fs.readSync(fd, buffer, 0, buffer.length, 0), buffer.length)
  fs.closeSync(appending)
  fs.closeSync(fd)
}

async function encodings(path) {
  await once(fs.createWriteStream(path, 'hex').end('61'), 'close')
  await fs.promises.appendFile(path, '62', 'hex')
  const file = await fs.promises.open(path, 'a')
  await file.appendFile('63', 'hex')
  fs.writeSync(file.fd, '64', null, 'hex')
  fs.writeFileSync(file.fd, '65', 'hex')
  await once(file.createWriteStream().end('f'), 'close')
  assert.throws(() => fs.writeFileSync(path, {}), { code: 'ERR_INVALID_ARG_TYPE' })
  assert.equal(read(path), 'abcdef')
  assert.ok(fs.existsSync(pathToFileURL(path)))
}

async function copies(from, to) {
  for (const directory of [from, to]) fs.mkdirSync(directory)
  for (const name of ['new', 'old', 'skipped']) fs.writeFileSync(`${from}/${name}`, 'copied')
  fs.writeFileSync(`${to}/old`, 'kept')
  await assert.rejects(fs.promises.cp(from, to), { code: 'ERR_FS_EISDIR' })
  await fs.promises.cp(from, to, { recursive: true, force: false, filter: (path) => !path.endsWith('skipped') })
  await assert.rejects(fs.promises.copyFile(`${to}/new`, `${to}/old`, fs.constants.COPYFILE_EXCL), { code: 'EEXIST' })
  fs.copyFileSync(`${to}/old`, `${to}/old`)
  assert.deepEqual(fs.readdirSync(to).map((name) => read(`${to}/${name}`)), ['copied', 'kept'])
}

/** A callback that runs from the event loop is outside the `try` that would catch its exception. */
async function callbacks(path) {
  let isCalled = false
  const done = new Promise((resolve) => fs.writeFile(path, '', () => resolve((isCalled = true))))
  await null
  assert.ok(!isCalled)
  await done
}

function permissions(path) {
  fs.writeFileSync(path, '', { mode: 0o600 })
  if (process.title !== 'jobq') return
  assert.throws(() => fs.chmodSync(path, 0o600), { code: 'ENOSYS' })
  assert.throws(() => fs.chownSync(path, 1, 1), { code: 'ENOSYS' })
}

async function directories(path) {
  fs.mkdirSync(path)
  assert.throws(() => fs.rmSync(path), { code: 'ERR_FS_EISDIR' })
  await assert.rejects(fs.promises.rm(path, { force: true }), { code: 'ERR_FS_EISDIR' })
  await assert.rejects(fs.promises.rm(undefined, { force: true }), { code: 'ERR_INVALID_ARG_TYPE' })
  await assert.rejects(fs.promises.readFile(path), { code: 'EISDIR' })
  await assert.rejects(fs.createReadStream(path, { start: 1 }).toArray(), { code: 'EISDIR' })
  assert.throws(() => fs.copyFileSync(path, `${path}-copy`), { code: 'EISDIR' })
  assert.equal(fs.statSync(path).mode, 0o40777 & ~process.umask())
  fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK | fs.constants.X_OK)
  assert.ok(fs.existsSync(`${path}/../empty`))
  assert.throws(() => fs.statSync(`${path}/missing/..`), { code: 'ENOENT' })
  fs.rmdirSync(path)
}

function metadata(path, other) {
  fs.writeFileSync(path, 'kept', { mode: 0o600 })
  fs.appendFileSync(path, '')
  assert.equal(fs.statSync(path).mode, 0o100600)
  fs.linkSync(path, `${path}-link`)
  assert.equal(fs.statSync(path).nlink, 2)
  assert.equal(fs.statSync(path).ino, fs.lstatSync(`${path}-link`).ino)
  assert.notEqual(fs.statSync(path).ino, fs.statSync(other).ino)
  fs.accessSync(path, fs.constants.R_OK | fs.constants.W_OK)
  assert.throws(() => fs.accessSync(path, fs.constants.X_OK), { code: 'EACCES' })
  assert.throws(() => fs.openSync(path, fs.constants.O_DIRECTORY), { code: 'ENOTDIR' })
  assert.equal(read(path), 'kept')
}

function theWorkingDirectoryExists() {
  for (const path of ['.', './', '/', process.cwd()]) {
    assert.ok(fs.lstatSync(path).isDirectory(), path)
    assert.ok(fs.statSync(path).isDirectory(), path)
    assert.ok(fs.existsSync(path), path)
    fs.accessSync(path)
  }
  assert.equal(fs.realpathSync('.'), process.cwd())
  assert.ok(!fs.existsSync('/missing/..'))
}

export async function handle() {
  theWorkingDirectoryExists()
  const directory = fs.mkdtempSync('/tmp/files-')
  await positions(`${directory}/positions`)
  readsAndWritesShareOnePosition(`${directory}/shared`)
  await encodings(`${directory}/encodings`)
  await copies(`${directory}/from`, `${directory}/to`)
  await callbacks(`${directory}/callbacks`)
  permissions(`${directory}/permissions`)
  await directories(`${directory}/empty`)
  metadata(`${directory}/metadata`, `${directory}/permissions`)
  for (const name of ['from/new', 'from/old', 'from/skipped', 'to/new', 'to/old']) fs.unlinkSync(`${directory}/${name}`)
  for (const name of ['from', 'to']) fs.rmdirSync(`${directory}/${name}`)
  for (const name of fs.readdirSync(directory)) fs.unlinkSync(`${directory}/${name}`)
  fs.rmdirSync(directory)
}
