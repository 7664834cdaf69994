import { hostId } from '../../../src/model/ids.ts';
import type { BuilderName } from '../../../src/ports/command.ts';
import { isBootstrapped } from '../../../src/ports/vault.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { handlers } from '../../../src/testing/sim/handlers.ts';
import type { KubeadmPlace } from '../../../src/testing/sim/kubeadm-places.ts';
import type { Away } from '../../../src/testing/sim/links.ts';
import type { CommandFault } from '../../../src/testing/sim/machine.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { type Drift, type NodeDrift, spoil } from './drift.ts';

/** Every command that can run on a machine. */
export const builders = Object.keys(handlers) as BuilderName[];

/** The faults that strike machines, whatever keelson does. */
export type Fault =
  | { is: 'power-off'; host: string; backMs: number }
  | { is: 'cut-off'; host: string; from: Away; ms: number }
  | { is: 'slow'; host: string; ms: number }
  | { is: 'drift'; host: string; drift: Drift | NodeDrift }
  /** Somebody changes a Node with kubectl. */
  | { is: 'kubectl'; verb: 'delete node' | 'unlabel node'; host: string }
  /** A command fails on the machine this many times: it cannot be started, or is ended in the middle of its output. */
  | { is: 'command-fails'; host: string; builder: BuilderName; fault: CommandFault; times: number }
  /** The machine is permanently lost, with its disk. */
  | { is: 'destroy'; host: string }
  /** A bare machine with the same name and address takes its place, and somebody has confirmed that. */
  | { is: 'replace'; host: string }
  /** The machine's kubeadm, keelson or the power is struck when kubeadm has come to a certain place. Nothing happens when it never comes there. */
  | { is: 'in-kubeadm'; host: string; place: KubeadmPlace; what: InKubeadm; backMs: number }
  /** The machine's etcd data is lost. This happens only to a cluster in use: before that there is nothing to lose. */
  | { is: 'wipe'; host: string }
  /** The disk with etcd's data is unmounted, or on a worker the one with the kubelet's. `SimCluster.mount` or a boot mounts it again. */
  | { is: 'unmount'; host: string }
  /** The leader, whichever it is, loses power for a while. */
  | { is: 'restart-leader'; backMs: number }
  /** The operator's vault directory is lost, or is an old copy; or it is the right one again. `without a serial` is the old copy in a cluster of keelson 0.3.0. */
  | { is: 'vault'; to: VaultFate };

type VaultFate = 'lost' | 'before the founding' | 'without a serial' | 'right';

export const inKubeadm = ['kill-kubeadm', 'kill-keelson', 'power-off'] as const;
export type InKubeadm = (typeof inKubeadm)[number];

export function strike(sim: SimCluster, fault: Fault): void {
  if (fault.is === 'restart-leader') {
    const leader = [...sim.etcd.clusterIds].map((id) => sim.etcd.raft.leaderOf(id)).find((id) => id !== null);
    if (leader !== undefined && leader !== null) sim.powerOff(leader, fault.backMs);
    return;
  }
  if (fault.is === 'vault') {
    changeVault(sim, fault.to);
    return;
  }
  const host = hostId(fault.host);
  if (fault.is === 'kubectl') (fault.verb === 'delete node' ? deleteNode : unlabelNode)(sim, fault.host, ROLE);
  if (fault.is === 'command-fails') sim.machines.get(host)?.fail(fault.builder, fault.fault, fault.times);
  if (fault.is === 'in-kubeadm')
    sim.whenKubeadm(host, fault.place, () => {
      if (fault.what === 'kill-kubeadm') sim.killKubeadm(host);
      if (fault.what === 'kill-keelson') sim.killOperators();
      if (fault.what === 'power-off') sim.powerOff(host, fault.backMs);
    });
  if (fault.is === 'destroy') sim.destroy(host);
  if (fault.is === 'replace') {
    sim.replace(host);
    sim.destroyed.delete(host);
  }
  if (fault.is === 'power-off') sim.powerOff(host, fault.backMs);
  if (fault.is === 'slow') sim.slow(host, fault.ms);
  if (fault.is === 'drift') spoil(sim, host, fault.drift);
  if (fault.is === 'wipe' && sim.vault.identity?.etcd.phase === 'handed-over') sim.wipe(host, '/var/lib/etcd');
  if (fault.is === 'unmount') sim.unmount(host);
  if (fault.is === 'cut-off') {
    sim.cutOff(host, fault.from);
    void sim.clock.sleep(fault.ms).then(() => sim.heal(host));
  }
}

const ROLE = 'node-role.kubernetes.io/control-plane';

export function deleteNode(sim: SimCluster, name: string): void {
  for (const store of sim.kube.stores()) store.remove({ apiVersion: 'v1', kind: 'Node', name });
}

export function unlabelNode(sim: SimCluster, name: string, label: string): void {
  for (const store of sim.kube.stores()) {
    const node = store.find({ apiVersion: 'v1', kind: 'Node', name });
    if (node === undefined) continue;
    const { [label]: _, ...labels } = node.metadata.labels ?? {};
    store.put({ ...node, metadata: { ...node.metadata, labels } }, 'kubectl');
  }
}

function changeVault(sim: SimCluster, to: VaultFate): void {
  const { backups } = sim;
  const old = backups.findLast(
    ({ identity, ca }) => identity !== null && ca !== null && !isBootstrapped(identity.etcd.phase),
  );
  const copy = to === 'right' ? backups.at(-1) : to === 'lost' ? undefined : old;
  sim.vault = { ...emptyVault(), ...copy };
  if (to === 'without a serial') withoutVersions(sim);
  sim.note(`the vault is ${to}`);
}
