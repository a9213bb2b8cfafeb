// Downloads a page.

import got from 'got'

export const handle = ({ servers }) => got(`${servers.httpbin}/robots.txt`).text()
