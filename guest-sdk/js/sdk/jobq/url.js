// URL and URLSearchParams, which the build adds to a handler that uses them.

export { URL, URLSearchParams } from 'whatwg-url-minimum'
