import { defineConfig } from 'vite';

// `npm run dev` serves the sources and passes the API on to a running daemon.
const daemon = process.env.JOBQ_URL ?? 'http://127.0.0.1:7440';
const api = { target: daemon, changeOrigin: true };

export default defineConfig({
  // Relative URLs let a proxy serve the page at any sub-path.
  base: './',
  build: {
    target: 'es2022',
    // Data URIs would need an exception in the Content-Security-Policy.
    assetsInlineLimit: 0,
    modulePreload: false,
    reportCompressedSize: false,
  },
  server: { proxy: { '/v1': api, '/openapi.json': api } },
});
