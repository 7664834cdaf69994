import { certificateFiles } from '../../desired/certificates.ts';
import { controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { CONTAINERD, KUBELET } from '../../desired/units.ts';
import { readyServers } from '../../facts/ready-servers.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { BEFORE_RESTORE, LET_GO, putAside } from '../../ports/commands/etcd/restore.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import { clearNodeState, stopNode } from '../../ports/commands/node/rebuild.ts';
import { endPods, removePodNetwork } from '../../ports/commands/reset/reset-node.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { keepsRuntime, programsFor } from '../../state/adoption/adopted-software.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { factOf } from '../../state/fact.ts';
import { canRejoin, type RebuildPhase, rebuildPhase } from '../../state/nodes/rebuild.ts';
import { drainNode } from '../drain/drain-node.ts';
import { removeMemberOf } from '../etcd/etcd-member-remove.ts';
import { resignLeadership } from '../etcd/leadership.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep, type StepVerdict } from '../lib/types.ts';
import { podNetworkOf, removeFromKernel } from '../machine/reset-host.ts';
import { nodeToDrain, refreshCluster, whyNeeded } from '../reboot/prepare-reboot.ts';
import { reinstallDamaged } from './damaged-packages.ts';

/** Clears a node that then joins the cluster again. Its Node object stays, because pods and volumes depend on its labels. */
export const rebuildLeft = clearsNode('rebuild-left', true);

/** Clears a control plane that the others cannot let join again. It keeps its etcd member, and the files with which it starts without an API server. */
export const rebuildCleared = clearsNode('rebuild-cleared', false);

function clearsNode(kind: string, rejoins: boolean) {
  return defineStep({
    kind,
    traits: rejoins ? { endsMember: true } : {},
    risk: 'disruptive',
    attempts: 2,
    settleMs: 10_000,
    stops: (_params, view, on) => (view.desired.controlPlanes.has(on) ? staticPodComponents : []),
    title: (_params, on) => `clear the node ${on}${rejoins ? '' : ', which keeps its control plane'}`,
    reads: (_params, on) => [
      ...(['files', 'node', 'machine', 'etcdData'] as const).map((fact) => ({ on, fact })),
      'etcd',
      'kube',
      'vault',
    ],
    judge: (_params, view, on): StepVerdict => {
      if (rebuildPhase(view, on) === 'cleared') return { is: 'satisfied' };
      if (rejoins && liveCluster(view) === null) {
        const message = `no API server is ready, so ${on} could not join again`;
        return { is: 'blocked', finding: refusal('kube.unreachable', message, on) };
      }
      if (rejoins && !canRejoin(view, on)) {
        const message = `${on} could not join again, because another control plane has failed`;
        return { is: 'blocked', finding: refusal('safety.others-unhealthy', message, on) };
      }
      const changes = changesOf(view, on, rejoins).map((summary) => ({ summary }));
      const isOnly = readyServers(view).join() === on;
      return { is: 'needed', changes, ...(isOnly && { effect: 'The API is unavailable until it is back.' }) };
    },
    apply: async (_params, ctx, view, on) => {
      if (rebuildPhase(view, on) === null) await prepare(ctx, view, on, rejoins);
      await recordPhase(ctx, 'clearing');
      const socket = socketPath(view.desired.criSocket);
      ctx.note('stopping the kubelet, all pods and containerd');
      await runOrThrow(ctx, stopNode(socket));
      await runOrThrow(ctx, endPods(socket));
      if (rejoins) await leave(ctx, view, on);
      ctx.note('clearing their state');
      await runOrThrow(ctx, clearNodeState(socket));
      await removeFromKernel(ctx, removePodNetwork(podNetworkOf(view, true)));
      const programs = view.desired.software.source === 'bundle' ? programsFor(view, on) : [];
      if (programs.length > 0) await runOrThrow(ctx, removePaths(programs.map(({ install }) => install)));
      // No later step starts a containerd that the user has installed. The next plan reports or repairs one that fails.
      if (programs.length === 0 || keepsRuntime(view, on))
        await ctx.host.run(systemctl('start', [CONTAINERD]), ctx.signal);
      await recordPhase(ctx, 'cleared');
    },
  });
}

/** Does all that may fail before anything is stopped. */
async function prepare(ctx: StepContext, view: View, on: HostId, rejoins: boolean): Promise<void> {
  const check = async (): Promise<void> => {
    const now = await refreshCluster(ctx, view);
    // A member that is down already costs the others nothing, unless it is to be replaced.
    const why = rejoins || memberHealth(now, on) === null ? whyNeeded(now, on) : null;
    if (why !== null) throw new KeelsonError('safety.others-unhealthy', `${on} cannot stop now: ${why}`, { host: on });
    await resignLeadership(ctx, now, on);
  };
  await reinstallDamaged(ctx, view, on);
  await drainNode(ctx, view, on, { purpose: 'rebuild', evicts: drains(view, on), check });
}

function drains(view: View, on: HostId): boolean {
  return nodeToDrain(view, on) !== undefined && readyServers(view).length > 0;
}

/** Removes the member from etcd before its data is set aside, so that the data is never missing from a quorum. */
async function leave(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const member = view.desired.members.find(({ host }) => host === on);
  if (member !== undefined) {
    await removeMemberOf(ctx, view, member);
    if (holdsData(view, on)) await runOrThrow(ctx, putAside(view.desired.config.spec.etcd.dataDir, LET_GO));
  }
  await runOrThrow(ctx, removePaths(filesOfJoin(view, on)));
}

/** Returns the files that a join writes anew. The CAs and their keys stay, because other steps compare them with the vault. */
function filesOfJoin(view: View, on: HostId): readonly string[] {
  const ofControlPlane = [
    ...[...staticPodComponents, 'etcd'].map((name) => `${paths.manifestDirectory}/${name}.yaml`),
    ...[...controlPlaneCertificateFiles, ...certificateFiles].flatMap(({ certPath, keyPath }) => [certPath, keyPath]),
  ];
  return [
    ...(view.desired.controlPlanes.has(on) ? ofControlPlane : [paths.kubernetesCa]),
    ...[...(factOf(view, on, 'node')?.kubeconfigs ?? [])].map((name) => `/etc/kubernetes/${name}.conf`),
    paths.kubeletKubeconfig,
    paths.nodeKubeletConfig,
    paths.kubeletFlags,
  ];
}

function recordPhase(ctx: StepContext, phase: RebuildPhase): Promise<unknown> {
  return ctx.host.putFiles([{ path: paths.rebuild, content: `${phase}\n`, mode: '644' }], ctx.signal);
}

function changesOf(view: View, on: HostId, rejoins: boolean): readonly string[] {
  const { config, members, software } = view.desired;
  const { dataDir } = config.spec.etcd;
  const ofMember = rejoins
    ? `remove its member from etcd, and keep the data in ${dataDir}/${BEFORE_RESTORE}${LET_GO}`
    : `stop its etcd member, which keeps its data in ${dataDir}`;
  return [
    ...(software.source === 'packages' ? ['install its packages again if their files are damaged'] : []),
    ...(drains(view, on) && rebuildPhase(view, on) === null ? ['drain the node, as far as its kubelet works'] : []),
    `stop ${KUBELET}, all pods and ${CONTAINERD}`,
    ...(members.some(({ host }) => host === on) ? [ofMember] : []),
    'delete the images and containers, and the state of the kubelet and the pod network; volumes and logs stay',
    `then put back what keelson installs, ${rejoins ? 'join' : 'start'} ${on} again, and uncordon it`,
  ];
}
