import { type Component, staticPodComponents } from '../../desired/components.ts';
import { etcdTagOf } from '../../desired/etcd-versions.ts';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import { goneKubeletFlags, SERVER_ENDS_MS } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { compareVersions, isSameMinor } from '../../model/version.ts';
import { exchangeControlPlane, exchangeKubelet } from '../../ports/commands/upgrade/other-version.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { argumentsDigest } from '../../state/control-plane/arguments-digest.ts';
import { componentProblem } from '../../state/control-plane/component-health.ts';
import { longShutdownDelayMs } from '../../state/control-plane/shutdown-delay.ts';
import { configuredEtcd, etcdStop, presentEtcd } from '../../state/etcd/etcd-change.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { notJoined } from '../../state/etcd/new-member.ts';
import { isInMaintenance } from '../../state/nodes/cordoned.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';
import { trialOn } from '../../state/software/trial.ts';
import {
  isControlPlaneAt,
  kubeletVersion,
  needsDrain,
  type VersionChange,
  versionsOfManifests,
} from '../../state/software/upgrade.ts';
import { drainNode, returnNode, usersCommandChanges } from '../drain/drain-node.ts';
import { recordMemberConfig } from '../etcd/etcd-member.ts';
import { etcdStarts } from '../etcd/etcd-starts.ts';
import { resignLeadership } from '../etcd/leadership.ts';
import { othersServe } from '../kubernetes/control-plane/api-server.ts';
import { awaitComponent } from '../kubernetes/control-plane/control-plane-component.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { refreshView, whyMemberNeeded, whyNeeded } from '../reboot/prepare-reboot.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { tryKubeadmOnCluster } from './kubeadm-trial.ts';
import { manifestChanges } from './manifest-changes.ts';
import { folderOf, manifestFiles } from './new-manifests.ts';
import { installedPrograms, placedPrograms, programChanges } from './new-programs.ts';
import { keepNewImages } from './next-images.ts';
import { kubeletConfigChanges, placeKubeletConfig } from './next-kubelet-config.ts';
import { configureRuntime, runtimeChanges } from './next-runtime.ts';
import { tryKubeletConfig } from './try-settings.ts';
import { placeNewManifests } from './upgrade-prepared.ts';

const LOAD_BALANCERS_MS = 3_000;

/**
 * Upgrades a control plane. The API server, controller manager, scheduler, kubelet and stacked etcd member are all replaced in a single interruption. The other
 * control planes handle requests in the meantime. The step finishes only when all components work again, so the next machine is never upgraded after a failed
 * one.
 */
export const controlPlaneUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'control-plane-upgraded',
  risk: 'disruptive',
  // There is no retry, because it would interrupt the machine again. If the user repeats the command, the upgrade continues with this machine.
  attempts: 1,
  settleMs: 120_000,
  parse: hopParams,
  stops: () => staticPodComponents,
  title: ({ to }, on) => `bring the control plane ${on} to Kubernetes ${to}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'tools' },
    { on, fact: 'node' },
    { on, fact: 'machine' },
    { on, fact: 'units' },
    { on, fact: 'artefacts' },
    'etcd',
    'kube',
    'vault',
  ],
  judge: (hop, view, on) => {
    if (isExchanged(view, on, hop))
      return isInMaintenance(view, on)
        ? {
            is: 'needed',
            changes: [{ summary: 'uncordon it, and wait for its pods' }],
            risk: 'safe',
            title: `uncordon ${on}`,
          }
        : { is: 'satisfied' };
    const { to } = hop;
    const [present = 'unknown'] = versionsOfManifests(view, on);
    const stacked = view.desired.config.spec.etcd.topology === 'stacked';
    const toJoin = notJoined(view);
    const alone = [...view.desired.controlPlanes.keys()].every((host) => host === on || toJoin.includes(host));
    const drain = [
      ...(needsDrain(view, on, to) ? [{ summary: `drain the node, and uncordon it afterwards` }] : []),
      ...usersCommandChanges(view, needsDrain(view, on, to)),
    ];
    const kubelet = [
      ...(needsManualInstall(view, on, 'kubelet')
        ? []
        : [{ summary: `kubelet ${kubeletVersion(view, on) ?? 'unknown'} -> ${to}` }]),
      ...runtimeChanges(view, on, to),
    ];
    if (keepsStaticPods(view, on, to))
      return {
        is: 'needed',
        changes: [...drain, ...kubelet, ...kubeletConfigChanges(view, on, to)],
        effect: 'The API server and etcd keep running.',
      };
    return {
      is: 'needed',
      changes: [
        ...drain,
        {
          summary:
            present === to
              ? `restart API server, controller manager and scheduler ${to} with the current settings`
              : `API server, controller manager and scheduler ${present} -> ${to}`,
        },
        ...(trialOn(view, on) === undefined ? [] : [{ summary: `end the trial: they no longer emulate ${present}` }]),
        ...kubelet,
        ...(stacked ? [{ summary: etcdRestart(view, on, to) }] : []),
        ...programChanges(view, on, to),
        ...manifestChanges(view, on, to),
        ...kubeletConfigChanges(view, on, to),
      ],
      effect: alone
        ? 'It is the only API server: the API is unavailable for about half a minute. Pods keep running.'
        : othersServe(view),
    };
  },
  apply: async (hop, ctx, view, on) => {
    if (isExchanged(view, on, hop)) return returnNode(ctx, view, on);
    const { to } = hop;
    // The kubelet's flags are tested again, because somebody may have changed them since the upgrade was prepared.
    await tryKubeletConfig(ctx, view, on, to);
    await tryKubeadmOnCluster(ctx, view, on, hop);
    let now = view;
    const check = async (): Promise<void> => {
      now = await refreshView(ctx, view, on);
      const why = whyNotNow(now, on);
      if (why !== null)
        throw new KeelsonError('safety.others-unhealthy', `${on} cannot be upgraded now: ${why}`, { host: on });
    };
    await drainNode(ctx, view, on, { purpose: 'upgrade', evicts: needsDrain(view, on, to), check });
    if (keepsStaticPods(view, on, to)) {
      await configureRuntime(ctx, view, on, to);
      await placeKubeletConfig(ctx, view, on, to);
      await runOrThrow(ctx, exchangeKubelet(folderOf(to), placedPrograms(view, on, to), goneKubeletFlags(to)));
      return returnNode(ctx, view, on);
    }
    const made = await placeNewManifests(ctx, view, on, to);
    await keepNewImages(ctx, now, on, made, to);
    await configureRuntime(ctx, view, on, to);
    if (made.etcd !== null) await resignLeadership(ctx, now, on);
    const { address } = desiredNode(view, on);
    const port = view.desired.config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT;
    const delayMs = longShutdownDelayMs(view, on);
    await placeKubeletConfig(ctx, view, on, to);
    ctx.note('replacing all binaries at once');
    await runOrThrow(
      ctx,
      exchangeControlPlane({
        folder: folderOf(to),
        programs: placedPrograms(view, on, to),
        server: `${urlHost(address)}:${port}`,
        serverEndsMs: delayMs ?? SERVER_ENDS_MS,
        goneFlags: goneKubeletFlags(to),
        patience: ctx.patience,
      }),
    );
    const texts = manifestFiles(made);
    const starts = (name: Component) => awaitComponent(ctx, view, on, name, argumentsDigest(texts.get(name) ?? ''));
    await starts('kube-apiserver');
    const inUseAt = ctx.clock.monotonicMs() + (delayMs ?? LOAD_BALANCERS_MS);
    for (const name of staticPodComponents) if (name !== 'kube-apiserver') await starts(name);
    if (made.etcd !== null) {
      await etcdStarts(ctx, view, on);
      await recordMemberConfig(ctx, view, on);
    }
    // The programs are already installed. This call only records that keelson has installed them.
    for (const program of installedPrograms(view, to)) await ctx.host.putArtefact(program, ctx.signal);
    // Waits until the load balancer uses this API server again, which normally takes two health checks, a second apart. With only two API servers, the other
    // one must keep running until then. A long `--shutdown-delay-duration` (`delayMs`) indicates a slow load balancer. In that case keelson waits for that
    // duration, even with more than two servers.
    const servers = view.desired.controlPlanes.size;
    if (servers === 2 || (servers > 2 && delayMs !== null))
      await ctx.clock.sleep(Math.max(0, inUseAt - ctx.clock.monotonicMs()), ctx.signal);
    await returnNode(ctx, view, on);
  },
});

/** Describes the restart of the member with the Kubernetes version `to`. */
function etcdRestart(view: View, on: HostId, to: string): string {
  const { config } = view.desired;
  const [own, present] = [configuredEtcd(view, to), presentEtcd(view, on)];
  const [latest = own] = [present ?? own, etcdStop(view) ?? own]
    .filter((version) => isSameMinor(version, own))
    .toSorted((a, b) => compareVersions(b, a));
  const next = to !== config.spec.kubernetesVersion && compareVersions(latest, own) > 0 ? latest : own;
  if (etcdTagOf(config, to) === undefined)
    return `restart etcd with the image that kubeadm ${to} uses${next === own ? '' : `, but not below ${next}`}`;
  return present !== null && compareVersions(present, next) === 0
    ? `restart etcd, which keeps its version ${present}`
    : `restart etcd with the version ${next}`;
}

/**
 * Whether the static pods keep running, because only the kubelet lacks the version `to`. That happens when the user installs the kubelet after the upgrade of
 * the control plane. A kubelet of another minor version restarts all static pods by itself, so keelson then still stops them in order.
 */
function keepsStaticPods(view: View, on: HostId, to: string): boolean {
  return (
    view.desired.software.source === 'preinstalled' &&
    isSameMinor(kubeletVersion(view, on) ?? '', to) &&
    versionsOfManifests(view, on).filter((version) => version === to).length === staticPodComponents.length &&
    staticPodComponents.every((name) => componentProblem(view, on, name) === null) &&
    !isStuck(view, on, to)
  );
}

/**
 * Returns why this control plane must not stop now; null if it may. If its API server or etcd member works, the other machines must be able to take over. A
 * component that is already down needs no such check. After a restore, for example, no API server runs.
 */
function whyNotNow(view: View, on: HostId): string | null {
  if (componentProblem(view, on, 'kube-apiserver') === null) return whyNeeded(view, on);
  return memberHealth(view, on) === null ? whyMemberNeeded(view, on) : null;
}

/** Whether the control plane has the programs and manifests of the version `hop.to`, and needs no further restart. */
function isExchanged(view: View, on: HostId, hop: VersionChange): boolean {
  return isControlPlaneAt(view, on, hop) && !isStuck(view, on, hop.to);
}

/**
 * Whether a control plane already has the manifests of version `to`, but its components do not work. The step then generates the manifests again, because
 * cluster.yaml may have been corrected since. At the final version of the upgrade, the normal component steps do this instead, unless the stacked etcd member
 * is unhealthy.
 */
function isStuck(view: View, on: HostId, to: string): boolean {
  const { etcd, kubernetesVersion } = view.desired.config.spec;
  if (to === kubernetesVersion && (etcd.topology !== 'stacked' || memberHealth(view, on) === null)) return false;
  const isThere = versionsOfManifests(view, on).every((version) => version === to);
  return isThere && staticPodComponents.some((name) => componentProblem(view, on, name) !== null);
}
