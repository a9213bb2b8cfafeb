/** Buttons that copy text, and commands that are ready to be copied. */

import { useSignal } from '@preact/signals';

import { Icon } from './icon';
import { toast } from './toast';

/** Copies text, with a fallback for plain HTTP, where the clipboard API is unavailable. */
export async function copy(text: string, what: string): Promise<void> {
  if (navigator.clipboard) {
    await navigator.clipboard.writeText(text);
  } else {
    const area = document.createElement('textarea');
    area.value = text;
    area.className = 'offscreen';
    (document.querySelector('dialog[open]') ?? document.body).append(area);
    area.select();
    document.execCommand('copy');
    area.remove();
  }
  toast(`Copied ${what}`);
}

export function CopyButton({ text, what }: { text: string; what: string }) {
  const done = useSignal(false);
  const onClick = async () => {
    await copy(text, what);
    done.value = true;
    setTimeout(() => {
      done.value = false;
    }, 1_500);
  };
  return (
    <button type="button" class="plain" aria-label={`Copy ${what}`} title={`Copy ${what}`} onClick={onClick}>
      <Icon name={done.value ? 'completed' : 'copy'} />
    </button>
  );
}

export function Command({ text }: { text: string }) {
  return (
    <span class="command">
      <code>{text}</code>
      <CopyButton text={text} what="the command" />
    </span>
  );
}
