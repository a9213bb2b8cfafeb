/** Global keyboard shortcuts, and the dialog that lists them. */

import { signal } from '@preact/signals';

import { go } from './router';
import { Modal } from './ui/dialog';

const PLACES: Record<string, [string, string]> = {
  o: ['#/', 'Overview'],
  j: ['#/jobs', 'Jobs'],
  d: ['#/dead', 'Dead jobs'],
  t: ['#/types', 'Types'],
  s: ['#/schedules', 'Schedules'],
  r: ['#/releases', 'Releases'],
  w: ['#/daemons', 'Workers'],
};

/** How long to wait for the second key after `g`. */
const SEQUENCE_MS = 1_500;

const isHelpOpen = signal(false);
let goUntil = 0;

export function openHelp(): void {
  isHelpOpen.value = true;
}

export function startKeyboard(): void {
  document.addEventListener('keydown', (event) => {
    if (event.metaKey || event.ctrlKey || event.altKey || document.querySelector('dialog[open]')) return;
    const target = event.target as HTMLElement;
    if (target.matches('input:not([type=checkbox]), textarea, select')) {
      if (event.key === 'Escape') target.blur();
      return;
    }
    if (press(event.key)) event.preventDefault();
  });
}

/** Returns whether the key was handled. */
function press(key: string): boolean {
  if (performance.now() < goUntil) {
    goUntil = 0;
    const found = PLACES[key];
    if (found) go(found[0]);
    return found !== undefined;
  }
  switch (key) {
    case '/':
      return focusSearch();
    case 'j':
      return moveBy(1);
    case 'k':
      return moveBy(-1);
    case 'x':
      return click(document.activeElement?.closest('[data-row]')?.querySelector('input[type=checkbox]'));
    case 'u':
      return click(document.querySelector('[data-update]'));
    case 'g':
      goUntil = performance.now() + SEQUENCE_MS;
      return true;
    case '?':
      openHelp();
      return true;
    default:
      return false;
  }
}

function click(element: Element | null | undefined): boolean {
  if (!(element instanceof HTMLElement)) return false;
  element.click();
  return true;
}

function focusSearch(): boolean {
  const field = () => document.querySelector<HTMLInputElement>('[data-search]');
  if (!field()) go('#/jobs');
  requestAnimationFrame(() => field()?.focus());
  return true;
}

/** Moves the focus to the link of another row; Enter then opens it. */
function moveBy(step: number): boolean {
  const rows = [...document.querySelectorAll<HTMLElement>('[data-row]')];
  const current = rows.findIndex((row) => row.contains(document.activeElement));
  const next = rows[current < 0 ? (step > 0 ? 0 : rows.length - 1) : current + step];
  if (!next) return false;
  (next.querySelector<HTMLElement>('th a') ?? next.querySelector<HTMLElement>('a, button'))?.focus();
  next.scrollIntoView({ block: 'nearest' });
  return true;
}

export function KeyboardHelp() {
  if (!isHelpOpen.value) return null;
  const close = () => {
    isHelpOpen.value = false;
  };
  const keys: [string, string][] = [
    ['/', 'Search jobs'],
    ['j k', 'Next or previous row'],
    ['Enter', 'Open the row'],
    ['x', 'Select the row'],
    ['u', 'Show new jobs'],
    ...Object.entries(PLACES).map(([key, [, name]]): [string, string] => [`g ${key}`, name]),
    ['?', 'Show this help'],
  ];
  return (
    <Modal title="Keyboard shortcuts" onClose={close}>
      <dl class="keys">
        {keys.map(([key, what]) => (
          <div key={key}>
            <dt>
              {key.split(' ').map((one) => (
                <kbd key={one}>{one}</kbd>
              ))}
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
      <footer>
        <button type="button" onClick={close}>
          Close
        </button>
      </footer>
    </Modal>
  );
}
