import { join } from 'node:path';
import type { Ports } from '../../src/engine/types.ts';
import { Secret } from '../../src/model/secret.ts';
import { publicHalvesIn } from '../../src/model/trusted.ts';
import { type Context, type OpenOptions, openContext } from '../../src/operations/open/context.ts';
import { createIssuer } from '../../src/pki/issuer.ts';
import type { Clock } from '../../src/ports/clock.ts';
import type { KeyRotation, KeyRotationRecord } from '../../src/ports/key-rotation.ts';
import { formerSigns, type Rotation, type RotationRecord, type RotationState } from '../../src/ports/rotation.ts';
import type { Vault } from '../../src/ports/vault.ts';
import { SimCluster } from '../../src/testing/sim/cluster.ts';
import type { ProcessOptions, SimProcess } from '../../src/testing/sim/process.ts';
import type { RecordedCluster } from '../../src/testing/sim/recorded.ts';
import { emptyVault, type VaultStore } from '../../src/testing/sim/vault.ts';

const key = new Secret('on the disk');

/** A cluster whose machines are simulated, and whose files on the operator's computer are real. */
export interface StoredCluster {
  sim: SimCluster;
  /** The cluster of a configuration file in the directory, as commands open it. */
  open: (file: string) => Promise<Context>;
  /** A new process of an operator. */
  process: (context: Context, options?: ProcessOptions) => SimProcess;
}

/** With `cached`, opening the cluster sends no real SSH to the simulated addresses. */
export function filesIn(folder: string, file: string): OpenOptions {
  const identity = join(folder, 'identity.txt');
  return { file: join(folder, file), vault: join(folder, 'vault'), identity, cached: true };
}

export async function openStoredCluster(folder: string, recorded?: RecordedCluster): Promise<StoredCluster> {
  await using context = await openContext(filesIn(folder, 'cluster.yaml'));
  const { config, software } = context.subject;
  const clock: Clock = { now: () => sim.clock.now(), monotonicMs: () => 0, sleep: () => Promise.resolve() };
  const issuer = createIssuer({ clock });
  const sim: SimCluster = new SimCluster({
    config,
    software,
    seed: 1,
    issuer,
    ...(recorded === undefined ? {} : { recorded }),
  });
  sim.vault = await contentOf(context.ports.vault);
  // An adopted cluster was recorded with the whole manifests of plain kubeadm.
  sim.kube.wholeManifests = sim.vault.identity?.adopted !== undefined;
  sim.backups.push({ ...sim.vault });
  return storedIn(folder, sim);
}

export function storedIn(folder: string, sim: SimCluster): StoredCluster {
  return {
    sim,
    open: async (file) => {
      const context = await openContext(filesIn(folder, file));
      // With a checkout, a run starts git. The simulated clock cannot wait for that, and a recording would name a commit of this repository.
      const { checkout: _checkout, ...subject } = context.subject;
      return { ...context, subject };
    },
    process: ({ ports, subject }, options) => {
      sim.reconfigure(subject.config);
      const process = sim.process(options);
      return { ...process, ports: { ...process.ports, ...storedBeside(process.ports, ports, sim) } };
    },
  };
}

/** Returns the simulation's own copy of the vault. Private keys of CAs come from the disk alone. */
async function contentOf(vault: Vault): Promise<VaultStore> {
  const state = await vault.read();
  if (state.is === 'absent') return emptyVault();
  if (state.is === 'sealed') throw new Error(state.because);
  const { encryption, rotation, keyRotation } = state;
  return {
    identity: state.identity,
    ca: state.caCertificate === undefined ? null : { certificate: state.caCertificate, key },
    clusterKeys: new Map([...state.clusterKeys].map(([name, half]) => [name, { public: half, key }])),
    inventory: state.inventory ?? null,
    joining: state.joining ?? [],
    told: state.told ?? null,
    ...(encryption && { encryption: { state: encryption, keys: await vault.encryptionKeys() } }),
    ...(rotation && { rotation: etcdRotation(rotation, state.caCertificate) }),
    ...(keyRotation && { keyRotation: keysRotation(keyRotation, state.clusterKeys) }),
  };
}

function etcdRotation({ other, lent: _lent, ...rotation }: Rotation, trusted: string | undefined): RotationRecord {
  const [former, next] = formerAndNext(rotation, trusted, other);
  return { ...rotation, former: { certificate: former, key }, next: { certificate: next, key } };
}

function keysRotation({ others, ...rotation }: KeyRotation, trusted: ReadonlyMap<string, string>): KeyRotationRecord {
  const keys = [...others].map(([name, other]) => {
    const [former, next] = formerAndNext(rotation, trusted.get(name), other);
    return [name, { former: { public: former, key }, next: { public: next, key } }] as const;
  });
  return { ...rotation, keys: new Map(keys) };
}

/** Returns the public halves of the old and the new key. The signing one comes first in `trusted`. */
function formerAndNext(state: RotationState, trusted: string | undefined, other: string): [string, string] {
  const [signs = ''] = publicHalvesIn(trusted ?? '');
  return formerSigns(state) ? [signs, other] : [other, signs];
}

type Outside = SimCluster['clock']['outside'];

/** Vault and journals on the disk, which answer. The simulation's own are kept beside them: its invariants look there. */
function storedBeside(
  simulated: Ports,
  stored: Ports,
  sim: SimCluster,
): Pick<Ports, 'vault' | 'vaultCache' | 'runStore'> {
  const { outside } = sim.clock;
  const take: Ports['vaultCache']['take'] = async (...given) => {
    const aside = await stored.vaultCache.take(...given);
    sim.vault = await contentOf(stored.vault);
    return aside;
  };
  return {
    // Only the vault on the disk has versions.
    vaultCache: both<Ports['vaultCache']>({}, { ...stored.vaultCache, take }, outside),
    // Simulated machines know a backup’s data by its checksum.
    vault: { ...both(simulated.vault, stored.vault, outside), backupDatabase: simulated.vault.backupDatabase },
    runStore: {
      ...both(simulated.runStore, stored.runStore, outside),
      open: async (run) => {
        const first = await simulated.runStore.open(run);
        return both(first, await outside(stored.runStore.open(run)), outside);
      },
    },
  };
}

/** The simulation first: in a process that dies with the call nothing more happens. */
function both<T extends object>(simulated: Partial<T>, stored: T, outside: Outside): T {
  type Method = (...given: readonly unknown[]) => Promise<unknown>;
  const methods = Object.entries(stored as Record<string, Method>).map(([name, method]) => [
    name,
    async (...given: readonly unknown[]) => {
      await (simulated as Record<string, Method>)[name]?.(...given);
      return outside(method(...given));
    },
  ]);
  return Object.fromEntries(methods) as T;
}
