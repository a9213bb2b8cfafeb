/** The list of alerts, each with its actions. */

import { useSignal } from '@preact/signals';

import { resumeType } from '../../actions';
import type { Alert } from '../../alerts';
import { count } from '../../format';
import { Action } from '../../ui/action';
import { Command } from '../../ui/copy';
import { Icon, type IconName } from '../../ui/icon';
import { Prose } from '../../ui/problem';
import { RetryGroup } from '../confirm_bulk';

const ICONS: Record<Alert['severity'], IconName> = { bad: 'dead', warn: 'warning', info: 'info' };

/** How many alerts are shown before the list is expanded. */
const SHOWN = 4;
/** How many alerts each expansion adds. */
const MORE = 100;

export function AlertList({ alerts }: { alerts: Alert[] }) {
  const limit = useSignal(SHOWN);
  const shown = alerts.length <= limit.value + 1 ? alerts : alerts.slice(0, limit.value);
  const hidden = alerts.length - shown.length;
  return (
    <ul class="alerts" aria-label="Alerts">
      {alerts.every(({ severity }) => severity === 'info') && (
        <li class="ok">
          <Icon name="completed" />
          <div>Nothing needs attention</div>
        </li>
      )}
      {shown.map((alert) => (
        <Line key={alert.subject} alert={alert} />
      ))}
      {hidden > 0 && (
        <li>
          <button type="button" class="link" onClick={() => { limit.value += MORE; }}>
            {hidden > MORE + 1 ? `Show ${MORE} of ${count(hidden)} more` : `Show ${hidden} more`}
          </button>
        </li>
      )}
    </ul>
  );
}

function Line({ alert }: { alert: Alert }) {
  const { subject, severity, text, also, detail, href = '#/types', command, pause, group } = alert;
  const more = [detail, ...also].filter(Boolean).join(' · ');
  return (
    <li class={severity}>
      <Icon name={ICONS[severity]} />
      <div>
        <a href={href}>
          <b>{subject}</b> {text}
        </a>
        {more && (
          <p title={more}>
            <Prose text={more} />
          </p>
        )}
      </div>
      {command && <Command text={command} />}
      {group && <RetryGroup group={group} />}
      {pause && <Action needs="operate" run={() => resumeType(pause.type)}>Resume</Action>}
    </li>
  );
}
