/** Dead jobs, grouped by type and error. */

import type { DeadGroup, DeadGroups } from '../api/schema';
import { count, plural } from '../format';
import { jobHref, jobsHref } from '../links';
import { CACHED_MS } from '../repeat';
import { useResource } from '../resource';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { Paged } from '../ui/paged';
import { When } from '../ui/time';
import { RetryGroup } from './confirm_bulk';

export function Dead() {
  const dead = useResource<DeadGroups>('v1/dead', 2_000, () => CACHED_MS);
  return (
    <section>
      <header class="bar">
        <h1>Dead jobs</h1>
        {dead.data.value && dead.data.value.counted > 0 && (
          <small>
            {dead.data.value.more && 'most recent '}
            {plural(dead.data.value.counted, 'job')}
          </small>
        )}
        <span class="fill" />
        <a href={jobsHref({ status: ['dead'] })}>Show as a list</a>
      </header>
      <Loaded from={dead}>
        {({ groups }) =>
          groups.length === 0 ? (
            <Empty title="No dead jobs">Jobs that run out of attempts or fail permanently appear here.</Empty>
          ) : (
            <Paged items={groups}>{(shown) => <Table groups={shown} />}</Paged>
          )
        }
      </Loaded>
    </section>
  );
}

function Table({ groups }: { groups: DeadGroup[] }) {
  return (
    <div class="scroll">
      <table class="dead">
        <thead>
          <tr>
            <th class="number">Jobs</th>
            <th>Type</th>
            <th class="wide">Error</th>
            <th class="number wide">Last seen</th>
            <th class="number wide">First seen</th>
            <th>
              <span class="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {groups.map((group) => (
            <Row key={group.fingerprint} group={group} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Row({ group }: { group: DeadGroup }) {
  const text = group.count > 1 ? group.pattern : group.error;
  return (
    <tr data-row>
      <td class="number">
        <b>{count(group.count)}</b>
      </td>
      <th scope="row">
        <a href={hrefOf(group)}>{group.type}</a>
        <div class="narrow">
          <p class="message">{text}</p>
          <small>
            <When at={group.last_at} />
          </small>
        </div>
      </th>
      <td class="main wide">
        <p class="message">{text}</p>
        {text !== group.error && (
          <a class="example cut" href={jobHref(group.example)}>
            Latest: {group.error}
          </a>
        )}
      </td>
      <td class="number wide">
        <When at={group.last_at} />
      </td>
      <td class="number wide">
        <When at={group.first_at} />
      </td>
      <td class="buttons">
        <RetryGroup group={group} />
      </td>
    </tr>
  );
}

/** Links to the group's jobs, or directly to the job if there is only one. */
function hrefOf({ count, example, fingerprint }: DeadGroup): string {
  return count === 1 ? jobHref(example) : jobsHref({ status: ['dead'], dead_group: fingerprint });
}
