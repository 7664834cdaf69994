import type { Node } from '../../../desired/nodes.ts';
import { paths } from '../../../desired/paths.ts';
import type { HostFacts, NodeFact, View } from '../../../facts/types.ts';
import { advise, run, runOn } from '../../../model/advice.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import type { HostId } from '../../../model/ids.ts';
import { isDropped, keyIds } from '../../../ports/history.ts';
import { kubeadmBegan } from '../../../state/cluster-complete.ts';
import { liveCluster } from '../../../state/cluster-view.ts';
import { clustersAside } from '../../../state/etcd/set-aside-data.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { historyOf } from '../../../state/history.ts';
import { isKnownMachine } from '../../../state/nodes/known-machine.ts';
import { trustsAnother, trustsOurs } from '../../../state/nodes/node-remains.ts';
import type { PlanRefusal } from '../types.ts';
import { oldKeys } from '../vault/old-keys.ts';

/**
 * Refuses a machine that is already a node but has no keelson record. It belongs to somebody else, and keelson never overwrites its kubeadm files. Also refuses
 * a machine that has joined another cluster since keelson recorded it.
 *
 * Two cases are accepted: a known machine that has lost its record, and a worker that was joined to this cluster by hand.
 */
export const foreignNodes: PlanRefusal = (view) => view.desired.nodes.flatMap((node) => foreignNode(view, node));

export function foreignNode(view: View, node: Node): Finding[] {
  return [...ofAnotherCluster(view, node.host), ...joinedByHand(view, node)];
}

/** Refuses to stop or start anything on a control plane of another cluster. */
export const foreignControlPlanes: PlanRefusal = (view) =>
  [...view.desired.controlPlanes.keys()].flatMap((host) => {
    const action = `Take ${host} out of cluster.yaml. If the restore is still refused because of it, add --destroyed ${host}: then keelson does nothing on that machine.`;
    return ofAnotherCluster(view, host).map((found) => ({ ...found, action }));
  });

/** Returns a finding when the machine is a node, but not of this cluster. */
function ofAnotherCluster(view: View, host: HostId): Finding[] {
  const facts = view.facts.hosts.get(host);
  if (facts?.record.is !== 'known' || facts.node.is !== 'known' || facts.node.value === null) return [];
  if (facts.record.value.is !== 'absent') {
    const why = `${host} has joined another cluster: its ${paths.kubernetesCa} is not from this cluster`;
    const [ca = ''] = keyIds(
      'kubernetes-ca',
      facts.files.is === 'known' ? (facts.files.value.text.get(paths.kubernetesCa) ?? '') : '',
    );
    if (isDropped(historyOf(view), ca) && trustsAnother(view, host)) {
      const advice = advise`Its keys are no longer valid. ${runOn(host, 'kubeadm reset')}, and then ${run('apply')}, which joins it again.`;
      return [
        {
          ...refusal('safety.foreign-control-plane', `${host} has missed a rotation of the Kubernetes CA`, host),
          ...advice,
        },
      ];
    }
    // If the vault is a copy from before a CA rotation, the cluster's own CA looks foreign. Another refusal reports that case, so it is skipped here.
    return facts.files.is === 'known' && trustsAnother(view, host) && oldKeys(view).length === 0
      ? [refusal('safety.foreign-control-plane', why, host)]
      : [];
  }
  if (isKnownMachine(view, host) || trustsOurs(view, host)) return [];
  const found = [...traces(facts.node.value), ...keys(facts)];
  if (found.length === 0) return [];
  return [refusal('safety.foreign-control-plane', `${host} already has ${found.slice(0, 3).join(', ')}`, host)];
}

/**
 * Refuses a machine that was joined to this cluster by hand. The exception is a worker whose Node has the name from cluster.yaml, because a manual join creates
 * the same worker as keelson does. A manually joined control plane differs from keelson's, mostly in its etcd member and its settings.
 */
function joinedByHand(view: View, { host, name, role }: Node): Finding[] {
  const facts = view.facts.hosts.get(host);
  if (facts?.record.is !== 'known' || facts.record.value.is !== 'absent') return [];
  const state = facts.node.is === 'known' ? facts.node.value : null;
  if (state === null || isKnownMachine(view, host) || !trustsOurs(view, host)) return [];
  // Only a restore by keelson moves etcd data aside. A machine with such data was therefore not joined by hand: it has only lost its host record. It must not
  // be told to run `kubeadm reset`, which would delete that data.
  if (clustersAside(view, host).length > 0) return [];
  if ([...traces(state), ...keys(facts)].length === 0) return [];
  const registered = registeredAs(view, host) ?? name;
  const isWorker = !kubeadmBegan(state);
  if (isWorker && role === 'worker' && registered === name) return [];
  const what = isWorker ? 'a worker' : 'a control plane';
  const message = `somebody has joined ${host} to this cluster by hand, as ${what} and as the node ${registered}`;
  const rename =
    isWorker && role === 'worker'
      ? `Use the name ${registered} for this machine in cluster.yaml. Or first remove`
      : 'First remove';
  const action = `${rename} it from the cluster: run kubectl drain ${registered} --ignore-daemonsets --delete-emptydir-data, then kubeadm reset on the machine, then kubectl delete node ${registered}. After that, keelson apply adds the machine again.`;
  return [{ ...refusal('safety.foreign-control-plane', message, host), action }];
}

/** Returns the name of the machine's Node, found by its machine-id; null when the cluster has no such Node. */
function registeredAs(view: View, host: Node['host']): string | null {
  const machine = factIfKnown(view.facts, host, 'machine');
  if (machine === undefined) return null;
  const nodes = [...(liveCluster(view)?.nodes ?? [])];
  return nodes.find(([, { machineId }]) => machineId === machine.machineId)?.[0] ?? null;
}

function traces({ kubeconfigs, manifests, kubeletConfigured }: NodeFact): string[] {
  return [
    ...[...manifests].map((name) => `/etc/kubernetes/manifests/${name}.yaml`),
    ...[...kubeconfigs].map((name) => `/etc/kubernetes/${name}.conf`),
    ...(kubeletConfigured ? ['/var/lib/kubelet/config.yaml'] : []),
  ];
}

function keys({ files }: Pick<HostFacts, 'files'>): string[] {
  if (files.is !== 'known') return [];
  return files.value.entries.map((entry) => entry.path).filter((path) => /\/(?:ca|sa|front-proxy-ca)\.key$/.test(path));
}
