/** The job search field. Submitted terms move into the URL, and the list shows them as chips. */

import { useSignal, useSignalEffect } from '@preact/signals';

import { get, jobPath } from '../../api/client';
import { FilterError, type Filters, withTyped } from '../../filters';
import { isUuid } from '../../format';
import { jobHref, jobsHref } from '../../links';
import { go, place } from '../../router';
import { Icon } from '../../ui/icon';
import { Problem } from '../../ui/problem';

export function SearchField({ filters }: { filters: Filters }) {
  const typed = useSignal('');
  const error = useSignal<FilterError | null>(null);
  useSignalEffect(() => {
    void place.value;
    error.value = null;
  });
  const submit = async (event: SubmitEvent) => {
    event.preventDefault();
    const text = typed.value.trim();
    if (!text) return;
    try {
      const href = isUuid(text) && (await isJob(text)) ? jobHref(text) : jobsHref(withTyped(filters, text));
      typed.value = '';
      go(href);
    } catch (cause) {
      if (!(cause instanceof FilterError)) throw cause;
      error.value = cause;
    }
  };
  return (
    <>
      <form class="search" role="search" onSubmit={submit}>
        <Icon name="search" />
        <input
          type="search"
          data-search
          aria-label="Search jobs"
          aria-invalid={error.value !== null}
          placeholder="Search payloads, tags, errors and ids"
          title="Enter text, or filters such as type:send_email status:dead tag:customer=42 since:2h"
          autocomplete="off"
          spellcheck={false}
          value={typed.value}
          onInput={(event) => {
            typed.value = event.currentTarget.value;
            error.value = null;
          }}
        />
        <kbd class="wide">/</kbd>
      </form>
      {error.value && <Problem error={error.value} />}
    </>
  );
}

/** A UUID isn't necessarily a job id: it could be a customer id in a payload. */
function isJob(id: string): Promise<boolean> {
  return get(jobPath(id)).then(() => true, () => false);
}
