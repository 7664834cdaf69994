import type { Ports } from '../../engine/types.ts';
import type { RunEvent } from '../../model/events.ts';
import type { HostId, RunId } from '../../model/ids.ts';
import type { Cache } from '../../ports/cache.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CertificatePair, Issuer } from '../../ports/issuer.ts';
import type { Random } from '../../ports/random.ts';
import type { SimClock } from './clock.ts';
import type { Actor, SimEtcd } from './etcd.ts';
import { simEtcdAdmin } from './etcd-admin.ts';
import type { Gate } from './gate.ts';
import type { Violate } from './invariant.ts';
import { separateHolders } from './keepalived.ts';
import type { SimKube } from './kube.ts';
import { simKubeApi } from './kube-api.ts';
import type { SimLinks } from './links.ts';
import type { SimMachine } from './machine.ts';
import { type RunMachineWorld, runMachine } from './run-machine.ts';
import { simRunStore } from './run-store.ts';
import { simVault, type VaultStore } from './vault.ts';
import type { WriteWatch } from './write-watch.ts';

/** The parts of the simulated cluster that the ports of a keelson process need. */
export interface SimWorld {
  clock: SimClock;
  /** How far the clock of the operator's computer is ahead of the true time. */
  aheadMs: number;
  machines: ReadonlyMap<HostId, SimMachine>;
  /** Whether the machine is listed in the configuration or recorded in the vault. */
  knows: (host: HostId) => boolean;
  /** Whether the machine counts for the lock's majority. */
  counts: (host: HostId) => boolean;
  etcd: SimEtcd;
  kube: SimKube;
  links: SimLinks;
  watch: WriteWatch;
  issuer: Issuer;
  random: Random;
  cache: Cache;
  journals: Map<RunId, RunEvent[]>;
  vault: () => VaultStore;
  /** Runs an operation on the vault, and returns its result. If the vault has changed, a copy of it is kept. */
  changeVault: <T>(effect: () => T) => T;
  /** Whether two machines can reach each other. */
  connected: (a: HostId, b: HostId) => boolean;
  /** Returns the milliseconds until the machine's lock file is released. */
  heldMs: (machine: SimMachine) => number;
  /** Runs `effect` after `ms`, unless the machine loses power in the meantime. */
  later: (machine: SimMachine, ms: number, effect: () => void) => void;
  kubeadmMoved: (machine: SimMachine) => void;
  reboot: (machine: SimMachine) => void;
  keyMade: (pair: CertificatePair) => void;
  belongTogether: (certificate: string | undefined, key: string | undefined) => boolean;
  note: (line: string) => void;
  violate: Violate;
}

/** Returns the simulated ports of one keelson process. Every call goes through the process's gate, which can inject faults. */
export function simPorts(sim: SimWorld, own: Gate): Ports {
  const { monotonicMs, wallMs } = sim.clock;
  const now = (): Date => new Date(wallMs() + sim.aheadMs);
  const clock: Clock = { now, monotonicMs, sleep: own.sleep };
  const sawServing = new Map<HostId, number>();
  /** The run whose journal this process has opened. */
  let run: RunId | null = null;
  const known = async (work: Promise<CertificatePair>): Promise<CertificatePair> => {
    const pair = await work;
    sim.keyMade(pair);
    return pair;
  };
  const machineAt = (address: string) => [...sim.machines.values()].find((m) => m.address === address);
  const world: RunMachineWorld = {
    clock,
    nowMs: monotonicMs,
    wallMs,
    etcd: sim.etcd,
    kube: sim.kube,
    issue: (spec, ca) => known(sim.issuer.issue(spec, ca)),
    reaches: (from, address) => {
      const to = machineAt(address);
      return to !== undefined && sim.connected(from.id, to.id);
    },
    away: (from, address) => {
      const to = machineAt(address);
      return to !== undefined && to.id !== from.id && !sim.connected(from.id, to.id);
    },
    reboot: sim.reboot,
    reachable: (machine) => sim.links.fromOperator(machine.id),
    heldMs: sim.heldMs,
    actor: (run): Actor => ({ run, issuedAt: monotonicMs(), sawServing: new Map(sawServing) }),
    later: sim.later,
    kubeadmMoved: sim.kubeadmMoved,
    received: (machine, binding, what) => {
      sim.watch.received(machine.id, binding, what);
      for (const both of separateHolders(sim.machines.values())) sim.violate('one-virtual-ip', both);
    },
  };
  const operator = <T>(what: string, effect: () => T): Promise<T> => own.call({ what, host: null, effect });

  async function made(work: Promise<CertificatePair>): Promise<CertificatePair> {
    const pair = await known(work);
    return operator('make a key', () => pair);
  }

  return {
    machines: new Map(
      [...sim.machines]
        .filter(([id]) => sim.knows(id))
        .map(([id, machine]) => {
          const made = runMachine(machine, own, world);
          return [id, { ...made, lock: { ...made.lock, counts: sim.counts(id) } }];
        }),
    ),
    etcd: simEtcdAdmin({
      etcd: sim.etcd,
      machines: sim.machines,
      reaches: (host) => sim.links.fromOperator(host),
      belongTogether: sim.belongTogether,
      vault: sim.vault,
      now,
      call: (call) => own.call(call),
      writes: (host, what) => sim.watch.wroteElsewhere(run, `etcd on ${host} received ${what}`),
      sleep: own.sleep,
      kept: (clusterId, sha256) => sim.kube.keep(clusterId, sha256),
      envelopes: (clusterId, prefix) => sim.kube.envelopes(clusterId, prefix),
      removed: (clusterId, key) => sim.kube.forget(clusterId, key),
      saw: (host, serving) => {
        if (serving) sawServing.set(host, monotonicMs());
        else sawServing.delete(host);
      },
    }),
    kube: simKubeApi({
      kube: sim.kube,
      machines: sim.machines,
      reaches: (host) => sim.links.fromOperator(host),
      authority: () => sim.vault().clusterKeys.get('kubernetes-ca')?.public,
      call: own.call,
      sleep: own.sleep,
      writes: (host, what) => sim.watch.wroteElsewhere(run, `the API server on ${host} received ${what}`),
    }),
    pki: {
      createCa: (spec) => made(sim.issuer.createCa(spec)),
      crossSign: sim.issuer.crossSign,
      certify: sim.issuer.certify,
      encryptForUpload: sim.issuer.encryptForUpload,
      createKeyPair: async (algorithm) => {
        const pair = await sim.issuer.createKeyPair(algorithm);
        return operator('make a key', () => pair);
      },
      issue: (spec, ca) => made(sim.issuer.issue(spec, ca)),
      loadCa: (files) => made(sim.issuer.loadCa(files)),
    },
    vault: simVault(sim.vault, (what, effect) => operator(`vault ${what}`, () => sim.changeVault(effect)), now),
    clock,
    random: sim.random,
    cache: sim.cache,
    runStore: simRunStore({
      journals: sim.journals,
      call: operator,
      opened: (id) => {
        run = id;
      },
      note: sim.note,
      violate: sim.violate,
    }),
    bundleKubeadm: null,
    dns: ({ on }) =>
      operator('ask the DNS', () => {
        const machine = sim.machines.get(on);
        return machine?.up === true && sim.kube.reach(machine, 'any') !== null ? null : 'timeout';
      }),
  };
}
