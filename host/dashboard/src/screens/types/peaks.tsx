/** How close a type's recent attempts came to its limits. */

import type { LimitReport, LimitUse } from '../../api/schema';
import { bytes, count, duration, percent, shortCount } from '../../format';
import { withType } from '../../patterns';
import { useResource } from '../../resource';
import { Figure, Figures } from '../../ui/figures';

/** A peak above this share of its limit is highlighted. */
const CLOSE = 0.8;

export function Peaks({ type }: { type: string }) {
  const found = useResource<LimitReport>(withType('v1/limits', type), 10_000).data.value?.types[0];
  if (!found) return null;
  return (
    <section>
      <h2>Most used by one attempt in the last 24 hours</h2>
      <Figures>
        <Peak name="Time" use={found.timeout_ms} format={duration} />
        {found.fuel && <Peak name="Fuel" use={found.fuel} format={shortCount} />}
        {found.memory_bytes && <Peak name="Memory" use={found.memory_bytes} format={bytes} />}
      </Figures>
    </section>
  );
}

function Peak({ name, use, format }: { name: string; use: LimitUse; format: (value: number) => string }) {
  const share = use.peak / use.limit;
  const exceeded = use.exceeded > 0 ? `, ${count(use.exceeded)} exceeded` : '';
  return (
    <Figure name={name} unit={`${percent(share)} of ${format(use.limit)}${exceeded}`} tone={toneOf(use, share)}>
      {format(use.peak)}
    </Figure>
  );
}

function toneOf(use: LimitUse, share: number): string {
  if (use.exceeded > 0) return 'bad';
  return share > CLOSE ? 'warn' : '';
}
