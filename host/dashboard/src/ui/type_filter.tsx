/** A field for a job type or a pattern. It takes any name, because there may be too many types to list. */

import { useSignal } from '@preact/signals';
import { useLayoutEffect } from 'preact/hooks';

const MAX_SUGGESTIONS = 500;

interface Props {
  /** Empty for all types. */
  value: string;
  suggestions: { type: string }[];
  onSubmit: (value: string) => void;
}

export function TypeFilter({ value, suggestions, onSubmit }: Props) {
  const typed = useSignal(value);
  useLayoutEffect(() => {
    typed.value = value;
  }, [value]);
  const names = new Set(suggestions.map(({ type }) => type));
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    onSubmit(typed.value.trim());
  };
  return (
    <form onSubmit={submit}>
      <input
        aria-label="Type"
        list="suggested-types"
        placeholder="Type, or prefix.*"
        title="Type a name, or a pattern such as acme.*, and press Enter"
        autocomplete="off"
        autocapitalize="off"
        spellcheck={false}
        value={typed.value}
        onInput={(event) => { typed.value = event.currentTarget.value; }}
      />
      <datalist id="suggested-types">
        {[...names].slice(0, MAX_SUGGESTIONS).map((name) => (
          <option key={name} value={name} />
        ))}
      </datalist>
    </form>
  );
}
