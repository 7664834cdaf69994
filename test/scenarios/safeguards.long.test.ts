import { describe, expect, it } from 'vitest';
import { KeelsonError } from '../../src/model/errors.ts';
import { hostId } from '../../src/model/ids.ts';
import { apply, preview } from '../../src/operations/apply.ts';
import { restoreIntent } from '../../src/operations/backup/restore.ts';
import { backUpToTargets } from '../../src/operations/backup/to-targets.ts';
import { checkCluster } from '../../src/operations/check.ts';
import type { OperationDeps } from '../../src/operations/deps.ts';
import { prepare } from '../../src/operations/prepare.ts';
import { previewReboot, reboot } from '../../src/operations/reboot.ts';
import { release } from '../../src/operations/release/release.ts';
import { restore } from '../../src/operations/restore/restore.ts';
import { previewRotation, rotate } from '../../src/operations/rotate.ts';
import { type CommandRequest, UNINTERRUPTED } from '../../src/operations/run/command.ts';
import type { Subject } from '../../src/operations/run/run.ts';
import { reset } from '../../src/operations/run-reset.ts';
import { type Safeguard, safeguards } from '../../src/operations/safeguards.ts';
import type { Target } from '../../src/operations/target.ts';
import { finishAdoption } from '../../src/operations/unmanaged/end-adoption.ts';
import type { Intent } from '../../src/plan/types.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { runningCluster } from './sim/founded.ts';
import { asked, byHand, having } from './sim/having.ts';
import { podWebhook, withOtherNetwork } from './sim/other-network.ts';
import { backUp, backups } from './sim/restore.ts';
import { contextOf, targetIn } from './sim/target.ts';
import { type Shape, shapeOf, subjectOf } from './sim/world.ts';

// Each command meets each danger. The types demand a line for a new intent, and a danger for a new safeguard.

/** `revoke` is a part of `apply`, and `rebuild` is a flag of it. */
type CommandName = Exclude<Intent['kind'], 'revoke'> | 'rebuild';

const commands: Record<CommandName, (target: Target, request: CommandRequest) => Promise<unknown>> = {
  apply,
  rebuild: (target, request) => apply(target, { ...request, rebuild: ['worker-0'] }),
  prepare,
  release,
  reset,
  rotate,
  reboot: (target, request) => reboot(target, { ...request, all: true }),
  adopt: (target, request) => finishAdoption(target, { ...request, file: '/nonexistent', signals: UNINTERRUPTED }),
  'back-up': backUpToTargets,
  restore: (target, request) => restore(target, { ...request, file: 'lab.backup' }),
  survivors: (target, request) => restore(target, { ...request, fromMember: true }),
  'put-back': (target, request) => restore(target, { ...request, undo: true }),
  'discard-old': (target, request) => restore(target, { ...request, discardOld: true }),
};

interface Danger {
  shape: Shape;
  /** Prepares the cluster, and returns cluster.yaml with its pending edit. */
  arrange: (sim: SimCluster) => Subject;
  deps?: Partial<OperationDeps>;
  /** The kinds of step that meet the danger. */
  steps: readonly string[];
  code: string;
  /** The commands that are known to plan these steps. */
  stops: readonly CommandName[];
}

const small = shapeOf('stacked-1+1', 'preinstalled');
const older = { ...shapeOf('stacked-1+1', 'packages'), version: 'v1.35.4' };
const etcd = { ...shapeOf('3', 'packages'), etcdTag: 'v3.6.11' };
const larger = { ...small, nodes: { topology: 'stacked', controlPlanes: 1, workers: 2 } } as const;

function blockDrains(sim: SimCluster): void {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'db', uid: 'db', controller: true }];
  const metadata = { name: 'db', namespace: 'default', labels: { app: 'db' }, ownerReferences };
  byHand(
    sim,
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { nodeName: 'worker-0', containers: [{ name: 'a' }] },
      status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
    },
    {
      apiVersion: 'policy/v1',
      kind: 'PodDisruptionBudget',
      metadata: { name: 'db', namespace: 'default' },
      spec: { selector: { matchLabels: { app: 'db' } }, minAvailable: 1 },
      status: { disruptionsAllowed: 0, currentHealthy: 1, desiredHealthy: 1, expectedPods: 1 },
    },
  );
}

const dangers: Record<Safeguard, Danger> = {
  preflight: {
    shape: small,
    arrange: (sim) => {
      const subject = subjectOf(larger);
      sim.reconfigure(subject.config);
      for (const [id, machine] of sim.machines) if (id === 'worker-1') machine.clockSkewMs = 400_000;
      return subject;
    },
    steps: ['worker-join'],
    code: 'check.clock',
    stops: ['apply'],
  },
  upgrade: {
    shape: older,
    arrange: (sim) => {
      blockDrains(sim);
      return subjectOf({ ...older, version: 'v1.36.3' });
    },
    steps: ['worker-upgraded'],
    code: 'drain.budget',
    stops: ['apply'],
  },
  trial: {
    shape: older,
    arrange: () => subjectOf({ ...older, trial: 'v1.36.3', changed: ['a feature gate that v1.36 no longer has'] }),
    steps: ['trial-prepared'],
    code: 'upgrade.setting',
    stops: ['apply'],
  },
  drain: {
    shape: small,
    arrange: (sim) => {
      blockDrains(sim);
      return having(small, { kubelet: { cpuManagerPolicy: 'static', reservedSystemCPUs: '0' } });
    },
    steps: ['node-kubelet-config', 'machine-rebooted'],
    code: 'drain.budget',
    stops: ['apply', 'rotate', 'reboot', 'restore'],
  },
  auditSpace: {
    shape: small,
    arrange: () => having(small, { audit: { space: '200Gi' } }),
    steps: ['control-plane-component'],
    code: 'check.disk-space',
    stops: ['apply', 'rotate'],
  },
  evictionThresholds: {
    shape: small,
    arrange: (sim) => {
      for (const machine of sim.machines.values()) machine.freeBytes = 25e9;
      return having(small, { kubelet: { evictionHard: { 'nodefs.available': '30%' } } });
    },
    steps: ['node-kubelet-config'],
    code: 'check.disk-space',
    stops: ['apply'],
  },
  oneManifest: {
    shape: small,
    arrange: (sim) => {
      sim.machines.get(hostId('cp-0'))?.putFile('/etc/kubernetes/manifests/kube-scheduler.yaml.bak', '', '600', 0);
      const { controlPlane } = subjectOf(small).config.spec;
      return having(small, {
        controlPlane: { ...controlPlane, scheduler: { extraArgs: [{ name: 'v', value: '3' }] } },
      });
    },
    steps: ['control-plane-component'],
    code: 'status.manifest-copy',
    stops: ['apply', 'rotate'],
  },
  rebuild: {
    shape: small,
    arrange: (sim) => {
      for (const machine of sim.machines.values()) machine.otherContainers = ['moby/database'];
      return subjectOf(small);
    },
    steps: ['rebuild-left'],
    code: 'rebuild.foreign-data',
    stops: ['rebuild'],
  },
  safePaths: {
    shape: small,
    arrange: (sim) => {
      for (const machine of sim.machines.values()) machine.alter('/var/lib/kubelet', { owner: 'admin' });
      return having(small, { kubelet: { maxPods: 50 } });
    },
    steps: ['node-kubelet-config'],
    code: 'host.file-refused',
    stops: ['apply'],
  },
  outage: {
    shape: small,
    arrange: (sim) => {
      byHand(sim, podWebhook());
      return withOtherNetwork(small);
    },
    steps: ['pod-network-removed'],
    code: 'change.setting',
    stops: ['apply'],
  },
  oldAddresses: {
    shape: small,
    arrange: (sim) => {
      for (const machine of sim.machines.values()) machine.original = machine.address;
      return subjectOf({ ...small, changed: ['the address of cp-0'] });
    },
    steps: ['machine-moved'],
    code: 'change.address',
    stops: ['apply', 'restore'],
  },
  backup: {
    shape: etcd,
    arrange: () => subjectOf({ ...etcd, etcdTag: 'v3.7.0' }),
    deps: { saveBeforeUpgrade: () => Promise.reject(new KeelsonError('backup.unwritten', 'the disk is full')) },
    steps: ['etcd-member-run'],
    code: 'backup.unwritten',
    stops: ['apply', 'rotate'],
  },
  podTest: {
    shape: small,
    arrange: () => having(small, { kubeProxy: { mode: 'nftables' } }),
    deps: { testAfterRun: () => Promise.reject(new KeelsonError('node.no-pod', 'no pod starts')) },
    steps: ['kube-proxy-config', 'machine-rebooted', 'control-plane-component'],
    code: 'node.no-pod',
    stops: ['apply', 'rotate', 'reboot', 'restore'],
  },
};

async function inDanger<T>({ shape, arrange, deps }: Danger, use: (target: Target) => Promise<T>): Promise<T> {
  const sim = await runningCluster(shape, 1);
  const subject = arrange(sim);
  await using store = await backups();
  const saved = await restoreIntent({ file: await backUp(sim, shape, store), destroyed: [] }, store.identityFile);
  sim.reconfigure(subject.config, subject.software);
  const process = sim.process();
  const target = targetIn(
    process,
    subject,
    { ...deps, restoreIntent: async () => saved },
    { reopen: async () => contextOf(process, subject) },
  );
  return await sim.clock.drive(use(target).finally(process.exit), 6 * 3_600_000);
}

describe.each(Object.keys(safeguards) as Safeguard[])('the safeguard %s', (name) => {
  const danger = dangers[name];

  it.each(Object.keys(commands) as CommandName[])('holds for %s', async (command) => {
    const begun: string[] = [];
    const event: CommandRequest['event'] = (one) => {
      if (one.type === 'run.started') begun.push(...one.plan.steps.map(({ kind }) => kind));
    };
    const warned: string[] = [];
    const plan: CommandRequest['plan'] = ({ result }) => warned.push(...result.warnings.map(({ code }) => code));
    const end = await inDanger(danger, (target) =>
      commands[command](target, { confirm: async () => true, event, plan }),
    ).then(
      () => 'done',
      (error) => (error instanceof KeelsonError ? error.code : Promise.reject(error)),
    );
    // An emergency does not wait for a disk that would fill in days, nor for a manifest that may do no harm.
    if (command === 'restore' && (name === 'auditSpace' || name === 'oneManifest'))
      return expect([end, warned]).toEqual(['done', expect.arrayContaining([danger.code])]);
    const met = begun.filter((kind) => danger.steps.includes(kind));
    // Only the pod test comes after its steps.
    if (name !== 'podTest') expect(met).toEqual([]);
    if (met.length > 0 || danger.stops.includes(command)) expect(end).toBe(danger.code);
  });
});

it('check and each dry run report the drain that a run refuses', async () => {
  const previews = (target: Target) =>
    Promise.all([preview(target), previewRotation(target, {}), previewReboot(target, { all: true })]);
  for (const { unfit } of await inDanger(dangers.drain, previews))
    expect(unfit).toMatchObject([{ code: 'drain.budget' }]);
  const sim = await runningCluster(small, 1);
  const { ready, findings } = await asked(sim, dangers.drain.arrange(sim), ({ subject, ports }, signal) =>
    checkCluster(subject, ports, signal),
  );
  expect([ready, findings.map(({ code }) => code)]).toEqual([false, expect.arrayContaining(['drain.budget'])]);
});

it('neither the audit log’s size nor a failing pod stops the rotation of a stolen key', async () => {
  const request = { confirm: async () => true, names: ['front-proxy-ca'], stolen: true } as const;
  const report = await inDanger({ ...dangers.podTest, ...dangers.auditSpace }, (target) => rotate(target, request));
  expect(report?.outcome).toBe('done');
});
