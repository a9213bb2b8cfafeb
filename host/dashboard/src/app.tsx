/** The page layout and the routes. */

import type { ComponentType } from 'preact';
import { useEffect } from 'preact/hooks';

import { isUnauthorized } from './api/client';
import { KeyboardHelp } from './keyboard';
import { followEvents, isReachable } from './live';
import { follow } from './resource';
import { place } from './router';
import { Dead } from './screens/dead';
import { Job } from './screens/job';
import { Jobs } from './screens/jobs';
import { Overview } from './screens/overview';
import { Releases } from './screens/releases';
import { Schedules } from './screens/schedules';
import { SignIn } from './screens/sign_in';
import { Types } from './screens/types';
import { Workers } from './screens/workers';
import { session, unsuitable } from './session';
import { Sidebar } from './sidebar';
import { status } from './status';
import { Command } from './ui/copy';
import { DialogHost } from './ui/dialog';
import { Empty } from './ui/empty';
import { Loaded } from './ui/loaded';
import { Toast } from './ui/toast';

const SCREENS = new Map<string, [string, ComponentType]>([
  ['/', ['Overview', Overview]],
  ['/jobs', ['Jobs', Jobs]],
  ['/dead', ['Dead jobs', Dead]],
  ['/types', ['Types', Types]],
  ['/schedules', ['Schedules', Schedules]],
  ['/releases', ['Releases', Releases]],
  ['/daemons', ['Workers', Workers]],
]);

export function App() {
  const problem = session.data.value ? unsuitable(session.data.value) : null;
  if (isUnauthorized.value || problem) return <SignIn problem={problem} />;
  return (
    <>
      <a class="skip" href="#main" onClick={skip}>
        Skip to content
      </a>
      <Sidebar />
      <main id="main" tabIndex={-1}>
        {!isReachable.value && (
          <div class="lost" role="alert">
            <b>The daemon isn't responding.</b> This page may be out of date. <Command text="jobq run" />
          </div>
        )}
        <Loaded from={session}>{() => <Screen />}</Loaded>
      </main>
      <DialogHost />
      <KeyboardHelp />
      <Toast />
    </>
  );
}

function skip(event: MouseEvent): void {
  event.preventDefault();
  document.getElementById('main')?.focus();
}

function Screen() {
  useEffect(followEvents, []);
  useEffect(() => follow(status, 'v1/status', 1_000), []);
  const { path } = place.value;
  const id = jobIdOf(path);
  const [title, Content] = SCREENS.get(path) ?? [id ? 'Job' : 'Not found', NotFound];
  useEffect(() => {
    document.title = `${title} – jobq`;
  }, [title]);
  return id ? <Job key={id} id={id} /> : <Content />;
}

function jobIdOf(path: string): string | null {
  try {
    return path.startsWith('/jobs/') ? decodeURIComponent(path.slice('/jobs/'.length)) : null;
  } catch {
    return null;
  }
}

function NotFound() {
  return (
    <Empty title="Page not found">
      <a href="#/">Go to the overview</a>
    </Empty>
  );
}
