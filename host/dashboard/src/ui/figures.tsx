/** A row of key metrics. */

import type { ComponentChildren } from 'preact';

export function Figures({ children }: { children: ComponentChildren }) {
  return <dl class="figures">{children}</dl>;
}

interface Props {
  name: string;
  unit?: string | false | undefined;
  /** A link to the jobs that are counted. */
  href?: string;
  tone?: string;
  children: ComponentChildren;
}

export function Figure({ name, unit, href, tone = '', children }: Props) {
  return (
    <div>
      <dt>{name}</dt>
      <dd class={tone}>
        {href ? <a href={href}>{children}</a> : children}
        {unit && <small>{unit}</small>}
      </dd>
    </div>
  );
}
