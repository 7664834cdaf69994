import { componentManifests, staticPodComponents } from '../../desired/components.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { trialIn } from '../../render/trial.ts';
import { textOn } from '../../state/fact.ts';
import { isLeavingTrial, trialOn } from '../../state/software/trial.ts';
import { joinWords, plural, span } from '../text.ts';
import type { StatusCheck } from './types.ts';

const MINUTE_MS = 60_000;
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
  const isWhole = hosts.every((on) =>
    staticPodComponents.every((name) => trialIn(textOn(view, on, componentManifests[name]))),
  );
  const who = isWhole ? 'API server, controller manager and scheduler' : 'some components';
  const message = `a trial of Kubernetes ${to} has run${age}${where}: ${who} emulate ${from}`;
  return [finding('status.trial', 'info', message, { action: adviceFor(view, to, hosts) })];
};

function adviceFor(view: View, to: string, hosts: readonly HostId[]): string {
  const { trial, software } = view.desired;
  if (hosts.some((on) => isLeavingTrial(view, on))) return 'Run keelson apply, which rolls the trial back.';
  if (trial === undefined) return 'Run keelson apply, which finishes the upgrade. A rollback then needs a backup.';
  if (trial.to !== to) return `Run keelson apply, which changes the trial to ${trial.to}.`;
  const bundle = software.source === 'bundle' ? ', and its bundle into spec.software.bundle' : '';
  return `To finish the upgrade, write ${to} into spec.kubernetesVersion${bundle}. To roll back, remove spec.upgrade.trial. Then run keelson apply.`;
}

function ageText(ms: number): string {
  if (ms < 2 * MINUTE_MS) return 'a minute';
  return ms < 2 * DAY_MS ? span(ms) : plural(Math.floor(ms / DAY_MS), 'day');
}
