/** An error, and what to do about it. */

import { capitalize } from '../format';

export function Problem({ error }: { error: { message: string; hint: string | null } }) {
  return (
    <p class="problem" role="alert">
      <Prose text={`${capitalize(error.message)}.${error.hint ? ` ${capitalize(error.hint)}.` : ''}`} />
    </p>
  );
}

/** A message of the daemon, which marks names and commands with backticks. */
export function Prose({ text }: { text: string }) {
  return <>{text.split(/`([^`]*)`/).map((part, index) => (index % 2 === 1 ? <code key={index}>{part}</code> : part))}</>;
}
