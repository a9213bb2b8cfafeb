/** The latest releases: the operator's, or those of a tenant (`?tenant=`). */

import { post } from '../api/client';
import type { ChangedType, Release, ReleaseDetail, Released } from '../api/schema';
import { shortDigest } from '../format';
import { jobsHref, typeHref } from '../links';
import { useResource } from '../resource';
import { go, place } from '../router';
import { Action } from '../ui/action';
import { ask } from '../ui/dialog';
import { Empty } from '../ui/empty';
import { Loaded } from '../ui/loaded';
import { When } from '../ui/time';

const DONE = { add: 'added', change: 'changed', keep: 'kept', remove: 'removed' } as const;

function withTenant(path: string, tenant: string, more: Record<string, string> = {}): string {
  const query = new URLSearchParams(tenant ? { tenant, ...more } : more).toString();
  return query ? `${path}?${query}` : path;
}

export function Releases() {
  const tenant = place.value.query.get('tenant') ?? '';
  const releases = useResource<{ releases: Release[] }>(withTenant('v1/releases', tenant), 2_000);
  const chooseTenant = (event: SubmitEvent) => {
    event.preventDefault();
    const name = new FormData(event.currentTarget as HTMLFormElement).get('tenant');
    go(withTenant('#/releases', String(name).trim()));
  };
  return (
    <section class="releases">
      <header class="bar">
        <h1>Releases</h1>
        <span class="fill" />
        <form key={tenant} onSubmit={chooseTenant}>
          <input name="tenant" aria-label="Tenant" placeholder="Tenant" defaultValue={tenant} autocomplete="off" autocapitalize="off" spellcheck={false} />
        </form>
      </header>
      <Loaded from={releases}>{(data) => <Table releases={data.releases} tenant={tenant} />}</Loaded>
    </section>
  );
}

function Table({ releases, tenant }: { releases: Release[]; tenant: string }) {
  if (releases.length === 0 && tenant) return <Empty title={`No releases of ${tenant}`} />;
  if (releases.length === 0) return <Empty title="No releases" command="jobq deploy" />;
  return (
    <div class="scroll">
      <table>
        <thead>
          <tr>
            <th>Release</th>
            <th>Changes</th>
            <th class="wide">By</th>
            <th class="number wide">When</th>
            <th>
              <span class="offscreen">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {releases.map((release) => (
            <Row key={release.release} release={release} tenant={tenant} />
          ))}
        </tbody>
      </table>
    </div>
  );
}

function Row({ release, tenant }: { release: Release; tenant: string }) {
  const { release: number, undoes, undone_by, types, schedules } = release;
  return (
    <tr data-row>
      <th scope="row">
        {number}
        {undoes !== null && <small> undoes {undoes}</small>}
        {undone_by !== null && <small> rolled back</small>}
      </th>
      <td>
        <ul class="changes">
          {types.map((type) => (
            <TypeChange key={type.name} type={type} />
          ))}
          {schedules.map(({ name, action }) => (
            <li key={`schedule ${name}`}>
              {DONE[action]} the schedule {name}
            </li>
          ))}
        </ul>
      </td>
      <td class="wide">{release.released_by}</td>
      <td class="number wide">
        <When at={release.released_at} />
      </td>
      <td class="buttons">
        {undoes === null && undone_by === null && (
          <Action needs="deploy" run={() => confirmRollback(number, tenant)}>
            Roll back…
          </Action>
        )}
      </td>
    </tr>
  );
}

function TypeChange({ type: { name, action, digest, changes } }: { type: ChangedType }) {
  return (
    <li>
      {DONE[action]} {action === 'remove' ? name : <a href={typeHref(name)}>{name}</a>}{' '}
      {digest && (
        <a href={jobsHref({ digest })} title="The jobs that have run on this version">
          <code>{shortDigest(digest)}</code>
        </a>
      )}
      {action === 'change' && <small> {changes.join(', ')}</small>}
    </li>
  );
}

async function confirmRollback(number: number, tenant: string): Promise<void> {
  const path = `v1/releases/${number}/rollback`;
  const { types, schedules } = await post<Released>(withTenant(path, tenant, { dry_run: 'true' }));
  const changes = [...types.map((type) => ({ ...type, kind: 'type' })), ...schedules.map((schedule) => ({ ...schedule, kind: 'schedule' }))];
  const body = (
    <>
      <ul class="changes">
        {changes.map(({ kind, name, action, details }) => (
          <li key={`${kind} ${name}`}>
            The {kind} <b>{name}</b> is {DONE[action]}. <small>{details.map(describe).join('; ')}</small>
          </li>
        ))}
      </ul>
      <p>Running attempts finish on their version. Jobs that have failed aren't retried.</p>
    </>
  );
  const run = async () => {
    await post(withTenant(path, tenant));
    return `Rolled back release ${number}`;
  };
  ask({ title: `Roll back release ${number}?`, body, action: 'Roll back', danger: true, run });
}

function describe({ key, action, before, after }: ReleaseDetail): string {
  const values = [before, after].filter((value) => value !== null).join(' → ');
  return action === 'change' && values ? `${key} ${values}` : `${key} ${values} ${DONE[action]}`;
}
