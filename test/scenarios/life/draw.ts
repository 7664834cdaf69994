import { hostId } from '../../../src/model/ids.ts';
import { clusterKeyNames } from '../../../src/ports/vault.ts';
import { type Cut, cutForms } from '../../../src/testing/sim/gate.ts';
import type { Away } from '../../../src/testing/sim/links.ts';
import { commandFaults } from '../../../src/testing/sim/machine.ts';
import { type Rng, rng } from '../../../src/testing/sim/random.ts';
import { driftNames, nodeDriftNames } from '../sim/drift.ts';
import { builders, type Fault } from '../sim/fault.ts';
import { backupFiles } from '../sim/restoring.ts';
import type { CallEvent, UnderFire } from '../sim/under-fire.ts';
import { type ConfigChange, type Shape, shapeOf } from '../sim/world.ts';
import { takeovers } from './desks.ts';
import { endpointEdits, withLocalBalancers } from './draw-endpoint.ts';
import { drawKeysShape, keyFeatures } from './draw-keys.ts';
import { drawMove } from './draw-move.ts';
import { drawOutage, outageFeatures } from './draw-outage.ts';
import { drawUse, useFeatures } from './draw-use.ts';
import { allListed, listed, membersOf, mistakes } from './edits.ts';
import { fits, type LifeEvent } from './events.ts';
import { vaultFiles } from './keys.ts';
import type { Born, Life } from './life.ts';

/** The settings that give the machines timers. */
const timerSettings = ['backups to a file server', 'renewal and maintenance by the machines'] as const;

/** The settings that an operator changes. keelson refuses some of them. */
const settings: [ConfigChange, ...ConfigChange[]] = [
  'an argument of the API server',
  'an argument of the scheduler',
  'a name of the API server',
  'an argument of etcd',
  'a field of the kubelet',
  'a field of kube-proxy',
  'what nodes are given',
  'the port of the API server',
  'the address of etcd-1',
  'backups by the machines',
  'monitoring and add-ons',
  'people and namespaces',
  'fewer people and namespaces',
  'five workers at a time',
  'the repository of images',
  'the pod network',
  'the cgroup driver',
  ...timerSettings,
  ...mistakes,
];

const DAY = 86_400_000;

/** Everything that can happen in a life. Each seed draws which of these do, and how often. */
const features = {
  apply: () => ({ is: 'apply', cuts: [], events: [] }),
  'apply under fire': (r, life) => ({ is: 'apply', ...underFire(r, life) }),
  'two operators': (r) => {
    const at = callNumber(r);
    const pause = { at, is: 'pause' as const, ms: 20_000 + r.below(300_000) };
    return { is: 'apply', cuts: [], events: r.chance(0.7) ? [pause] : [], rival: { at, steals: r.chance(0.8) } };
  },
  'more machines': (r) => ({ is: 'edit', edit: { adds: r.pick(['cp', 'etcd', 'worker', 'lb']) } }),
  'fewer machines': (r, { shape }) => ({ is: 'edit', edit: { removes: oneOf(r, allListed(shape)) } }),
  'others in their place': (r, { shape, sim }) => {
    const silent = membersOf(shape).filter((host) => !sim.answers(hostId(host)));
    const replaces = silent.length === 0 && r.chance(0.3) ? membersOf(shape) : silent;
    return replaces.length === 0 ? null : { is: 'edit', edit: { replaces } };
  },
  settings: (r, { shape: { changed = [] } }) =>
    r.chance(0.3) && changed[0] !== undefined
      ? { is: 'edit', edit: { restores: changed[r.below(changed.length)] ?? changed[0] } }
      : { is: 'edit', edit: { changes: r.pick(settings) } },
  encryption: (r, life) =>
    life.shape.encryption !== undefined && r.chance(0.6)
      ? { is: 'run', intent: { kind: 'rotate', encryption: true }, ...underFire(r, life) }
      : { is: 'edit', edit: { encrypts: r.pick([['secrets'], ['secrets', 'configmaps'], []]) } },
  'take back': () => ({ is: 'take-back' }),
  colleagues: (r) => ({ is: 'colleague', at: r.pick(['desk', 'desk-2', 'desk-3']), takes: r.pick(takeovers) }),
  upgrades: (r, { shape }) =>
    shape.version === undefined ? null : { is: 'edit', edit: { version: r.pick(['v1.36.3', 'v1.36.3', 'v1.35.4']) } },
  backups: () => ({ is: 'back-up' }),
  renewals: (r, life) => ({ is: 'renew', ...underFire(r, life) }),
  restore: (r, life) => {
    const file = r.chance(0.6) ? r.pick(backupFiles) : undefined;
    return { is: 'restore', ...(file === undefined ? {} : { file, whole: file === 'latest' }), ...underFire(r, life) };
  },
  undo: (r, life) => ({ is: 'run', intent: { kind: 'put-back' }, ...underFire(r, life) }),
  'discard old data': () => ({ is: 'run', intent: { kind: 'discard-old' }, cuts: [], events: [] }),
  reboots: (r, life) => {
    const hosts = [hostId(oneOf(r, allListed(life.shape)))];
    return { is: 'run', intent: { kind: 'reboot', which: 'named', hosts }, ...underFire(r, life) };
  },
  absences: (r, { shape }) => strikes(absence(r, oneOf(r, allListed(shape)))),
  wipes: (r, { shape }) => strikes({ is: 'wipe', host: oneOf(r, membersOf(shape)) }),
  disasters: (r, { shape }) => {
    const spared = oneOf(r, membersOf(shape));
    const away = strikes({ is: 'power-off', host: spared, backMs: r.pick([900_000, 3 * DAY]) });
    const others = membersOf(shape).filter((host) => host !== spared);
    return [{ is: 'wait', ms: 60_000 }, away, ...others.map((host) => strikes({ is: 'wipe', host }))];
  },
  deaths: (r, { shape }) => strikes({ is: 'destroy', host: oneOf(r, allListed(shape)) }),
  'new machines': (r, life) => (life.dead.length === 0 ? null : strikes({ is: 'replace', host: oneOf(r, life.dead) })),
  drifts: (r, { shape }) => strikes(drift(r, oneOf(r, allListed(shape)))),
  kubectl: (r, { shape }) => {
    const host = oneOf(r, [...listed(shape, 'cp'), ...listed(shape, 'worker')]);
    return host === '' ? null : strikes({ is: 'kubectl', verb: 'delete node', host });
  },
  'kubeadm reset': (r, { shape }) => {
    const host = oneOf(r, [...listed(shape, 'cp'), ...listed(shape, 'worker')]);
    return host === '' ? null : { is: 'kubeadm-reset', host };
  },
  'failing commands': (r, { shape }) => {
    const host = oneOf(r, allListed(shape));
    const builder = builders[r.below(builders.length)] ?? 'machine';
    return strikes({ is: 'command-fails', host, builder, fault: r.pick(commandFaults), times: 1 + r.below(3) });
  },
  'power cuts': (r) => ({ is: 'power-cut', backMs: 1_000 + r.below(r.chance(0.3) ? 600_000 : 20_000) }),
  'load balancers': (r) => ({ is: 'edit', edit: { balancer: r.pick(['services', 'pods', 'hosts', 'kube-vip']) } }),
  'pairs apart': (r, { shape }) => {
    const hosts = [oneOf(r, allListed(shape)), oneOf(r, allListed(shape))] as const;
    return { is: 'apart', hosts, ms: 5_000 + r.below(600_000) };
  },
  splits: (r, { shape }) => {
    const near = allListed(shape).filter(() => r.chance(0.4));
    return near.length === 0 ? null : { is: 'split', near, ms: 60_000 + r.below(3_600_000) };
  },
  'own clock': (r) => ({ is: 'own-clock', aheadMs: r.pick([-1, 1]) * r.pick([90_000, 7_200_000, 30 * DAY]) }),
  'full disks': (r, { shape }) => ({ is: 'full-disk', host: oneOf(r, allListed(shape)) }),
  clocks: (r, { shape, sim }) => {
    const wrong = [...sim.machines.values()].find(({ clockSkewMs }) => clockSkewMs !== 0);
    if (wrong !== undefined && r.chance(0.5)) return { is: 'clock', host: wrong.id, aheadMs: 0 };
    const aheadMs = r.pick([-1, 1, 1]) * r.pick([90_000, 7_200_000, 30 * DAY, 30 * DAY]);
    return { is: 'clock', host: oneOf(r, allListed(shape)), aheadMs };
  },
  'machines given away': (r, { shape }) => ({ is: 'given-away', host: oneOf(r, allListed(shape)) }),
  'long absences': (r, { shape }) =>
    strikes({ is: 'power-off', host: oneOf(r, allListed(shape)), backMs: (3 + r.below(400)) * DAY }),
  'from member': () => ({ is: 'from-member' }),
  reset: (r, life) => (r.chance(0.2) ? { is: 'reset', ...underFire(r, life) } : null),
  unlock: () => ({ is: 'unlock' }),
  minutes: (r) => ({ is: 'wait', ms: 1_000 + r.below(120_000) }),
  months: (r) => ({ is: 'age', days: r.pick([1, 1, 30, 200, 310, 350, 366]) }),
  rotations: (r, life) => {
    if (life.sim.vault.identity?.history !== undefined && r.chance(0.2))
      return { is: 'vault-file', file: r.pick(vaultFiles), becomes: r.pick(['missing', 'stale'] as const) };
    const begun = life.sim.vault.keyRotation?.keys.keys();
    const drawn = life.shape.nodes === undefined || r.chance(0.3) ? [] : clusterKeyNames.filter(() => r.chance(0.7));
    const keys = begun !== undefined && r.chance(0.9) ? [...begun] : drawn;
    const flags = r.chance(0.2) ? { undo: true as const } : r.chance(0.2) ? { stolen: true as const } : {};
    const intent = { kind: 'rotate' as const, ...flags, ...(keys.length === 0 ? {} : { keys }) };
    return { is: 'run', intent, ...(r.chance(0.5) ? underFire(r, life) : { cuts: [], events: [] }) };
  },
} satisfies Record<string, (r: Rng, life: Life) => LifeEvent | readonly LifeEvent[] | null>;
const allFeatures = { ...features, ...useFeatures, ...keyFeatures, ...outageFeatures };
type Feature = keyof typeof allFeatures;

/** The share of the lives whose cluster is in use. */
const IN_USE = 0.25;
/** The share of the other lives that are mostly about keys. */
const OF_KEYS = 0.2;
/** The share of the remaining lives that begin with a machine that is down for weeks. */
const WITH_OUTAGE = 0.2;
/** The share of the rest that begin with new addresses. */
const WITH_MOVE = 0.15;
/** Lower seeds have no outage and no move: `tools/soak.long.test.ts` relies on them to find its faults soon. */
const FIRST_OUTAGE = 100;

const commands = ['apply', 'apply under fire', 'apply under fire', 'two operators'] as const;
const rescues = ['others in their place', 'restore', 'from member', 'apply'] as const;

/** This table lists the features that are likely to follow each feature. Most faults need such a chain: people react to what has just happened, and one trouble brings the next. */
const sequels: Readonly<Partial<Record<Feature, readonly [Feature, ...Feature[]]>>> = {
  'more machines': commands,
  'fewer machines': commands,
  'load balancers': commands,
  upgrades: [...commands, 'settings'],
  settings: commands,
  encryption: [...commands, 'encryption', 'colleagues'],
  drifts: commands,
  'others in their place': ['restore', 'apply under fire'],
  'apply under fire': ['take back', 'fewer machines', 'deaths', 'restore', 'months', 'months'],
  'take back': ['apply', 'restore'],
  restore: ['restore', 'undo', 'colleagues', 'apply'],
  colleagues: ['restore', 'apply'],
  splits: ['others in their place', 'restore'],
  absences: [...rescues, 'wipes'],
  'long absences': [...rescues, 'wipes'],
  disasters: ['restore', ...rescues],
  deaths: [...rescues, 'deaths'],
  wipes: [...rescues, 'wipes', 'absences'],
  'machines given away': rescues,
  'kubeadm reset': rescues,
  'full disks': ['restore', 'apply'],
  'the next version': [...commands, 'overloaded API servers', 'more machines'],
  'workers stay behind': ['more workers', 'months', 'all machines reboot', 'apply'],
  'overloaded API servers': ['apply', 'all machines reboot'],
  'more workers': ['workers stay behind', 'apply'],
  thefts: ['a member leaves', 'restore', 'rotations'],
  'whole rotations': ['restore', 'a colleague restores'],
  'etcd grows': ['a colleague restores'],
  clocks: ['months'],
  months: ['clocks', 'months', 'apply under fire'],
};

const shapes = [
  '3',
  '3',
  '1',
  '5',
  'stacked-1+1',
  'stacked-3+1',
  'stacked-3+1',
  'external-3+1+1',
  'external-3+2+1',
  'stacked-3+1@services',
  'stacked-3+1@pods',
  'stacked-3+1@hosts:2',
  'external-3+2+1@kube-vip',
] as const;

/** What a seed decides before the life begins. */
export interface Fate extends Born {
  /** The number of events. */
  length: number;
  draw: (life: Life) => LifeEvent;
  /** The features that are on. */
  on: readonly string[];
}

export function fateOf(seed: number): Fate {
  const r = rng(Math.imul(seed, 2_654_435_761) ^ 0x3c6ef372);
  const text = r.pick(shapes);
  const changesVersion = text.includes('-') && r.chance(0.3);
  const plain: Shape = changesVersion
    ? {
        ...shapeOf(text, text.includes('@') ? 'packages' : r.pick(['bundle', 'packages'])),
        version: r.pick(['v1.35.4', 'v1.36.3']),
      }
    : shapeOf(text, 'preinstalled');
  // The simulation's bundle does not bring the program age.
  const empty = r.chance(0.25) && plain.source !== 'bundle' ? { ...plain, changed: timerSettings } : plain;
  const ofUse = rng(Math.imul(seed, 2_246_822_519) ^ 0x510e527f);
  const use = ofUse.chance(IN_USE) ? drawUse(ofUse) : null;
  const isOfKeys = use === null && ofUse.chance(OF_KEYS);
  const ofOutage = rng(Math.imul(seed, 3_266_489_917) ^ 0x6a09e667);
  const hasOutage = seed >= FIRST_OUTAGE && use === null && !isOfKeys && ofOutage.chance(WITH_OUTAGE);
  const outage = hasOutage ? drawOutage(ofOutage) : null;
  const hasMove = seed >= FIRST_OUTAGE && use === null && !isOfKeys && !hasOutage && ofOutage.chance(WITH_MOVE);
  const start = use ?? outage ?? (hasMove ? drawMove(ofOutage) : null);
  const shape = start?.shape ?? (isOfKeys ? drawKeysShape(ofUse) : empty);
  const names = Object.keys(features) as Feature[];
  // Swarm testing: what is rare among everything comes up often where most other things are absent.
  const share = r.pick(use === null && !isOfKeys ? [0.2, 0.4, 0.6] : [0.05, 0.1, 0.3]);
  // Timers matter only where time passes, and can go wrong.
  const needed: readonly Feature[] = shape.changed !== timerSettings ? [] : ['months', 'clocks', 'drifts'];
  const on = names.filter(
    (name) => name.startsWith('apply') || needed.includes(name) || r.chance(name === 'months' ? 0.8 : share),
  );
  if (use !== null) on.push(...(Object.keys(useFeatures) as Feature[]).filter(() => r.chance(0.8)));
  if (outage !== null) on.push(...(Object.keys(outageFeatures) as Feature[]));
  if (isOfKeys)
    on.push(
      ...([...Object.keys(keyFeatures), 'restore', 'backups', 'encryption'] as Feature[]).filter(() => r.chance(0.7)),
    );
  const weighted = on.flatMap((name) => Array<Feature>(r.pick([1, 1, 2, 4])).fill(name));
  const chains = r.pick([0, 0.4, 0.7]);
  let last: Feature = 'apply';
  const next = ({ sim: { vault } }: Life): Feature => {
    // A rotation needs three commands to come to its end.
    if ((vault.rotation || vault.keyRotation) && r.chance(0.4)) return 'rotations';
    const likely = sequels[last];
    return likely !== undefined && r.chance(chains) ? r.pick(likely) : (weighted[r.below(weighted.length)] ?? 'apply');
  };
  /** The events that the last feature has drawn, and that have not happened yet. */
  const coming: LifeEvent[] = [...(start?.first ?? [])];
  const drawEndpoint = endpointEdits(seed);
  const draw = (life: Life): LifeEvent => {
    const edit = coming.length === 0 ? drawEndpoint(life) : null;
    if (edit !== null && fits(life, edit)) return edit;
    let feature = last;
    for (let tries = 0; tries < 20; tries += 1) {
      if (coming.length === 0) {
        feature = next(life);
        coming.push(...[allFeatures[feature](r, life) ?? []].flat());
      }
      const event = coming.shift();
      if (event === undefined || !fits(life, event)) continue;
      // Simulated machines follow cluster.yaml, so an old checkout would move them back.
      if (hasMove && event.is === 'colleague' && event.takes === 'nothing') continue;
      last = feature;
      return event;
    }
    return { is: 'apply', cuts: [], events: [] };
  };
  const isNew = start === null && !isOfKeys && rng(seed ^ 0x1f83d9ab).chance(0.2);
  const isPlain = shape === plain && !changesVersion && ['stacked-3+1', 'external-3+2+1'].includes(text);
  const isAdopted = isPlain && !isNew && rng(seed ^ 0x5be0cd19).chance(0.5);
  // An adopted cluster has a pod network that keelson has not installed.
  const first: Shape = isAdopted ? { ...shape, changed: ['the pod network'] } : withLocalBalancers(seed, shape);
  return {
    seed,
    shape: first,
    isNew,
    isAdopted,
    length: coming.length + 3 + r.below(outage === null ? 15 : 6),
    draw,
    on,
  };
}

/** A call of a command: the early ones are as probable as all the late ones together. */
function callNumber(r: Rng): number {
  return Math.ceil(Math.exp(r.next() * Math.log(1_300)));
}

function underFire(r: Rng, life: Life): UnderFire {
  const cut = (): Cut => ({
    at: r.chance(0.5) ? callNumber(r) : 1 + r.below(600),
    form: r.pick(cutForms),
    ...(r.chance(0.35) ? { survived: true } : {}),
  });
  const event = (): CallEvent => {
    const [at, host] = [callNumber(r), oneOf(r, allListed(life.shape))];
    if (r.chance(0.1)) return { at, is: 'interrupt' };
    return { at, ...(r.chance(0.25) && !life.dead.includes(host) ? drift(r, host) : absence(r, host)) };
  };
  return { cuts: r.chance(0.7) ? [cut()] : [], events: r.chance(0.4) ? [event()] : [] };
}

function drift(r: Rng, host: string): Fault {
  return { is: 'drift', host, drift: host.startsWith('cp-') ? r.pick(nodeDriftNames) : r.pick(driftNames) };
}

function absence(r: Rng, host: string): Fault {
  const ms = 2_000 + r.below(r.chance(0.2) ? 900_000 : 90_000);
  const from: Away = r.pick(['operator', 'peers', 'everybody']);
  if (r.chance(0.1)) return { is: 'slow', host, ms: 100 + r.below(4_000) };
  return r.chance(0.5) ? { is: 'power-off', host, backMs: ms } : { is: 'cut-off', host, from, ms };
}

function strikes(fault: Fault): LifeEvent {
  return { is: 'fault', fault };
}

function oneOf(r: Rng, names: readonly string[]): string {
  return names[r.below(names.length)] ?? '';
}
