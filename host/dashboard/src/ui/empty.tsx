/** An empty state: why the list is empty, and what to do next. */

import type { ComponentChildren } from 'preact';

import { Command } from './copy';

export function Empty({ title, command, children }: { title: string; command?: string; children?: ComponentChildren }) {
  return (
    <div class="empty">
      <p class="lead">{title}</p>
      {children && <div>{children}</div>}
      {command && <Command text={command} />}
    </div>
  );
}
