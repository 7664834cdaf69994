import { appliedInventory } from '../../facts/inventory.ts';
import { finding } from '../../model/finding.ts';
import { trialOn } from '../../state/software/trial.ts';
import { joinWords, plural, span } from '../text.ts';
import type { StatusCheck } from './types.ts';

const DAY_MS = 86_400_000;

/** Reports the trial of an upgrade, and how long it has run. */
export const trial: StatusCheck = ({ view, now }) => {
  const all = [...view.desired.controlPlanes.keys()];
  const hosts = all.filter((on) => trialOn(view, on) !== undefined);
  const [running] = hosts.flatMap((on) => trialOn(view, on) ?? []);
  if (running === undefined) return [];
  const { from, to } = running;
  const recorded = appliedInventory(view)?.trial;
  const age = recorded?.version === to ? ` for ${ageText(now - Date.parse(recorded.since))}` : '';
  const where = hosts.length === all.length ? '' : ` on ${joinWords(hosts)}`;
  const message = `a trial of Kubernetes ${to} has run${age}${where}: API server, controller manager and scheduler emulate ${from}`;
  const action =
    view.desired.trial?.to === to
      ? `To finish the upgrade, write ${to} into spec.kubernetesVersion. To roll back, remove spec.upgrade.trial. Then run keelson apply.`
      : 'Run keelson apply, which ends this trial.';
  return [finding('status.trial', 'info', message, { action })];
};

function ageText(ms: number): string {
  return ms < 2 * DAY_MS ? span(Math.max(0, ms)) : plural(Math.floor(ms / DAY_MS), 'day');
}
