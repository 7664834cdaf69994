import { paths } from '../../desired/paths.ts';
import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { BEFORE_RESTORE, INSTEAD_OF, putAside, RESTORED } from '../../ports/commands/etcd/restore.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { endComponent } from '../../ports/commands/kubeadm/replace-static-pod.ts';
import { endStaticPod } from '../../ports/commands/reset/reset.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage } from '../../render/manifest.ts';
import { hasManifest } from '../../state/etcd/member-health.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { keepImages } from '../lib/keep-images.ts';
import { textParams } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { recordRestored } from '../machine/host-record.ts';
import { otherVersion } from './bring-data.ts';
import { placeMember } from './etcd-member.ts';

const POLL_MS = 200;

/** The id of the etcd cluster whose data is replaced. */
type From = { from: string };
type StopParams = From & { restore: string };

/**
 * Stops etcd and its clients on one machine, and moves etcd's data aside. All writers must be stopped before the first member starts with the restored data.
 * The step also deletes data that earlier restores prepared but never used. keelson would mistake such data for that of the current restore, and conclude that
 * this restore has not started any member yet.
 */
export const restoreStop = defineStep<StopParams, StopParams>({
  kind: 'restore-stop',
  traits: { endsMember: true, restores: true },
  risk: 'disruptive',
  attempts: 2,
  settleMs: 10_000,
  parse: textParams('from', 'restore'),
  stops: () => [],
  title: (_params, on) => `stop everything that uses etcd’s data on ${on}, and put the data aside`,
  reads: (_params, on) => (['files', 'node', 'etcdData', 'etcdProcess'] as const).map((fact) => ({ on, fact })),
  judge: ({ from, restore }, view, on) => {
    const changes: Change[] = [];
    if (runsApiServer(view, on)) changes.push({ summary: 'end the API server' });
    if (hasManifest(view, on) || factOf(view, on, 'etcdProcess').is === 'running')
      changes.push({ summary: 'end etcd' });
    const { dataDir } = view.desired.config.spec.etcd;
    const data = factOf(view, on, 'etcdData').is;
    if (data === 'data' || data === 'remains')
      changes.push({ summary: `move what is in ${dataDir} to ${dataDir}/${BEFORE_RESTORE}${from}` });
    for (const path of unusedBefore(view, on, restore))
      changes.push({ summary: `remove ${path}, which an earlier restore copied there and never used` });
    // An API server without etcd fails its liveness probe. A kubelet that is restarting it still starts the new one after the manifest has gone.
    return runsApiServer(view, on) ? { is: 'needed', changes, needsApply: true } : verdictFor(changes);
  },
  apply: async ({ from, restore }, ctx, view, on) => {
    const { dataDir } = view.desired.config.spec.etcd;
    // A kubelet under disk pressure removes an image seconds after its pod ends, and the machine may reach no registry.
    await keepImages(ctx, view, stoppedImages(view, on));
    if (runsApiServer(view, on)) await runOrThrow(ctx, endComponent('kube-apiserver', paths.apiServerManifest));
    if (hasManifest(view, on) || factOf(view, on, 'etcdProcess').is === 'running')
      await runOrThrow(ctx, endStaticPod(paths.manifest, dataDir));
    await runOrThrow(ctx, putAside(dataDir, from));
    const unused = unusedBefore(view, on, restore);
    if (unused.length > 0) await runOrThrow(ctx, removePaths(unused));
  },
});

function stoppedImages(view: View, on: HostId): readonly string[] {
  const { text } = factOf(view, on, 'files');
  return [paths.manifest, paths.apiServerManifest].flatMap((path) => manifestImage(text.get(path) ?? '') ?? []);
}

/** Returns the directories with data that other restores have prepared but never used. */
function unusedBefore(view: View, on: HostId, restore: string): readonly string[] {
  const words = (factOf(view, on, 'etcdData').restored ?? []).filter((word) => word !== restore);
  return words.map((word) => `${view.desired.config.spec.etcd.dataDir}/${RESTORED}${word}`);
}

function runsApiServer(view: View, on: HostId): boolean {
  const node = factOf(view, on, 'node');
  const runs = (node?.componentArguments.get('kube-apiserver') ?? []).length > 0;
  return runs || node?.manifests.has('kube-apiserver') === true;
}

/** The params that identify a backup in a plan. `restore` is a token unique to this restore. */
export type BackupParams = From &
  Record<'file' | 'sha256' | 'bytes' | 'createdAt' | 'revision' | 'etcdVersion' | 'restore', string>;

export const backupParams: (params: unknown) => BackupParams = textParams(
  'from',
  'file',
  'sha256',
  'bytes',
  'createdAt',
  'revision',
  'etcdVersion',
  'restore',
);

/**
 * Starts the first member of the restored cluster. An earlier step has prepared the member's data on the machine. The other members join later, like members
 * that have lost their data.
 */
export const etcdRestored = defineStep<BackupParams, BackupParams>({
  kind: 'etcd-restored',
  traits: { endsMember: true, restores: true },
  risk: 'destructive',
  attempts: 2,
  settleMs: 10_000,
  parse: backupParams,
  stops: () => [],
  title: ({ file }, on) => `restore etcd on ${on} from ${file}`,
  reads: (_params, on) => [
    ...(['files', 'manifests', 'etcdData', 'etcdProcess', 'machine', 'record'] as const).map((fact) => ({ on, fact })),
    'vault',
  ],
  judge: ({ from, createdAt, revision, etcdVersion }, view, on) => {
    if (view.desired.cluster.etcdClusterId !== from) return { is: 'satisfied' };
    const finding = otherVersion(factOf(view, on, 'manifests').running, on, etcdVersion);
    if (finding !== null) return { is: 'blocked', finding };
    return verdictFor([
      { summary: `the data of ${createdAt}, revision ${revision}` },
      { summary: 'etcd continues as a new cluster with this one member' },
    ]);
  },
  apply: async ({ from, restore }, ctx, view, on) => {
    const { dataDir } = view.desired.config.spec.etcd;
    // An earlier attempt may have started the member already.
    await runOrThrow(ctx, endStaticPod(paths.manifest, dataDir));
    // Before the member starts, the vault records on which machine etcd is being restored. The new cluster id is not known yet, so this call passes the old one
    // (`from`). If the run is interrupted before the new id is recorded, the vault still shows which member may already serve clients.
    await ctx.vault.etcdRestored(from, on);
    await runOrThrow(ctx, putAside(dataDir, from, restore));
    await placeMember(ctx, view, on);
    const clusterId = await leads(ctx, view, on);
    await ctx.vault.etcdRestored(clusterId, on);
    await recordRestored(ctx, view, on, clusterId);
    await runOrThrow(ctx, removePaths([`${dataDir}/member/${INSTEAD_OF}${from}`]));
  },
});

/** Waits until the member is the leader, and returns its cluster id. */
async function leads(ctx: StepContext, { desired }: View, on: HostId): Promise<string> {
  const member = desired.members.find(({ host }) => host === on);
  if (member === undefined) throw new Error(`${on} has no member of etcd`);
  const within = desired.config.spec.timeouts.memberHealthy;
  let clusterId = '';
  const wait = { within, everyMs: POLL_MS, mayStop: true };
  const late = await waitUntil(ctx, wait, async () => {
    const status = await ctx.etcd.status(clientEndpoint(desired, member), ctx.signal);
    if (status.is === 'failed') return status.message;
    clusterId = status.value.clusterId;
    return status.value.leaderId === status.value.memberId ? null : 'it does not lead yet';
  });
  if (late === null) return clusterId;
  throw new KeelsonError(
    'etcd.not-healthy',
    `etcd on ${on} does not serve the restored data within ${within}: ${late}`,
    {
      host: on,
    },
  );
}
