/** The navigation, the connection status, and the user's settings. */

import type { ComponentChildren } from 'preact';

import { switchToken } from './api/client';
import { capitalize, shortCount } from './format';
import { openHelp } from './keyboard';
import { isReachable, isStreaming } from './live';
import { place } from './router';
import { can, session } from './session';
import { status } from './status';
import { THEMES, type Theme, theme } from './theme';

export function Sidebar() {
  const data = status.data.value;
  return (
    <header class="side">
      <a class="brand" href="#/">
        jobq
      </a>
      <nav aria-label="Screens">
        <Item path="/">Overview</Item>
        <Item path="/jobs" number={data?.running} what="running">
          Jobs
        </Item>
        <Item path="/dead" number={data?.dead} what="dead">
          Dead
        </Item>
        <Item path="/types">Types</Item>
        <Item path="/schedules">Schedules</Item>
        <Item path="/releases">Releases</Item>
        <Item path="/daemons">Workers</Item>
      </nav>
      <div class="foot">
        <Account />
        <Connection />
        <select aria-label="Theme" value={theme.value} onChange={(event) => { theme.value = event.currentTarget.value as Theme; }}>
          {THEMES.map((name) => (
            <option key={name} value={name}>
              {capitalize(name)}
            </option>
          ))}
        </select>
        <button type="button" class="plain wide" aria-label="Keyboard shortcuts" title="Keyboard shortcuts" onClick={openHelp}>
          <kbd>?</kbd>
        </button>
        {data && <small class="wide">jobq {data.version}</small>}
      </div>
    </header>
  );
}

interface ItemProps {
  path: string;
  number?: number | undefined;
  what?: string;
  children: ComponentChildren;
}

function Item({ path, number = 0, what, children }: ItemProps) {
  const isHere = place.value.path === path || place.value.path.startsWith(`${path}/`);
  return (
    <a href={`#${path}`} aria-current={isHere ? 'page' : undefined}>
      {children}
      {number > 0 && (
        <small class={what === 'dead' ? 'bad' : ''} title={`${number} ${what}`}>
          {shortCount(number)}
          <span class="offscreen"> {what}</span>
        </small>
      )}
    </a>
  );
}

function Account() {
  const name = session.data.value?.token;
  if (!name) return null;
  return (
    <p class="account">
      <span class="cut wide">
        {name}
        {!can('operate') && !can('enqueue') && !can('signal') && !can('deploy') && ' (read-only)'}
      </span>
      <button type="button" class="link" onClick={() => switchToken(null)}>
        Sign out
      </button>
    </p>
  );
}

function Connection() {
  const state = !isReachable.value ? 'offline' : isStreaming.value ? 'live' : 'polling';
  const why = 'The event stream is disconnected or in use by another tab. This tab refreshes every 5 seconds.';
  return (
    <span class={`connection ${state}`} role="status" title={state === 'polling' ? why : undefined}>
      {capitalize(state)}
    </span>
  );
}
