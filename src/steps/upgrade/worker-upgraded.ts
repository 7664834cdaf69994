import { goneKubeletFlags } from '../../desired/kubernetes-versions.ts';
import { nodeFact } from '../../facts/kube.ts';
import type { View } from '../../facts/types.ts';
import { mustGet } from '../../facts/upgrade/node-pods.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { exchangeKubelet } from '../../ports/commands/upgrade/other-version.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import { hasReached, kubeletVersion, needsDrain, type VersionChange } from '../../state/software/upgrade.ts';
import { anyServer } from '../drain/any-server.ts';
import { drainNode, returnNode, usersCommandChanges } from '../drain/drain-node.ts';
import { retryWhenApiReady } from '../kubernetes/control-plane/api-server.ts';
import { whichNode } from '../kubernetes/node/node-params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { rebootIfAsked } from '../reboot/machine-rebooted.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { kubeletFileChanges } from './kubeadm-upgrade.ts';
import { folderOf } from './new-manifests.ts';
import { installedPrograms, placedPrograms, programChanges } from './new-programs.ts';
import { kubeletConfigChanges, placeKubeletConfig } from './next-kubelet-config.ts';
import { configureRuntime, runtimeChanges } from './next-runtime.ts';
import { isSettled, settleNode } from './settings-upgraded.ts';
import { tryKubeletConfig } from './try-settings.ts';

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
  apply: async (hop, ctx, view, on) => {
    // Only an API server knows which kubelet runs, and whether the node has pods.
    if (liveCluster(view) === null) return retryWhenApiReady(ctx, view);
    if (isExchanged(view, on, hop)) return returnNode(ctx, view, on);
    const { to } = hop;
    const present = kubeletVersion(view, on);
    const isOld = present === null || !hasReached(present, hop);
    // The kubelet's flags are tested again, because somebody may have changed them since the upgrade was prepared.
    if (isOld) await tryKubeletConfig(ctx, view, on, to);
    // kubeadm runs before the drain, so that its failure disturbs no pod. The current kubelet also works with the files that kubeadm writes.
    if (!isSettled(view, on, hop)) await settleNode(ctx, view, on, to);
    if (isOld) await drainNode(ctx, view, on, { purpose: 'upgrade', evicts: needsDrain(view, on, to) });
    await configureRuntime(ctx, view, on, to);
    if (isOld) await placeKubeletConfig(ctx, view, on, to);
    if (isOld) await runOrThrow(ctx, exchangeKubelet(folderOf(to), placedPrograms(view, on, to), goneKubeletFlags(to)));
    for (const program of installedPrograms(view, to)) await ctx.host.putArtefact(program, ctx.signal);
    const { name } = desiredNode(view, on);
    const ask = anyServer(ctx, view, on);
    ctx.note('waiting for its kubelet');
    const late = await waitUntil(ctx, { withinMs: READY_MS, everyMs: POLL_MS, mayStop: false }, async () => {
      const found = await ask((call) => mustGet(ctx.kube, call, whichNode(name)));
      if (found === null) return 'its Node no longer exists';
      const node = nodeFact(found);
      if (!hasReached(node.kubeletVersion, hop)) return `its kubelet still reports ${node.kubeletVersion}`;
      return node.ready ? null : `it is not Ready: ${node.why}`;
    });
    if (late !== null)
      throw new KeelsonError('upgrade.not-ready', `${on} is not ready with Kubernetes ${to}: ${late}`, { host: on });
    if (isOld) await rebootIfAsked(ctx, view, on);
    await returnNode(ctx, view, on);
  },
});

/** Whether the worker runs the kubelet of the version `hop.to` with that version's settings, and its Node is not known to be unready. */
function isExchanged(view: View, on: HostId, hop: VersionChange): boolean {
  const present = kubeletVersion(view, on);
  const isReady = liveNodeNamed(view, desiredNode(view, on).name)?.ready !== false;
  return present !== null && hasReached(present, hop) && isSettled(view, on, hop) && isReady;
}
