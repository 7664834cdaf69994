import { HAPROXY, KEEPALIVED, KUBELET, LOCAL_HAPROXY } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { advise, run, runAgain } from '../../model/advice.ts';
import { type Finding, finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { countsForLock } from '../../ports/lock-roles.ts';
import { factIfKnown } from '../../state/fact.ts';
import { appliedLast } from '../../state/last-applied.ts';
import { nextBoot, notEnabled } from '../../state/nodes/next-boot.ts';
import { machineFacts } from '../../state/nodes/reboot.ts';
import { joinedControlPlanes, versionsOfManifests } from '../../state/software/upgrade.ts';
import { joiningBefore } from '../../steps/vault/inventory.ts';
import type { IntentOf } from '../types.ts';
import { requestOf } from '../workflows/reboot.ts';
import type { PlanRefusal } from './types.ts';

/** Refuses to reboot machines that are not part of the cluster yet, and machines whose services would not work after the boot. */
export const reboot: PlanRefusal<IntentOf<'reboot'>> = (view, intent) => {
  const applied = view.desired.cluster.phase === 'handed-over' ? appliedLast(view) : null;
  if (applied === null) return [refusal('reboot.not-applied', `no apply of ${view.desired.cluster.name} has finished`)];
  const strange = intent.hosts.filter((host) => !applied.includes(host));
  if (strange.length > 0)
    return strange.map((host) => refusal('reboot.not-applied', `${host} is not part of the cluster yet`, host));
  const joining = halfJoined(view);
  if (joining.length > 0) return joining;
  const { boots } = requestOf(view, intent);
  return view.desired.machines
    .map(({ id }) => id)
    .filter((id) => boots[id] !== undefined && machineFacts(view, id)?.bootId === boots[id])
    .flatMap((id) => [...nextBoot(view, id), ...disabled(view, id), ...newerKubelet(view, id)])
    .map((found): Finding => ({ ...found, severity: 'error' }));
};

/** During a change of the control planes or of etcd's members, no API server of cluster.yaml may be able to report that a node is back. */
function halfJoined(view: View): readonly Finding[] {
  const listed = new Set(view.desired.machines.map(({ id }) => id));
  const advice = advise`${run('apply')}, which completes the join. Then ${runAgain}.`;
  return joiningBefore(view)
    .filter(({ name, roles }) => listed.has(name) && countsForLock(roles))
    .map(({ name }) => ({ ...refusal('reboot.not-applied', `the join of ${name} is not complete`, name), ...advice }));
}

function disabled({ desired, facts }: View, host: HostId): readonly Finding[] {
  const units = factIfKnown(facts, host, 'units');
  return [KUBELET, HAPROXY, KEEPALIVED, LOCAL_HAPROXY].flatMap((name) => {
    const found = notEnabled(host, name, units?.get(name));
    const isUsers =
      name !== KUBELET && (name === LOCAL_HAPROXY ? desired.localBalancer : desired.loadBalancer) === null;
    return isUsers ? found : found.map((one) => ({ ...one, action: 'Run keelson apply, which enables it.' }));
  });
}

/**
 * Finds a node whose next boot would start a kubelet with a newer minor version than an API server. That kubelet is already installed, but the old one is still
 * running.
 */
function newerKubelet(view: View, host: HostId): readonly Finding[] {
  const { tools, units } = view.facts.hosts.get(host) ?? {};
  const running = units?.is === 'known' ? units.value.get(KUBELET)?.former : undefined;
  const installed = tools?.is === 'known' ? tools.value.get('kubelet')?.version : undefined;
  if (running === undefined || installed === undefined || !view.desired.nodes.some((node) => node.host === host))
    return [];
  const older = joinedControlPlanes(view)
    .flatMap((server) => versionsOfManifests(view, server.host))
    .find((version) => minorOf(version) < minorOf(`v${installed}`));
  if (older === undefined) return [];
  const message = `the next boot of ${host} starts the kubelet v${installed}, but a kubelet must not be newer than the API servers, which run ${older}`;
  const action = `Install kubelet v${running} on ${host} again, or upgrade the cluster first: change spec.kubernetesVersion, and run keelson apply.`;
  return [finding('check.next-boot', 'error', message, { host, action })];
}
