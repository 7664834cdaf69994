import { refusal } from '../../model/finding.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { formerDataDir } from '../../state/etcd/former-data-dir.ts';
import { notMounted } from '../../state/etcd/missing-mount.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { factIfKnown } from '../../state/fact.ts';
import type { SafetyRule } from '../types.ts';
import { endsMember } from './ends-member.ts';

/** Refuses to start or restart anything on an etcd machine whose data directory is missing or unknown. The rule applies only after the bootstrap. */
export const dataGone: SafetyRule = (step, view) => {
  if (!isBootstrapped(view.desired.cluster.phase) || !view.desired.hosts.has(step.on) || endsMember(step)) return [];
  // An etcd member that has yet to join, or to move its data directory, has no data in the configured directory yet. The rule is checked again after the join.
  if (isToJoin(view, step.on) || formerDataDir(view, step.on) !== null) return [];
  const data = factIfKnown(view.facts, step.on, 'etcdData');
  if (data === undefined)
    return [refusal('safety.unknown-fact', `etcd’s data directory on ${step.on} could not be inspected`, step.on)];
  if (data.is === 'data') return [];
  const missing = notMounted(view, step.on);
  if (missing.length > 0) return missing;
  return [
    refusal(
      'safety.data-gone',
      `${step.on} has lost etcd’s data (${view.desired.config.spec.etcd.dataDir} is ${data.is})`,
      step.on,
    ),
  ];
};
