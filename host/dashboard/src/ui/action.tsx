/** The button for anything that changes the queue. */

import { useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';

import { ApiError } from '../api/client';
import { bump } from '../live';
import { type Role, can } from '../session';
import { ignoreDoubleClick } from './dialog';
import { sentences } from './problem';
import { toast } from './toast';

interface Props {
  /** The role that the change needs. Without it, there is no button. */
  needs: Role;
  /** Makes the change and returns a message for the toast, or opens a dialog. */
  run: () => Promise<string | void> | void;
  primary?: boolean;
  children: ComponentChildren;
}

export function Action({ needs, run, primary, children }: Props) {
  const busy = useSignal(false);
  const click = async (event: MouseEvent) => {
    if (ignoreDoubleClick(event) || busy.value) return;
    busy.value = true;
    try {
      const done = await run();
      if (done) toast(done);
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      toast(sentences(error), 'bad');
    } finally {
      busy.value = false;
      bump();
    }
  };
  if (!can(needs)) return null;
  // `disabled` would drop the focus, which a dialog returns to this button.
  return (
    <button type="button" class={primary ? 'primary' : undefined} aria-busy={busy.value} onClick={click}>
      {children}
    </button>
  );
}
