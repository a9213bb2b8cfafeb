// Popular libraries that were first tried after the runtime had been written.

import {
  CreateBucketCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3'
import axios from 'axios'
import * as cheerio from 'cheerio'
import Handlebars from 'handlebars'
import { jwtVerify, SignJWT } from 'jose'

const checks = {
  async aws_sdk({ s3: endpoint }, run) {
    const credentials = { accessKeyId: 'id', secretAccessKey: 'secret' }
    const s3 = new S3Client({ endpoint, credentials, region: 'us-east-1', forcePathStyle: true })
    const object = { Bucket: `bucket-${run}`, Key: 'ä b.txt' }
    await s3.send(new CreateBucketCommand({ Bucket: object.Bucket }))
    const { ETag } = await s3.send(new PutObjectCommand({ ...object, Body: 'héllo' }))
    const { Body } = await s3.send(new GetObjectCommand(object))
    const text = await Body.transformToString()
    const { Contents } = await s3.send(new ListObjectsV2Command({ Bucket: object.Bucket }))
    const missing = await s3.send(new GetObjectCommand({ ...object, Key: 'missing' })).catch(({ name }) => name)
    return [ETag, text, Contents.map(({ Key, Size }) => [Key, Size]), missing]
  },

  async axios({ httpbin, probe }) {
    const client = axios.create({ baseURL: httpbin, auth: { username: 'a', password: 'b' } })
    const { data } = await client.post('/post', { name: 'Zoë' }, { params: { q: 'a b' } })
    return [
      [data.json, data.args, data.headers.Authorization],
      (await client.postForm('/post', { field: 'value' })).data.form,
      // This isn't last, because a request that has only just been aborted prevents reuse.
      await axios.get(`${probe}/hang`, { timeout: 50 }).catch(axios.isAxiosError),
      await client.get('/status/404').catch(({ response }) => response.status),
    ]
  },

  cheerio() {
    const $ = cheerio.load('<ul><li class=a>One &amp; <b>two</b><li><a href="/x">Caf&eacute;</a></ul>')
    $('li.a').append('<i>!</i>')
    return [
      $('li')
        .map((_, item) => $(item).text())
        .get(),
      $('a').attr('href'),
      $.html(),
    ]
  },

  handlebars() {
    Handlebars.registerHelper('upper', (text) => text.toUpperCase())
    const template = Handlebars.compile('{{#each users}}{{@index}}: {{upper name}} {{note}}\n{{/each}}')
    return template({ users: [{ name: 'Zoë', note: '<b>' }, { name: 'Bo' }] })
  },

  async jose() {
    const secret = new TextEncoder().encode('a secret that is at least 32 bytes long')
    const token = await new SignJWT({ sub: 'zoë' }).setProtectedHeader({ alg: 'HS256' }).sign(secret)
    return [
      token,
      (await jwtVerify(token, secret)).payload,
      await jwtVerify(token, secret.subarray(1)).catch(({ code }) => code),
    ]
  },
}

export const handle = ({ check, servers, run }) => checks[check](servers, run)
