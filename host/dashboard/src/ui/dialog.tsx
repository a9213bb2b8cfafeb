/** Confirmation dialogs, shown one at a time. */

import { signal, useSignal } from '@preact/signals';
import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';

import { ApiError } from '../api/client';
import { bump } from '../live';
import { place } from '../router';
import { Problem, sentences } from './problem';
import { toast } from './toast';

export interface Question {
  title: string;
  body?: ComponentChildren;
  /** The label of the submit button: a verb and its object. */
  action: string;
  danger?: boolean;
  /** Acts on the fields of `body`, and returns a message for the toast. An error keeps the dialog open. */
  run: (form: FormData) => Promise<string>;
}

const question = signal<Question | null>(null);

/** Does nothing if a dialog is already open, so that one delayed by a slow request can't replace it. */
export function ask(asked: Question): void {
  question.value ??= asked;
}

/**
 * Cancels the second click of a double click, and returns whether it did. That click would repeat an action, or hit a button that the
 * first one has put under the pointer.
 */
export function ignoreDoubleClick(event: MouseEvent): boolean {
  if (event.detail > 1) event.preventDefault();
  return event.defaultPrevented;
}

/** Navigating closes the dialog. */
place.subscribe(() => {
  question.value = null;
});

export function DialogHost() {
  return question.value && <Ask key={question.value.title} asked={question.value} />;
}

function Ask({ asked }: { asked: Question }) {
  const busy = useSignal(false);
  const error = useSignal<ApiError | null>(null);
  const close = () => {
    if (question.value === asked) question.value = null;
  };
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    busy.value = true;
    error.value = null;
    try {
      toast(await asked.run(new FormData(event.currentTarget as HTMLFormElement)));
      close();
    } catch (cause) {
      if (!(cause instanceof ApiError)) throw cause;
      if (question.value === asked) error.value = cause;
      else toast(sentences(cause), 'bad');
    } finally {
      busy.value = false;
      bump();
    }
  };
  return (
    <Modal title={asked.title} onClose={close}>
      <form onSubmit={submit}>
        {asked.body}
        {error.value && <Problem error={error.value} />}
        <footer>
          <button type="button" onClick={close}>
            Back
          </button>
          <button type="submit" class={asked.danger ? 'danger' : 'primary'} disabled={busy.value} onClick={ignoreDoubleClick}>
            {asked.action}
          </button>
        </footer>
      </form>
    </Modal>
  );
}

/** A native dialog: it traps focus, and Escape closes it. */
export function Modal({ title, onClose, children }: { title: string; onClose: () => void; children: ComponentChildren }) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const opener = document.activeElement;
    dialog.current?.showModal();
    return () => {
      if (opener instanceof HTMLElement) opener.focus();
    };
  }, []);
  return (
    <dialog ref={dialog} aria-labelledby="dialog-title" onClose={onClose}>
      <h2 id="dialog-title">{title}</h2>
      {children}
    </dialog>
  );
}
