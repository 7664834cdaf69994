import { goneKubeletFlags } from '../../desired/kubernetes-versions.ts';
import { readKube } from '../../facts/kube.ts';
import { KeelsonError } from '../../model/errors.ts';
import { isSameMinor } from '../../model/version.ts';
import { exchangeKubelet } from '../../ports/commands/other-version.ts';
import { clusterOf, nodeFactOf, nodeOf } from '../../state/cluster-view.ts';
import { hasReached, kubeletVersion } from '../../state/upgrade.ts';
import { LEAVING, uncordon } from '../kubernetes/node/cordon.ts';
import { must } from '../lib/must.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { leaveNode } from './control-plane-upgraded.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { kubeletMustRead } from './must-read.ts';
import { folderOf } from './new-manifests.ts';
import { installedPrograms, placedPrograms } from './new-programs.ts';
import { configureRuntime, runtimeChanges } from './next-runtime.ts';
import { isSettled, settleNode } from './settings-upgraded.ts';
import { whenUpgraded } from './when-upgraded.ts';

const READY_MS = 180_000;
const POLL_MS = 500;

/** Upgrades a worker. If the minor version changes, the node is drained first, and uncordoned after the upgrade. */
export const workerUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'worker-upgraded',
  traits: { besideEtcd: true, sparesEtcd: true, later: whenUpgraded },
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
    const node = nodeFactOf(view, nodeOf(view, on).name);
    // The step is not done until the worker is Ready and uncordoned. Otherwise the upgrade would continue with the next worker too early.
    const works = node === undefined || (node.ready && node.annotations[LEAVING] === undefined);
    if (works && present !== null && hasReached(present, hop) && isSettled(view, on, hop)) return { is: 'satisfied' };
    const moves = present === null || !isSameMinor(present, hop.to);
    return {
      is: 'needed',
      changes: [
        ...(moves ? [{ summary: 'move its pods away, and let new ones come afterwards' }] : []),
        { summary: `kubelet ${present ?? 'unknown'} -> ${hop.to}` },
        ...runtimeChanges(view, on, hop.to),
      ],
    };
  },
  apply: async (hop, world, view, on) => {
    const { to } = hop;
    const present = kubeletVersion(view, on);
    const isOld = present === null || !hasReached(present, hop);
    // The kubelet's flags are tested again, because somebody may have changed them since the upgrade was prepared.
    if (isOld) await kubeletMustRead(world, view, on, to);
    await leaveNode(world, view, on, to);
    await configureRuntime(world, view, on, to);
    if (!isSettled(view, on, hop)) await settleNode(world, view, on, to);
    if (isOld) await must(world, exchangeKubelet(folderOf(to), placedPrograms(view, on, to), goneKubeletFlags(to)));
    for (const program of installedPrograms(view, to)) await world.host.putArtefact(program, world.signal);
    const { name } = nodeOf(view, on);
    world.note('waiting for its kubelet');
    const late = await waitUntil(world, { withinMs: READY_MS, everyMs: POLL_MS, mayStop: false }, async () => {
      const { cluster } = await readKube(view.desired, world.kube, world.signal);
      const node = cluster?.nodes.get(name);
      if (node === undefined) return 'no API server tells about it';
      if (!hasReached(node.kubeletVersion, hop)) return `its kubelet still reports ${node.kubeletVersion}`;
      return node.ready ? null : `it is not Ready: ${node.why}`;
    });
    if (late !== null)
      throw new KeelsonError('upgrade.not-ready', `${on} is not ready with Kubernetes ${to}: ${late}`, { host: on });
    const cluster = clusterOf(view);
    if (cluster !== null) await uncordon(world, { on: cluster.through, signal: world.signal }, name);
  },
});
