import { createHash } from 'node:crypto';
import { paths } from '../../desired/paths.ts';
import type { BuilderName } from '../../ports/command.ts';
import {
  type CacheState,
  type KnownVersion,
  markIn,
  markLine,
  proofOf,
  type VaultCache,
  type VaultVersion,
} from '../../ports/vault-versions.ts';
import type { SimCluster } from './cluster.ts';
import { args, fail, type Handler, ok, stdin } from './handler.ts';
import type { VaultStore } from './vault.ts';

/** A directory has these fields beside its records. No version holds them. */
export interface Cached {
  version?: VaultVersion;
  overrules?: number;
  /** Set by a test if something other than keelson has changed the records. */
  isDamaged?: true;
}

/** The records in each version. A simulated version is sealed, because nobody finds them by its text. */
const contents = new WeakMap<VaultVersion, VaultStore>();

const LOCAL = ['version', 'overrules', 'isDamaged', 'reseal', 'appliedHere'];

function recordsOf(store: VaultStore): VaultStore {
  return Object.fromEntries(Object.entries(store).filter(([name]) => !LOCAL.includes(name))) as VaultStore;
}

export function recordsIn(version: VaultVersion): VaultStore {
  return contents.get(version) as VaultStore;
}

function filesIn(store: VaultStore): CacheState['files'] {
  const stored = store.version === undefined ? undefined : contents.get(store.version);
  if (stored === undefined) return store.identity === null ? 'absent' : 'changed';
  if (store.isDamaged === true || store.identity === null) return 'damaged';
  const names = Object.keys({ ...stored, ...recordsOf(store) }) as (keyof VaultStore)[];
  const isSame = names.every((name) => name === 'changedBy' || (store[name] ?? null) === (stored[name] ?? null));
  return isSame && store.overrules === undefined ? 'stored' : 'changed';
}

export function knownVersion(store: VaultStore): KnownVersion {
  const { version, overrules = 0 } = store;
  return { ...(version && { known: version }), isStored: filesIn(store) === 'stored', overrules };
}

/** Returns the simulated vault as a cache of versions. Its calls have no numbers, so that recorded cuts keep their places. */
export function simVaultCache(sim: SimCluster): VaultCache {
  const keep = (store: VaultStore): string => `set-aside-${sim.setAside.push(store)}`;
  return {
    state: async () => {
      const { version = null, overrules = 0, identity } = sim.vault;
      const clusterUid = version?.mark.clusterUid ?? identity?.clusterUid;
      return { known: version, files: filesIn(sim.vault), overrules, clusterUid };
    },
    open: async (text) => sim.versions.get(text) ?? 'not-for-us',
    seal: async (next, rivals) => {
      const { version: parent, identity } = sim.vault;
      const id = createHash('sha256')
        .update(JSON.stringify([parent?.mark.id, next, sim.versions.size]))
        .digest('hex')
        .slice(0, 16);
      const origin = parent?.origin ?? id;
      const named = { ...next, cluster: sim.options.config.metadata.name, clusterUid: identity?.clusterUid ?? '', id };
      const mark = { ...named, proof: proofOf(named, origin) };
      const lineOf = (one: VaultVersion) => [...one.ancestors, one.mark.id];
      const ancestors = new Set(parent === undefined ? [] : lineOf(parent));
      const lost = [...(parent?.overruled ?? []), ...rivals.flatMap((one) => [...one.overruled, ...lineOf(one)])];
      const text = `${markLine(mark)}\nsealed\n-----END AGE ENCRYPTED FILE-----\n`;
      const version = {
        mark,
        origin,
        ancestors,
        overruled: new Set(lost).difference(ancestors),
        markKey: origin,
        text,
      };
      contents.set(version, recordsOf(sim.vault));
      sim.versions.set(text, version);
      return version;
    },
    stored: async (version) => {
      sim.vault.version = version;
      delete sim.vault.overrules;
    },
    take: async (version, _seen, keeps) => {
      const before = sim.vault;
      const { reseal, appliedHere } = before;
      const local = { ...(reseal && { reseal }), ...(appliedHere !== undefined && { appliedHere }) };
      sim.vault = { ...recordsIn(version), ...local, version } as VaultStore;
      sim.note(`the operator fetches version ${version.mark.serial} of the vault`);
      return keeps || !['stored', 'absent'].includes(filesIn(before)) ? keep(before) : null;
    },
    setAside: async (version) => keep({ ...recordsIn(version), version }),
    overrule: async (serial) => {
      delete sim.vault.isDamaged;
      if (serial > 0) sim.vault.overrules = serial;
    },
  };
}

/** Makes the cluster one of keelson 0.3.0, whose machines have no copy of the vault and record no serial. Its vaults lose their serials too. */
export function withoutVersions(sim: SimCluster, ...vaults: readonly VaultStore[]): void {
  for (const machine of sim.machines.values())
    for (const path of [paths.vaultCopy, paths.vaultSerial]) machine.remove(path);
  for (const vault of [sim.vault, ...vaults]) delete vault.version;
}

export const vaultHandlers = {
  'vault-read': (m, c) => {
    const [, record = '', known] = args(c);
    const text = m.files.get(paths.vaultCopy)?.content ?? '';
    const shown = markIn(text)?.id === known ? `${text.split('\n')[0]}\n` : text;
    return ok(`${m.files.has(record) ? 'claimed' : 'unclaimed'}\n${shown}`);
  },
  'vault-store': (m, c, world) => {
    const [, serial, how, aside] = args(c);
    const put = (path: string, text: string) => m.putFile(path, text, '600', world.wallMs() / 1000);
    const present = m.files.get(paths.vaultCopy)?.content;
    if (present === undefined && how !== 'begin') return fail(10);
    if (present !== undefined && aside !== '') put(`${paths.vaultCopy}-${aside}`, present);
    else if ((markIn(present ?? '')?.serial ?? 0) > Number(serial)) return ok();
    if (!stdin(c).endsWith('-----END AGE ENCRYPTED FILE-----\n')) return fail(74);
    put(paths.vaultCopy, stdin(c));
    put(paths.vaultSerial, `${stdin(c).split('\n')[0]}\n`);
    return ok();
  },
} satisfies Partial<Record<BuilderName, Handler>>;
