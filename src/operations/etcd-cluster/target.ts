import { hasVolume } from '../../etcd-cluster/state/bootstrap.ts';
import { etcdClusterFacts } from '../../etcd-cluster/state/set.ts';
import { KeelsonError } from '../../model/errors.ts';
import { minorOf } from '../../model/version.ts';
import { setPlanReport } from '../reports/plan-report.ts';
import type { Planned, PlanRequest, Target, Wanted } from '../target.ts';
import type { EtcdClusterContext } from './open.ts';
import { mustHaveOwnCa, readEtcdClusterRotation } from './rotation.ts';
import { applyEtcdCluster, machinesOf, planEtcdCluster } from './run.ts';

/** Wraps an opened etcd on Kubernetes as a {@link Target}, the common interface for both kinds of cluster. */
export function setTarget(context: EtcdClusterContext): Target {
  return {
    name: context.config.metadata.name,
    kind: 'etcd',
    machines: machinesOf(context),
    operator: context.operator,
    servesOthers: true,
    rotation: async () => {
      // If the vault cannot be read, the plan reports the error later.
      const vault = await context.vault.read().catch(() => null);
      if (vault?.is !== 'open' || vault.rotation === undefined) return null;
      return vault.rotation.back === true ? { undo: true } : {};
    },
    waitsFor: () => [`etcd ${context.config.metadata.name}`],
    status: async (signal) => {
      const { readEtcdClusterStatus } = await import('./status.ts');
      return { kind: 'EtcdClusterStatus', report: await readEtcdClusterStatus(context, signal) };
    },
    readRotation: (signal) => readEtcdClusterRotation(context, signal),
    backUp: async (request, signal) => {
      const { backUpEtcdCluster } = await import('./backup.ts');
      return backUpEtcdCluster(context, { note: () => {}, ...request }, signal);
    },
    plan: (wanted, request) => plan(context, wanted, request),
    restorer: async () => (await import('./restore.ts')).setRestorer(context),
    [Symbol.asyncDispose]: () => context[Symbol.asyncDispose](),
  };
}

async function plan(context: EtcdClusterContext, wanted: Wanted, { signal }: PlanRequest): Promise<Planned> {
  if (wanted.kind === 'reset' && wanted.hosts.length > 0)
    throw new KeelsonError(
      'usage',
      'keelson reset takes no machine names for an EtcdCluster, which is removed as a whole',
      {
        action:
          'To remove the whole EtcdCluster, run the command without machine names. To remove only some members, lower spec.replicas and run keelson apply.',
      },
    );
  if (wanted.kind === 'back-up')
    throw new KeelsonError(
      'usage',
      '--to-targets does not apply to an EtcdCluster: a CronJob sends the backups to the targets, and only on its schedule',
      {
        action: `Leave out --to-targets. Or, to send a backup to the targets now, run kubectl -n ${context.config.metadata.namespace} create job --from=cronjob/${context.config.metadata.name}-backup backup-now`,
      },
    );
  if (wanted.kind === 'release')
    throw new KeelsonError('usage', 'an etcd on Kubernetes has no machines to hand back to kubeadm', {
      action:
        'You do not need keelson release for this etcd: it keeps running without keelson. To release a cluster of machines, give a file of kind Cluster with -f.',
    });
  if (wanted.kind === 'reboot')
    throw new KeelsonError('usage', 'an etcd on Kubernetes has no machines of its own to reboot', {
      action:
        'The etcd pods move when their nodes are drained. To reboot machines, give a file of kind Cluster with -f.',
    });
  if (wanted.kind === 'prepare')
    throw new KeelsonError('usage', 'an etcd on Kubernetes has no machines of its own to prepare', {
      action:
        'The Kubernetes nodes that run the etcd pods pull the etcd image themselves. To prepare machines, give a file of kind Cluster with -f.',
    });
  if (wanted.kind === 'adopt')
    throw new KeelsonError('usage', 'this file describes an etcd on Kubernetes, which keelson cannot adopt', {
      action:
        'keelson adopts only clusters of machines. To finish such an adoption, use -f to name the cluster.yaml that keelson adopt wrote.',
    });
  if (wanted.kind === 'apply' && wanted.rebuild !== undefined)
    throw new KeelsonError('usage', 'an etcd on Kubernetes has no machines of its own to rebuild', {
      action: 'To rebuild a node, give a file of kind Cluster with -f.',
    });
  if (wanted.kind === 'apply' && wanted.choice !== undefined)
    throw new KeelsonError(
      'usage',
      '--only and --except choose machines, but this file describes an etcd on Kubernetes, which has no machines of its own',
      {
        action: 'Leave out --only and --except.',
      },
    );
  if (wanted.kind === 'rotate' && wanted.keys !== undefined)
    throw new KeelsonError(
      'usage',
      'this file describes only an etcd, so it has no Kubernetes CA or service account key to rotate',
      {
        action: 'Run keelson rotate etcd-ca, or give a file of kind Cluster with -f.',
      },
    );
  if (wanted.kind === 'rotate') mustHaveOwnCa(context.config);
  const intent = wanted.kind === 'rotate' ? wanted : wanted.kind;
  const { result, view } = await planEtcdCluster(context, signal, intent);
  // An upgrade begins with a backup, and a failing backup must not block the repair of members that are down. So the plan counts as an upgrade only if a member
  // answers and reports an older minor version.
  const wantedMinor = minorOf(context.config.spec.version);
  const isUpgrade =
    intent === 'apply' && etcdClusterFacts(view).versions.some((version) => minorOf(version) < wantedMinor);
  const deletesData = intent === 'reset' && etcdClusterFacts(view).claims.some(hasVolume);
  const saveFirst: Planned['saveFirst'] = async (asked, note) => {
    const { saveBeforeReset, saveBeforeUpgrade } = await import('./backup.ts');
    return deletesData ? saveBeforeReset(context, view, note, asked) : saveBeforeUpgrade(context, note, asked);
  };
  return {
    report: { ...setPlanReport(context, result), ...(wanted.kind === 'rotate' ? { intent: wanted } : {}) },
    locked: machinesOf(context),
    unfit: async () => [],
    ...(isUpgrade || deletesData ? { saveFirst } : {}),
    run: (approved) => (operator, request) => applyEtcdCluster(context, operator, { ...request, approved }, intent),
    leftOut: () => [],
    verify: async () => {},
  };
}
