import { defineConfig } from '@playwright/test';

// The tests of `e2e` share one daemon, so they run one after another.
export default defineConfig({
  testDir: 'test',
  workers: 1,
  timeout: 60_000,
  expect: { timeout: 20_000 },
  reporter: 'list',
  projects: [
    { name: 'unit', testDir: 'test/unit' },
    {
      name: 'e2e',
      testDir: 'test/e2e',
      use: {
        launchOptions: {
          executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium',
          // Unlike localhost, this name isn't a secure context.
          args: ['--no-sandbox', '--no-proxy-server', '--host-resolver-rules=MAP jobs.example.com 127.0.0.1'],
        },
        reducedMotion: 'reduce',
        viewport: { width: 1440, height: 900 },
      },
    },
  ],
});
