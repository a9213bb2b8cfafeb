import { execFileSync } from 'node:child_process';

import { expect, test } from '@playwright/test';

import type { JobDetails } from '../../src/api/schema';
import { commandLine, curl, quote } from '../../src/commands';

const job = {
  type: 'send_email',
  payload: '{"text":"it\'s `$HOME`","id":12345678901234567890}',
  priority: 5,
  max_attempts: 8,
  timeout_ms: 1_500,
  unique_key: 'welcome 42',
  group_key: null,
  tags: { customer: '42', 'jobq.schedule': 'nightly' },
} as unknown as JobDetails;

test('a command line enqueues the same job', () => {
  expect(commandLine(job)).toBe(
    "jobq enqueue send_email '{\"text\":\"it'\\''s `$HOME`\",\"id\":12345678901234567890}'" +
      " --priority 5 --max-attempts 8 --timeout 1500ms --key 'welcome 42' --tag customer=42",
  );
});

test('a shell passes a quoted argument on as it was', () => {
  const text = `it's "$HOME" \`id\` \\n\n&& !`;
  expect(execFileSync('sh', ['-c', `printf %s ${quote(text)}`]).toString()).toBe(text);
});

test('the body for curl has the payload byte for byte', () => {
  const command = curl(job, 'http://127.0.0.1:7440/v1/jobs', true);
  expect(command).toContain('12345678901234567890');
  expect(command).toContain('Authorization: Bearer $JOBQ_TOKEN');
});

test('a payload that is too long for an argument goes through standard input', () => {
  const long = { ...job, payload: JSON.stringify('x'.repeat(200_000)) };
  expect(commandLine(long)).toMatch(/^jobq enqueue send_email - .* <<'END'\n"xxx/);
});
