/** An error, and what to do about it. */

import { capitalize } from '../format';

interface Explained {
  message: string;
  hint: string | null;
}

export function sentences({ message, hint }: Explained): string {
  return `${capitalize(message)}.${hint ? ` ${capitalize(hint)}.` : ''}`;
}

export function Problem({ error }: { error: Explained }) {
  return (
    <p class="problem" role="alert">
      <Prose text={sentences(error)} />
    </p>
  );
}

/** A message from the daemon, which marks names and commands with backticks. */
export function Prose({ text }: { text: string }) {
  return <>{text.split(/`([^`]*)`/).map((part, index) => (index % 2 === 1 ? <code key={index}>{part}</code> : part))}</>;
}
