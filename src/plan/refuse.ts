import type { View } from '../facts/types.ts';
import type { Finding } from '../model/finding.ts';
import { leavesOut, leftOutWorkers } from './left-out-workers.ts';
import { holds } from './refusals/holds.ts';
import { beingAdopted } from './refusals/ownership/adoption.ts';
import { vault } from './refusals/vault/vault.ts';
import type { Intent } from './types.ts';
import { workflowOf } from './workflows/index.ts';

/**
 * Returns the reasons why keelson refuses to plan this command; empty if there are none. If the vault cannot be read, only that is reported, because the other
 * checks need the vault.
 */
export function planRefusals(view: View, intent: Intent): readonly Finding[] {
  const sealed = vault(view, intent);
  if (sealed.length > 0) return sealed;
  // `apply` is not refused here, so that the user can see its plan during an adoption. keelson refuses later, before it runs that plan.
  const adopting = intent.kind === 'adopt' || intent.kind === 'apply' ? [] : beingAdopted(view);
  if (adopting.length > 0) return adopting;
  const all = [...workflowOf(intent).refusals, holds].flatMap((ask) => ask(view, intent));
  const workers = leftOutWorkers(view, intent);
  const wrong = new Set(all.filter(({ code }) => code === 'safety.machine-id').map(({ host }) => host));
  const found = all
    .filter((one) => !(one.host !== undefined && workers.has(one.host) && leavesOut(one)))
    // The disk of a wrong machine says nothing about the member.
    .filter(({ code, host }) => code !== 'safety.data-gone' || !wrong.has(host));
  // A machine that cannot be reached gets only one finding. All its other facts are unknown for the same reason.
  const machines = view.desired.machines.filter(({ id }) => view.facts.hosts.get(id)?.machine.is === 'unknown');
  const away = new Set<string | undefined>(machines.map(({ id }) => id));
  const isFirst = (finding: Finding): boolean => found.find(({ host }) => host === finding.host) === finding;
  return found.filter((one) => one.code !== 'safety.unknown-fact' || !away.has(one.host) || isFirst(one));
}
