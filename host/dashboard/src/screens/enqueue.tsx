/** Enqueues a job from a form. */

import { describeEnqueued, enqueuer } from '../actions';
import { ApiError } from '../api/client';
import type { Types } from '../api/schema';
import { withJson } from '../json';
import { jobHref } from '../links';
import { useResource } from '../resource';
import { go } from '../router';
import { Action } from '../ui/action';
import { ask } from '../ui/dialog';
import { PayloadField, StartField, payloadOf, startOf, textOf } from '../ui/fields';

/** `type` is preselected, unless it is empty. */
export function Enqueue({ type }: { type: string }) {
  return (
    <Action needs="enqueue" run={() => askEnqueue(type)}>
      Enqueue…
    </Action>
  );
}

function askEnqueue(type: string): void {
  const enqueue = enqueuer();
  ask({
    title: 'Enqueue a job',
    body: <Fields type={type} />,
    action: 'Enqueue',
    run: async (form) => {
      const priority = textOf(form, 'priority');
      const fields = { type: textOf(form, 'type'), ...startOf(form), priority: priority ? Number(priority) : undefined, tags: tagsOf(form) };
      const job = await enqueue(withJson(fields, 'payload', payloadOf(form)));
      go(jobHref(job.id));
      return describeEnqueued(job);
    },
  });
}

function Fields({ type }: { type: string }) {
  const types = useResource<Types>('v1/types', 30_000).data.value?.types ?? [];
  return (
    <>
      <label>
        Type
        <input name="type" list="job-types" required autocomplete="off" spellcheck={false} defaultValue={type} />
      </label>
      <datalist id="job-types">
        {types.map((row) => (
          <option key={row.type} value={row.type} />
        ))}
      </datalist>
      <PayloadField initial="{}" />
      <StartField initial="0s" />
      <div class="fields">
        <label>
          Tags
          <input name="tags" placeholder="customer=42, plan=pro" autocomplete="off" spellcheck={false} />
        </label>
        <label>
          Priority
          <input name="priority" type="number" min={-32_768} max={32_767} placeholder="Default for this type" />
        </label>
      </div>
    </>
  );
}

function tagsOf(form: FormData): Record<string, string> {
  const tags = new Map<string, string>();
  for (const tag of textOf(form, 'tags').split(/\s*,\s*/).filter(Boolean)) {
    const [, name, value] = /^([^=]+?)\s*=\s*(.*)$/.exec(tag) ?? [];
    if (name === undefined || value === undefined) throw ApiError.invalid(`the tag \`${tag}\` has no value`, 'use the form `customer=42`');
    if (tags.has(name)) throw ApiError.invalid(`the tag \`${name}\` appears twice`, 'remove one of them');
    tags.set(name, value);
  }
  return Object.fromEntries(tags);
}
