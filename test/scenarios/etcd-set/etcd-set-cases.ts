import { expect } from 'vitest';
import type { EtcdClusterConfig } from '../../../src/config/etcd-cluster/schema.ts';
import { parseEtcdCluster } from '../../../src/config/parse.ts';
import { digestOf } from '../../../src/model/canonical-json.ts';
import { asKeelsonError } from '../../../src/model/errors.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import { KUBERNETES } from '../../../src/model/ids.ts';
import type { KubeObject } from '../../../src/model/kube-object.ts';
import { apply as applyTo } from '../../../src/operations/apply.ts';
import type { EtcdClusterContext } from '../../../src/operations/etcd-cluster/open.ts';
import { applyEtcdCluster, planEtcdCluster, type SetIntent } from '../../../src/operations/etcd-cluster/run.ts';
import { readEtcdClusterStatus } from '../../../src/operations/etcd-cluster/status.ts';
import { setTarget } from '../../../src/operations/etcd-cluster/target.ts';
import type { RunReport } from '../../../src/operations/reports/run-report.ts';
import type { Plan } from '../../../src/plan/types.ts';
import type { LockHolder } from '../../../src/ports/host.ts';
import type { RunStore } from '../../../src/ports/run-store.ts';
import { type SimProcess, type SimSet, simSet } from '../../../src/testing/sim/etcd-set.ts';
import { portWith } from '../../../src/testing/world.ts';
import { issuer } from '../sim/world.ts';

const signal = new AbortController().signal;

const ALL_TLS = '{ clients: true, peers: true }';
const NO_TLS = '{ clients: false, peers: false }';

export const BACKUP = ', backup: { image: "tools:1", schedule: 6h, to: [{ kind: ssh, url: "backup@10.0.0.9:/srv" }] }';

export function textOf({
  replicas = 3,
  tls = NO_TLS,
  storage = '{ size: 8Gi }',
  more = '',
  version = 'v3.6.8',
}): string {
  return `apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd }
spec: { replicas: ${replicas}, version: ${version}, storage: ${storage}, tls: ${tls}${more} }
`;
}

const owner: Omit<LockHolder, 'run' | 'fence' | 'since'> = {
  command: 'apply',
  user: 'ops',
  operator: 'desk',
  operatorMachineId: 'm',
  operatorBootId: 'b',
  pid: 7,
  pidStart: '1',
};

/** Members get another issuer in three runs. One before them ends what an interrupted run has left. */
const MOST_RUNS = 5;

const authorities = await Promise.all(
  Array.from({ length: 8 }, async (_, n) => {
    const ca = { commonName: `ca-${n}`, algorithm: 'ecdsa-p256', validitySeconds: 86_400 } as const;
    return (await issuer.createCa(ca)).certificate;
  }),
);

let runs = 0;
function nextHex(): string {
  runs += 1;
  return String(runs).padStart(6, '0');
}

export function configOf(text: string): EtcdClusterConfig {
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  if (!parsed.ok) throw new Error('the file is wrong');
  return parsed.config;
}

export function contextOf(
  { kube, etcd, asPeer, asVault, vault, pki, clock, sendToPod }: SimProcess,
  text: string,
): EtcdClusterContext {
  const config = configOf(text);
  return {
    config,
    text,
    identityFile: '/nonexistent',
    folder: '/nonexistent',
    configFolder: '/nonexistent',
    configDigest: digestOf(config),
    kube,
    etcd,
    asPeer,
    asVault,
    pki,
    vault,
    clock,
    random: { uuid: () => 'u', hex: nextHex },
    runStore: portWith<RunStore<RunEvent, Plan>>('run store', {
      open: async () => ({ append: async () => undefined, close: async () => undefined }),
      savePlan: async () => undefined,
      findUnmasked: async () => [],
    }),
    // Whoever had the lock before is dead: each test has one process at a time.
    operator: async () => ({ owner, isDead: () => true }),
    sendToPod,
    [Symbol.asyncDispose]: async () => undefined,
  };
}

export async function planned(
  sim: SimSet,
  text: string,
  intent: SetIntent = 'apply',
): Promise<Plan | readonly string[]> {
  const { result } = await planEtcdCluster(contextOf(sim.start(), text), signal, intent);
  return result.ok ? result.plan : result.refusals.map(({ code }) => code);
}

/** `keelson apply --yes --skip-backup`. Returns how the last run ended, or why there was none. */
export async function apply(sim: SimSet, text: string, process: SimProcess = sim.start()): Promise<string> {
  const target = setTarget(contextOf(process, text));
  let rounds = 0;
  const confirm = async (): Promise<boolean> => {
    rounds += 1;
    return rounds <= MOST_RUNS;
  };
  const ran: string[] = [];
  const report = async ({ outcome }: RunReport): Promise<void> => {
    ran.push(outcome);
  };
  try {
    return (
      (await applyTo(target, { confirm, report, skipBackup: true }))?.outcome ?? `not done after ${MOST_RUNS} runs`
    );
  } catch (error) {
    const { code, message, details } = asKeelsonError(error);
    const last = ran.at(-1);
    if (last !== undefined) return `${last}: ${message}`;
    return details.findings?.map((found) => found.code).join() ?? code;
  }
}

export async function warned(sim: SimSet, text: string): Promise<readonly string[]> {
  const { result } = await planEtcdCluster(contextOf(sim.start(), text), signal);
  return result.warnings.map(({ code }) => code);
}

/** Returns what `keelson status` finds. */
export async function found(sim: SimSet, text: string): Promise<readonly string[]> {
  const { findings } = await readEtcdClusterStatus(contextOf(sim.start(), text), signal);
  return findings.map(({ code, message }) => `${code}: ${message}`);
}

/** Removes an etcd. Returns how the run ended. */
export async function reset(sim: SimSet, text: string): Promise<string> {
  const plan = await planned(sim, text, 'reset');
  const ended = 'steps' in plan ? await run(sim.start(), text, plan, 'reset') : plan.join();
  if (ended === 'done') sim.wasReset();
  return ended;
}

interface BackupOrigin {
  clusterUid?: string;
  etcdVersion?: string;
  retired?: { folder: string; isThere: boolean };
}

/** Gives the etcd the data of a backup, until the process is killed. Returns how the run ended. */
export async function restored(
  sim: SimSet,
  text: string,
  process: SimProcess = sim.start(),
  { clusterUid = '', etcdVersion = '3.6.8', ...more }: BackupOrigin = {},
): Promise<string> {
  const backup = { file: 'b', sha256: '', bytes: 1, cluster: 'default.etcd', clusterUid, etcdVersion };
  const at = process.clock.now().toISOString();
  const intent = { backup: { ...backup, createdAt: '2025-12-31T00:00:00Z', revision: '7' }, at, ...more };
  const { result } = await planEtcdCluster(contextOf(process, text), signal, intent);
  if (!result.ok) return result.refusals.map(({ code }) => code).join();
  return Promise.race([run(process, text, result.plan, intent), process.died.then(() => 'killed')]);
}

export const WITH_BACKUPS = textOf({ more: BACKUP });

async function run(process: SimProcess, text: string, plan: Plan, intent: SetIntent = 'apply'): Promise<string> {
  const context = contextOf(process, text);
  const request = {
    approved: plan,
    emit: () => undefined,
    note: () => undefined,
    signals: { cancel: signal, stop: signal },
  };
  const ran = await applyEtcdCluster(context, await context.operator('apply'), request, intent);
  return ran === 'nothing-to-do' ? ran : `${ran.outcome}${ran.error === undefined ? '' : `: ${ran.error.message}`}`;
}

/** Applies until the process is killed. Returns how often it has written; it may come to its end before. */
export async function applyKilled(sim: SimSet, text: string, killedAt?: number): Promise<number> {
  const process = sim.start(killedAt);
  await Promise.race([process.died, apply(sim, text, process)]);
  return process.writes();
}

export const titles = (plan: Awaited<ReturnType<typeof planned>>) =>
  'steps' in plan ? plan.steps.map(({ title }) => title) : plan;

/** Returns an object with the label by which Argo CD tracks it. */
export function tracked(object: KubeObject): KubeObject {
  const labels = { ...object.metadata.labels, 'app.kubernetes.io/instance': 'platform' };
  return { ...object, metadata: { ...object.metadata, labels } };
}

export const newSet = (): SimSet => simSet('etcd', { issuer, authorities });

export async function founded(text = textOf({})): Promise<SimSet> {
  const sim = newSet();
  expect(await apply(sim, text)).toBe('done');
  return sim;
}

/** Returns the names of the members that serve. */
export async function readyIn(sim: SimSet): Promise<string[]> {
  const pods = await sim
    .start()
    .kube.list({ on: KUBERNETES, signal }, { apiVersion: 'v1', kind: 'Pod' }, { limit: 99 });
  const isReady = ({ status }: KubeObject) =>
    (status as { conditions?: { type: string; status: string }[] } | undefined)?.conditions?.some(
      (one) => one.type === 'Ready' && one.status === 'True',
    );
  return pods.is === 'ok' ? pods.objects.filter(isReady).map(({ metadata }) => metadata.name) : [];
}

const HELD = 'stop the StatefulSet from restarting members by itself';
/** The StatefulSet and its three pods get other settings. */
const RENEWED = ['change StatefulSet etcd', ...[2, 1, 0].map((n) => `restart etcd-${n} with the new settings`), HELD];

export interface Case {
  title: string;
  from: string | null;
  to: string;
  befalls?: ((sim: SimSet) => void) | undefined;
  steps: readonly string[];
}

export const cases: readonly Case[] = [
  {
    title: 'the founding',
    from: null,
    to: textOf({}),
    steps: [
      'create Service etcd',
      'create ConfigMap etcd-bootstrap',
      'create PodDisruptionBudget etcd',
      'create NetworkPolicy etcd',
      'create StatefulSet etcd',
      'wait until all members are ready',
      'forbid members to start without data',
    ],
  },
  {
    title: 'another argument',
    from: textOf({}),
    to: textOf({ more: ', extraArgs: [{ name: snapshot-count, value: "5000" }]' }),
    steps: RENEWED,
  },
  {
    title: 'two more members',
    from: textOf({}),
    to: textOf({ replicas: 5 }),
    steps: [
      'change StatefulSet etcd',
      'add etcd-3 to etcd',
      'add etcd-4 to etcd',
      HELD,
      'wait until all members are ready',
    ],
  },
  {
    title: 'two members less',
    from: textOf({ replicas: 5 }),
    to: textOf({ replicas: 3 }),
    steps: ['take etcd-4 out of etcd', 'take etcd-3 out of etcd', HELD],
  },
  {
    title: 'TLS switched on',
    from: textOf({}),
    to: textOf({ tls: ALL_TLS }),
    steps: [
      'create Issuer etcd-selfsigned',
      'create Certificate etcd-ca',
      'create Issuer etcd-ca',
      'create Certificate etcd-server',
      'create Certificate etcd-client',
      'wait until the certificates are issued',
      ...RENEWED,
    ],
  },
  {
    title: 'another issuer',
    from: textOf({ tls: ALL_TLS }),
    to: textOf({ tls: '{ issuer: { kind: ClusterIssuer, name: company } }' }),
    steps: [
      'create Certificate etcd-other',
      'wait until the certificates are issued',
      'publish the CAs that members trust',
      ...RENEWED,
    ],
  },
  {
    title: 'keelson as the issuer',
    from: textOf({ tls: ALL_TLS }),
    to: textOf({ tls: '{ issuer: keelson }' }),
    steps: ['issue certificate etcd-other', 'publish the CAs that members trust', ...RENEWED],
  },
  {
    title: 'cert-manager as the issuer, after keelson',
    from: textOf({ tls: '{ issuer: keelson }' }),
    to: textOf({ tls: ALL_TLS }),
    steps: [
      'create Issuer etcd-selfsigned',
      'create Certificate etcd-ca',
      'create Issuer etcd-ca',
      'create Certificate etcd-other',
      'wait until the certificates are issued',
      'publish the CAs that members trust',
      ...RENEWED,
    ],
  },
  {
    title: 'a CA that has another key',
    from: textOf({ tls: ALL_TLS }),
    to: textOf({ tls: ALL_TLS }),
    befalls: (sim) => sim.loseCa(),
    steps: [
      'create Certificate etcd-other',
      'wait until the certificates are issued',
      'publish the CAs that members trust',
      ...RENEWED,
      'have certificate etcd-server issued by the new CA',
      'have certificate etcd-client issued by the new CA',
      'wait until all members show their new certificates',
    ],
  },
  {
    title: 'larger volumes',
    from: textOf({ storage: '{ size: 8Gi, storageClass: elastic }' }),
    to: textOf({ storage: '{ size: 16Gi, storageClass: elastic }' }),
    steps: [
      'change StatefulSet etcd',
      'let volume etcd-data-etcd-0 grow',
      'let volume etcd-data-etcd-1 grow',
      'let volume etcd-data-etcd-2 grow',
    ],
  },
  {
    title: 'volumes of another class',
    from: textOf({ storage: '{ size: 8Gi, storageClass: slow }' }),
    to: textOf({ storage: '{ size: 8Gi, storageClass: fast, wal: { size: 2Gi, storageClass: fast } }' }),
    steps: [
      'change StatefulSet etcd',
      'replace etcd-2 by a member with other volumes',
      'replace etcd-1 by a member with other volumes',
      'replace etcd-0 by a member with other volumes',
      HELD,
    ],
  },
  {
    title: 'TLS switched off',
    from: textOf({ tls: ALL_TLS }),
    to: textOf({}),
    steps: RENEWED,
  },
  {
    title: 'backups on a schedule',
    from: textOf({}),
    to: textOf({ more: BACKUP }),
    steps: ['schedule backups'],
  },
  {
    title: 'backups that go elsewhere, while TLS is switched on',
    from: textOf({ more: BACKUP }),
    to: textOf({ more: BACKUP.replace('10.0.0.9', '10.0.0.10'), tls: '{ issuer: keelson }' }),
    steps: ['issue certificate etcd-server', 'issue certificate etcd-client', ...RENEWED, 'schedule backups'],
  },
  {
    title: 'no backups any more',
    from: textOf({ more: BACKUP }),
    to: textOf({}),
    steps: ['remove CronJob etcd-backup', 'remove Secret etcd-backup'],
  },
  {
    title: 'a lost volume',
    from: textOf({}),
    to: textOf({}),
    befalls: (sim) => sim.wipe('etcd-1'),
    steps: ['replace etcd-1, whose data is gone', 'wait until all members are ready'],
  },
  {
    title: 'two lost volumes',
    from: textOf({ replicas: 5 }),
    to: textOf({ replicas: 5 }),
    befalls: (sim) => {
      sim.wipe('etcd-1');
      sim.wipe('etcd-2');
    },
    steps: [
      'replace etcd-1, whose data is gone',
      'replace etcd-2, whose data is gone',
      'wait until all members are ready',
    ],
  },
  {
    title: 'a lost node',
    from: textOf({}),
    to: textOf({}),
    befalls: (sim) => sim.loseNode('etcd-1'),
    steps: ['replace etcd-1, whose node is gone', 'wait until all members are ready'],
  },
];

export async function begun({ from, befalls }: Pick<Case, 'from' | 'befalls'>): Promise<SimSet> {
  const sim = from === null ? simSet('etcd', { issuer, authorities }) : await founded(from);
  befalls?.(sim);
  return sim;
}
