import { type HostId, hostId } from '../../../src/model/ids.ts';
import { isSameMinor } from '../../../src/model/version.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { KUBECONFIG, KUBELET_CONFIG, kubeletOf } from '../../../src/testing/sim/kubelet.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { recordedIn } from '../../../src/testing/sim/vault.ts';
import { gitVersion } from '../../../src/testing/sim/versions.ts';
import { readyOn } from '../busy/workloads.ts';
import { oldCertificates } from '../sim/ageing.ts';
import { type Applied, codeOf } from '../sim/apply.ts';
import { present } from '../sim/versions.ts';
import { KUBELET_PATCH, type Shape } from '../sim/world.ts';
import { allListed, listed } from './edits.ts';
import { apps, webhookApps } from './workloads.ts';

const LOOK_MS = 1_000;
/** The time in which pods follow what an earlier command has done. */
const FOLLOW_MS = 10_000;

/** Checks the invariants that concern the users of a cluster: its pods, its tuned kubelets, and the days during which workers are behind. */
export class UseWatch {
  readonly #sim: SimCluster;
  /** The version of the kubelet that was last seen on each node. */
  readonly #kubelets = new WeakMap<SimMachine, string>();
  #hasPods = false;
  #watch: object | null = null;

  constructor(sim: SimCluster) {
    this.#sim = sim;
  }

  /** Says that the cluster has pods from now on. */
  begin(): void {
    this.#hasPods = true;
    this.resume();
  }

  resume(): void {
    if (this.#hasPods && this.#watch === null) void this.#look();
  }

  /** Stops watching, so that months can pass at once. */
  pause(): void {
    this.#watch = null;
  }

  /** Runs `apply`, `reboot` or a pass of a rotation, and compares the workloads and the kubelets' patches with those before. */
  async during(shape: Shape, command: () => Promise<Applied>): Promise<Applied> {
    const sim = this.#sim;
    if (this.#hasPods) await sim.clock.advance(FOLLOW_MS);
    const [store, nodes] = [present(sim), runningNodes(sim)];
    const readyNow = (app: string) => readyOn(sim, app).filter((node) => nodes.includes(hostId(node))).length;
    const before = this.#hasPods ? apps.map((app) => [app, readyNow(app)] as const) : [];
    const patched = [...sim.machines.values()].filter((machine) => isPatched(machine) === true);
    const ended = await command();
    for (const machine of patched.filter((one) => isPatched(one) === false))
      sim.violate('patches-kept', `the kubelet of ${machine.id} has lost its patch`);
    // Pods with local volumes cannot outlive their node, and no drain helps the pods of a dead one.
    const stay = nodes.every((node) => allListed(shape).includes(node));
    if (!stay || store === undefined || present(sim) !== store) return ended;
    for (const [app, had] of before) {
      const has = readyOn(sim, app).length;
      if (has < had && (ended.is === 'done' || ended.is === 'nothing-to-do'))
        sim.violate('workloads-kept', `the command is done, and ${app} has ${has} of ${had} ready pods`);
      if (has === 0 && had > 0 && webhookApps.includes(app) && hasWebhook(sim, app))
        sim.violate('workloads-kept', `the last pod of the webhook ${app} is gone, and no new one is admitted`);
    }
    return ended;
  }

  async #look(): Promise<void> {
    const sim = this.#sim;
    const own = {};
    this.#watch = own;
    while (this.#watch === own) {
      for (const machine of sim.machines.values()) this.#seeKubelet(machine);
      await sim.clock.sleep(LOOK_MS);
    }
  }

  #seeKubelet(machine: SimMachine): void {
    // A machine that was cleared has no pods any more, whatever the API says.
    if (!machine.files.has(KUBECONFIG)) this.#kubelets.delete(machine);
    const version = kubeletOf(machine)?.version;
    if (version === undefined) return;
    const before = this.#kubelets.get(machine) ?? version;
    this.#kubelets.set(machine, version);
    // The upgrade of a control plane may be the repair of the API, without which no pod can be evicted.
    if (isSameMinor(gitVersion(before), gitVersion(version)) || !machine.id.startsWith('worker')) return;
    const evictable = (present(this.#sim)?.all('Pod') ?? []).filter(
      ({ metadata: { ownerReferences = [], deletionTimestamp }, spec, status }) =>
        Object(status).phase === 'Running' &&
        Object(spec).nodeName === machine.id &&
        deletionTimestamp === undefined &&
        ownerReferences.some(({ kind }) => kind !== 'DaemonSet'),
    );
    if (evictable.length > 0)
      this.#sim.violate(
        'drained-first',
        `the kubelet of ${machine.id} has changed its minor version under running pods`,
      );
  }
}

/** Checks the end of an undisturbed `apply` that has left workers behind: all joins and renewals must be done. */
export function checkUpkeep(sim: SimCluster, shape: Shape, ended: Applied): void {
  // A removal that cannot drain its node refuses the whole plan, with or without an upgrade.
  const removes = recordedIn(sim.vault).some(({ name }) => !allListed(shape).includes(name));
  const isStopped = !removes && /^(?:drain\.|upgrade\.webhook)/.test(codeOf(ended) ?? '');
  const hasCome = ended.is === 'done' || ended.is === 'nothing-to-do' || isStopped;
  const versionOn = (host: string) => {
    const machine = sim.machines.get(hostId(host));
    return machine === undefined ? undefined : kubeletOf(machine)?.version;
  };
  const isBehind = (host: string): boolean => gitVersion(versionOn(host) ?? shape.version ?? '') !== shape.version;
  if (!hasCome || shape.version === undefined || sim.vault.inventory?.kubernetesVersion !== shape.version) return;
  const behind = listed(shape, 'worker').filter(isBehind);
  const isWell = allListed(shape).every(
    (host) =>
      sim.answers(hostId(host)) &&
      !sim.destroyed.has(hostId(host)) &&
      sim.machines.get(hostId(host))?.clockSkewMs === 0,
  );
  if (behind.length === 0 || !isWell || sim.deskAheadMs !== 0) return;
  // A node whose kubelet has stopped is repaired after the upgrade of the others, because the repair may fail (`postponedWorkers`).
  const isPostponed = (host: string): boolean => isStopped && hasJoined(sim, host);
  const unjoined = listed(shape, 'worker').filter((host) => versionOn(host) === undefined && !isPostponed(host));
  for (const waiting of [...unjoined.map((host) => `${host} has not joined`), ...oldCertificates(sim)])
    sim.violate('upkeep-first', `${waiting}, while the upgrade of ${behind.join(' and ')} waits`);
}

/** Checks that the kubelets of a cluster at rest have started with their patch, also those that have joined late. */
export function checkPatches(sim: SimCluster, shape: Shape): void {
  for (const node of shape.patched === true ? runningNodes(sim) : []) {
    const machine = sim.machines.get(node);
    const read = machine === undefined ? undefined : unitOf(machine, 'kubelet.service').readAtStart.get(KUBELET_CONFIG);
    if (sim.lists(node) && read?.includes(KUBELET_PATCH) !== true)
      sim.violate('patches-kept', `the kubelet of ${node} runs without its patch`);
  }
}

function hasJoined(sim: SimCluster, name: string): boolean {
  const node = present(sim)?.find({ apiVersion: 'v1', kind: 'Node', name });
  return Boolean(node) && sim.machines.get(hostId(name))?.files.has(KUBECONFIG) === true;
}

function runningNodes(sim: SimCluster): readonly HostId[] {
  return [...sim.machines.values()].filter((machine) => kubeletOf(machine) !== null).map(({ id }) => id);
}

/** Whether the kubelet's configuration has the patch; undefined when the machine has no such file. */
function isPatched({ files }: SimMachine): boolean | undefined {
  return files.get(KUBELET_CONFIG)?.content.includes(KUBELET_PATCH);
}

function hasWebhook(sim: SimCluster, app: string): boolean {
  return (present(sim)?.all('ValidatingWebhookConfiguration') ?? []).some(({ metadata }) => metadata.name === app);
}
