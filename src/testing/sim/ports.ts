import type { Ports } from '../../engine/types.ts';
import type { HostId, RunId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import type { Clock } from '../../ports/clock.ts';
import type { CertificatePair } from '../../ports/issuer.ts';
import type { SimCluster } from './cluster.ts';
import { simEtcdAdmin } from './etcd-admin.ts';
import type { Gate } from './gate.ts';
import type { HandlerWorld } from './handler.ts';
import { virtualIpsOf } from './keepalived.ts';
import { simKubeApi } from './kube-api.ts';
import { runMachine } from './run-machine.ts';
import { simRunStore } from './run-store.ts';
import { simVault } from './vault.ts';
import { simVaultCache } from './vault-cache.ts';

/** The state of one simulated keelson process. All of its ports share this state. */
export interface InProcess {
  sim: SimCluster;
  /** Every call goes through the gate, which may delay it or inject a fault. */
  gate: Gate;
  clock: Clock;
  /** When the process last saw each member serve. It has only the members that served at that check. */
  sawServing: Map<HostId, number>;
  /** The run whose journal the process has opened. */
  run: RunId | null;
}

/** Returns the simulated ports of one keelson process. */
export function simPorts(sim: SimCluster, gate: Gate): Ports {
  const { monotonicMs, wallMs } = sim.clock;
  const { deskAheadMs } = sim;
  const now = (): Date => new Date(wallMs() + deskAheadMs);
  const clock: Clock = { now, monotonicMs, sleep: gate.sleep };
  const own: InProcess = { sim, gate, clock, sawServing: new Map(), run: null };
  const known = async (work: Promise<CertificatePair>): Promise<CertificatePair> => {
    const pair = await work;
    sim.pairs.set(pair.certificate, Secret.valueOf(pair.key));
    return pair;
  };
  const machineAt = (address: string) => [...sim.machines.values()].find((m) => m.address === address);
  const world: HandlerWorld = {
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
    virtualIpsOf: (machine) => virtualIpsOf(sim, machine),
    reboot: (machine) => sim.reboot(machine),
  };
  const operator = <T>(what: string, effect: () => T): Promise<T> => gate.call({ what, host: null, effect });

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
    etcd: simEtcdAdmin(own),
    kube: simKubeApi(own),
    pki: {
      createCa: (spec) => made(sim.issuer.createCa(spec)),
      crossSign: sim.issuer.crossSign,
      renewCa: sim.issuer.renewCa,
      certify: sim.issuer.certify,
      encryptForUpload: sim.issuer.encryptForUpload,
      createKeyPair: async (algorithm) => {
        const pair = await sim.issuer.createKeyPair(algorithm);
        return operator('make a key', () => pair);
      },
      issue: (spec, ca) => made(sim.issuer.issue(spec, ca)),
      loadCa: (files) => made(sim.issuer.loadCa(files)),
    },
    vault: simVault(
      () => sim.vault,
      (what, effect) => operator(`vault ${what}`, () => sim.withBackup(effect)),
      now,
    ),
    vaultCache: simVaultCache(sim),
    clock,
    random: sim.identifiers,
    cache: sim.cache,
    runStore: simRunStore(own, operator),
    bundleKubeadm: null,
    runLocally: (line, { KEELSON_NODES }) =>
      operator('run a command', () => {
        sim.note(`the operator runs ${line} for ${KEELSON_NODES}`);
        return { exitCode: line === 'false' ? 1 : 0, stdout: '', stderr: '' };
      }),
    dns: ({ on }) =>
      operator('ask the DNS', () => {
        const machine = sim.machines.get(on);
        return machine?.up === true && sim.kube.servicesOn(machine).dns ? null : 'timeout';
      }),
  };
}
