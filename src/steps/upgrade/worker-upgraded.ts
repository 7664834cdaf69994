import { goneKubeletFlags } from '../../desired/kubernetes-versions.ts';
import { nodeFact } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import { mustGet } from '../../facts/upgrade/node-pods.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { exchangeKubelet } from '../../ports/commands/upgrade/other-version.ts';
import { clusterOf, nodeFactOf, nodeOf } from '../../state/cluster-view.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import { hasReached, kubeletVersion, needsDrain, type VersionChange } from '../../state/software/upgrade.ts';
import { anyServer } from '../drain/any-server.ts';
import { drainNode, returnNode, usersCommandChanges } from '../drain/drain-node.ts';
import { noApiServer } from '../kubernetes/control-plane/api-server.ts';
import { whichNode } from '../kubernetes/node/node-params.ts';
import { must } from '../lib/must.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { rebootIfAsked } from '../reboot/machine-rebooted.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { kubeletMustRead } from './must-read.ts';
import { folderOf } from './new-manifests.ts';
import { installedPrograms, placedPrograms, programChanges } from './new-programs.ts';
import { kubeletConfigChanges, placeKubeletConfig } from './next-kubelet-config.ts';
import { configureRuntime, runtimeChanges } from './next-runtime.ts';
import { kubeletFileChanges } from './run-kubeadm.ts';
import { isSettled, settleNode } from './settings-upgraded.ts';

const READY_MS = 180_000;
const POLL_MS = 500;

/** Upgrades a worker. If the minor version changes, the node is drained first, and uncordoned after the upgrade. */
export const workerUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'worker-upgraded',
  traits: { besideEtcd: true, sparesEtcd: true },
  risk: 'disruptive',
  attempts: 2,
  settleMs: 60_000,
  parse: hopParams,
  stops: () => [],
  title: ({ to }, on) => `bring the worker ${on} to Kubernetes ${to}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'tools' },
    { on, fact: 'node' },
    { on, fact: 'machine' },
    { on, fact: 'units' },
    { on, fact: 'artefacts' },
    'kube',
    'vault',
  ],
  judge: (hop, view, on) => {
    const present = kubeletVersion(view, on);
    if (isExchanged(view, on, hop)) {
      const changes = [{ summary: 'uncordon it, and wait for its pods' }];
      return isInMaintenance(view, on)
        ? { is: 'needed', changes, risk: 'safe', title: `wait for the pods of ${on}` }
        : { is: 'satisfied' };
    }
    const moves = present === null || needsDrain(view, on, hop.to);
    const mayReboot = view.desired.config.spec.upgrade?.onDrainedNode !== undefined;
    return {
      is: 'needed',
      changes: [
        ...(moves ? [{ summary: 'drain the node, and uncordon it afterwards' }] : []),
        ...usersCommandChanges(view, moves),
        { summary: `kubelet ${present ?? 'unknown'} -> ${hop.to}` },
        ...(isSettled(view, on, hop) ? [] : kubeletFileChanges(view, on, hop.to)),
        ...(present !== null && hasReached(present, hop)
          ? []
          : [...programChanges(view, on, hop.to), ...kubeletConfigChanges(view, on, hop.to)]),
        ...runtimeChanges(view, on, hop.to),
        ...(mayReboot ? [{ summary: 'reboot it, if its operating system requires a reboot' }] : []),
      ],
    };
  },
  apply: async (hop, world, view, on) => {
    // Only an API server knows which kubelet runs, and whether the node has pods.
    if (clusterOf(view) === null) return noApiServer(world, view);
    if (isExchanged(view, on, hop)) return returnNode(world, view, on);
    const { to } = hop;
    const present = kubeletVersion(view, on);
    const isOld = present === null || !hasReached(present, hop);
    // The kubelet's flags are tested again, because somebody may have changed them since the upgrade was prepared.
    if (isOld) await kubeletMustRead(world, view, on, to);
    // kubeadm runs before the drain, so that its failure disturbs no pod. The current kubelet also works with the files that kubeadm writes.
    if (!isSettled(view, on, hop)) await settleNode(world, view, on, to);
    if (isOld) await drainNode(world, view, on, { purpose: 'upgrade', evicts: needsDrain(view, on, to) });
    await configureRuntime(world, view, on, to);
    if (isOld) await placeKubeletConfig(world, view, on, to);
    if (isOld) await must(world, exchangeKubelet(folderOf(to), placedPrograms(view, on, to), goneKubeletFlags(to)));
    for (const program of installedPrograms(view, to)) await world.host.putArtefact(program, world.signal);
    const { name } = nodeOf(view, on);
    const ask = anyServer(world, view, on);
    world.note('waiting for its kubelet');
    const late = await waitUntil(world, { withinMs: READY_MS, everyMs: POLL_MS, mayStop: false }, async () => {
      const found = await ask((call) => mustGet(world.kube, call, whichNode(name)));
      if (found === null) return 'its Node no longer exists';
      const node = nodeFact(found);
      if (!hasReached(node.kubeletVersion, hop)) return `its kubelet still reports ${node.kubeletVersion}`;
      return node.ready ? null : `it is not Ready: ${node.why}`;
    });
    if (late !== null)
      throw new KeelsonError('upgrade.not-ready', `${on} is not ready with Kubernetes ${to}: ${late}`, { host: on });
    if (isOld) await rebootIfAsked(world, view, on);
    await returnNode(world, view, on);
  },
});

/** Whether the worker runs the kubelet of the version `hop.to` with that version's settings, and its Node is not known to be unready. */
function isExchanged(view: View, on: HostId, hop: VersionChange): boolean {
  const present = kubeletVersion(view, on);
  const isReady = nodeFactOf(view, nodeOf(view, on).name)?.ready !== false;
  return present !== null && hasReached(present, hop) && isSettled(view, on, hop) && isReady;
}
