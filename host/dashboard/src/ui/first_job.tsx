/** The command that enqueues a job of a type that is served here. */

import type { TypeRow } from '../api/schema';
import { useResource } from '../resource';
import { Command } from './copy';

export function FirstJob() {
  const types = useResource<{ types: TypeRow[] }>('v1/types', 5_000);
  if (!types.data.value) return null;
  const [first] = types.data.value.types;
  if (first) return <Command text={`jobq enqueue ${first.type} '{}'`} />;
  return (
    <>
      <p>No plugins are loaded yet. Write one, or copy one into the plugin directory.</p>
      <Command text="jobq plugin new hello --lang rust" />
    </>
  );
}
