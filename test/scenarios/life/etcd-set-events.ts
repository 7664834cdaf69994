import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import { manualClock } from '../../../src/testing/manual-clock.ts';
import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import type { Rng } from '../../../src/testing/sim/random.ts';
import {
  applyKilled,
  configOf,
  newSet,
  planned,
  readyIn,
  restored,
  titles,
  tracked,
} from '../etcd-set/etcd-set-cases.ts';
import { corrected, fields, fileText, NO_IMAGE, type SetFile, WRONG_FLAG } from './etcd-set-file.ts';
import { drawSetRotation, type SetRotates, setRotates, setRotationLine } from './etcd-set-rotations.ts';

/** The simulation has eight nodes, and an etcd needs up to five. */
const SPARE_NODES = 3;

/** An etcd on Kubernetes, and what its operator has. */
export interface SetLife {
  readonly sim: SimSet;
  file: SetFile;
  /** etcd.yaml as it was after each `apply` that came to its end, the latest first. */
  applied: [SetFile, ...SetFile[]];
  /** Each of these brings a lost or cordoned node back. */
  readonly lostNodes: (() => void)[];
  /** How many more nodes may be lost for good. It is 0 once volumes may belong to a zone, because each zone has one node. */
  spareNodes: number;
  /** Whether all volumes have always belonged to zones. Such a volume outlives its node. */
  isZonal: boolean;
  /** Whether anything has happened after which only a backup may help. */
  mayNeedBackup: boolean;
}

export function newSetLife(first: SetFile): SetLife {
  const applied: SetLife['applied'] = [corrected(first)];
  return {
    sim: newSet(),
    file: first,
    applied,
    lostNodes: [],
    spareNodes: SPARE_NODES,
    isZonal: first.storage.includes('zonal'),
    mayNeedBackup: false,
  };
}

/** What an operator does, or what happens to the etcd, as plain data. `killedAt` counts the command's writes. */
export type SetEvent =
  | { is: 'edit'; to: Partial<SetFile> }
  | { is: 'take-back' }
  | SetRotates
  | { is: 'apply'; killedAt?: number }
  /** GitOps sets the StatefulSet's replicas again every second if `reconciled` is true. */
  | { is: 'restore'; killedAt?: number; reconciled?: boolean }
  /** `back` counts the applies that came to their end since those manifests were rendered. If `tracks` is true, GitOps sets a label of its own. */
  | { is: 'gitops'; back?: number; tracks?: boolean }
  | { is: 'wipe' | 'mount-late' | 'cordon'; pod: string }
  | { is: 'lose-node'; pod: string; forGood?: boolean }
  | { is: 'nodes-back' | 'lose-ca' | 'renew-ca' | 'mesh' | 'evict-all' }
  | { is: 'quota'; on: boolean }
  | { is: 'wait'; seconds: number };

const podOf = (r: Rng, { applied: [{ replicas }] }: SetLife): string => `etcd-${r.below(replicas)}`;

/** Everything that can happen in a life. Each seed draws which of these do. */
export const setFeatures = {
  apply: () => ({ is: 'apply' }),
  'apply that is killed': (r) => ({ is: 'apply', killedAt: 1 + r.below(r.pick([12, 40])) }),
  members: (r) => ({ is: 'edit', to: { replicas: r.pick(fields.replicas) } }),
  tls: (r) => ({ is: 'edit', to: { tls: r.pick(fields.tls) } }),
  storage: (r) => ({ is: 'edit', to: { storage: r.pick(fields.storage) } }),
  settings: (r) => ({ is: 'edit', to: { more: r.pick(fields.more) } }),
  upgrades: (r) => ({ is: 'edit', to: { version: 'v3.6.8', ...(r.chance(0.3) ? { more: NO_IMAGE } : {}) } }),
  'take back': () => ({ is: 'take-back' }),
  restores: (r) => ({
    is: 'restore',
    reconciled: r.chance(0.3),
    ...(r.chance(0.6) ? { killedAt: 1 + r.below(30) } : {}),
  }),
  gitops: (r, { applied }) => ({ is: 'gitops', back: r.below(Math.min(2, applied.length)), tracks: r.chance(0.3) }),
  cordons: (r, life) => ({ is: 'cordon', pod: podOf(r, life) }),
  wipes: (r, life) => ({ is: 'wipe', pod: podOf(r, life) }),
  'late disks': (r, life) => ({ is: 'mount-late', pod: podOf(r, life) }),
  'lost nodes': (r, life) =>
    life.lostNodes.length > 1 || r.chance(0.3)
      ? { is: 'nodes-back' }
      : { is: 'lose-node', pod: podOf(r, life), forGood: r.chance(0.4) },
  'lost CAs': () => ({ is: 'lose-ca' }),
  'power cuts': () => ({ is: 'evict-all' }),
  'renewed CAs': () => ({ is: 'renew-ca' }),
  meshes: () => ({ is: 'mesh' }),
  quotas: (r) => ({ is: 'quota', on: r.chance(0.6) }),
  minutes: (r) => ({ is: 'wait', seconds: r.pick([5, 30, 90]) }),
  rotations: drawSetRotation,
} satisfies Record<string, (r: Rng, life: SetLife) => SetEvent>;

export async function happensToSet(life: SetLife, event: SetEvent): Promise<void> {
  const { sim } = life;
  if (life.file.storage.includes('zonal')) life.spareNodes = 0;
  life.isZonal &&= life.file.storage.includes('zonal');
  life.mayNeedBackup ||= ['wipe', 'lose-node', 'restore'].includes(event.is);
  if (event.is === 'edit') life.file = { ...life.file, ...event.to };
  else if (event.is === 'take-back') [life.file] = life.applied;
  else if (event.is === 'apply') await applies(life, event.killedAt);
  else if (event.is === 'restore') await restores(life, event);
  else if (event.is === 'gitops') appliesManifests(life, event);
  else if (event.is === 'rotate') await setRotates(sim, fileText(life.file), event);
  else if (event.is === 'cordon') life.lostNodes.push(sim.cordon(event.pod));
  else if (event.is === 'wipe') sim.wipe(event.pod);
  else if (event.is === 'mount-late') sim.mountLate(event.pod);
  else if (event.is === 'lose-node') losesNode(life, event);
  else if (event.is === 'mesh') sim.rules.mesh = true;
  else if (event.is === 'nodes-back') for (const bringBack of life.lostNodes.splice(0)) bringBack();
  else if (event.is === 'lose-ca') sim.loseCa();
  else if (event.is === 'renew-ca') await renewsCa(sim);
  else if (event.is === 'evict-all') sim.evictAll();
  else if (event.is === 'quota') sim.rules.quota = event.on;
  else if (event.is === 'wait') sim.pass(event.seconds);
}

async function applies(life: SetLife, killedAt?: number): Promise<void> {
  const { sim, file, applied } = life;
  const replaces = life.isZonal
    ? titles(await planned(sim, fileText(file))).find((title) => title.includes('node is gone'))
    : undefined;
  if (replaces !== undefined)
    sim.wrong.push(`no-write-lost: the plan gives up a volume that its zone still has: ${replaces}`);
  await applyKilled(sim, fileText(file), killedAt);
  const left = titles(await planned(sim, fileText(file)));
  if (left.length === 0 && file !== applied[0]) applied.unshift(file);
  if (applied[0].version === file.version || !sim.versions().includes(applied[0].version.slice(1))) return;
  const back = await planned(sim, fileText({ ...file, version: applied[0].version }));
  if (titles(back).includes('set.change') && !left.includes('set.change'))
    sim.wrong.push('comes-to-its-end: the upgrade cannot be taken back, although a member has the old version');
}

function appliesManifests({ sim, applied }: SetLife, { back = 0, tracks }: Extract<SetEvent, { is: 'gitops' }>): void {
  const objects = etcdSetObjects(configOf(fileText(applied[back] ?? applied[0])));
  sim.kubectlApply(tracks === true ? objects.map(tracked) : objects);
}

async function renewsCa(sim: SimSet): Promise<void> {
  sim.pass(2);
  // A certificate is valid from five minutes before it is made.
  const clock = manualClock(new Date(sim.start().clock.now().getTime() + 300_000).toISOString());
  const ca = await createIssuer({ clock }).createCa({
    commonName: 'company',
    algorithm: 'ecdsa-p256',
    validitySeconds: 86_400,
  });
  sim.renewCa('company', ca.certificate);
  // All kubelets bring the certificates, so that the next command is not blamed for their effect.
  sim.pass(62);
}

/** Restores a backup of the version in etcd.yaml. Returns how the run ended. */
export function restoredIn({ sim, file }: SetLife, killedAt?: number): Promise<string> {
  return restored(sim, fileText(file), sim.start(killedAt), { etcdVersion: file.version.slice(1) });
}

/** Runs `keelson restore`. A restore that fails must have seen that before it has ended the members. Only a start shows whether etcd accepts a flag. */
async function restores(life: SetLife, { killedAt, reconciled }: Extract<SetEvent, { is: 'restore' }>): Promise<void> {
  const { sim, file, applied } = life;
  const ready = await readyIn(sim);
  if (reconciled === true) sim.reconcile({ replicas: applied[0].replicas });
  const ended = await restoredIn(life, killedAt);
  sim.reconcile(null);
  if (ended.startsWith('failed') && file.more !== WRONG_FLAG && ready.length > 0 && (await readyIn(sim)).length === 0)
    sim.wrong.push(`comes-to-its-end: a restore has ended all members, and has then ${ended}`);
}

function losesNode(life: SetLife, { pod, forGood }: Extract<SetEvent, { is: 'lose-node' }>): void {
  const bringBack = life.sim.loseNode(pod);
  if (forGood === true && life.spareNodes > 0) life.spareNodes -= 1;
  else life.lostNodes.push(bringBack);
}

export function setLineOf(event: SetEvent): string {
  switch (event.is) {
    case 'edit':
      return `etcd.yaml gets ${Object.entries(event.to)
        .map(([field, value]) =>
          field === 'more' ? String(value).slice(2) || 'no further settings' : `${field}: ${value}`,
        )
        .join(', ')}`;
    case 'take-back':
      return 'etcd.yaml is taken back to what was applied';
    case 'apply':
    case 'restore': {
      const killed = event.killedAt === undefined ? '' : ` (killed at write ${event.killedAt})`;
      return `keelson ${event.is}${killed}${'reconciled' in event && event.reconciled ? ', while GitOps sets the replicas' : ''}`;
    }
    case 'evict-all':
      return 'all pods are deleted';
    case 'mesh':
      return 'a service mesh puts its container into the pods';
    case 'rotate':
      return setRotationLine(event);
    case 'gitops':
      return `GitOps applies the manifests of the last complete apply${event.back === 1 ? ' but one' : ''} again${event.tracks === true ? ', with its own label' : ''}`;
    case 'cordon':
      return `the node of ${event.pod} takes no new pods`;
    case 'wipe':
      return `${event.pod} loses its data`;
    case 'mount-late':
      return `the node of ${event.pod} starts again, and mounts its disk late`;
    case 'lose-node':
      return `the node of ${event.pod} is deleted${event.forGood === true ? ' for good' : ''}`;
    case 'nodes-back':
      return 'the deleted and cordoned nodes come back';
    case 'lose-ca':
      return 'cert-manager loses the CA, and makes another one';
    case 'renew-ca':
      return 'the company’s CA gets another key, and cert-manager issues its certificates again';
    case 'quota':
      return `a quota that refuses the pods ${event.on ? 'comes' : 'goes'}`;
    case 'wait':
      return `${event.seconds} s pass`;
  }
}
