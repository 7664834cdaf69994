import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { staticPodComponents } from '../../../desired/components.ts';
import { API_SERVER_PORT, controlPlaneEndpoint, registrationOf } from '../../../desired/kubeadm-cluster.ts';
import { paths, socketPath } from '../../../desired/paths.ts';
import type { View } from '../../../facts/types.ts';
import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import { publicKeySha256 } from '../../../model/x509.ts';
import { makeDirectory } from '../../../ports/commands/files/files.ts';
import { pullImages } from '../../../ports/commands/upgrade/next-packages.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isBootstrapped } from '../../../ports/vault.ts';
import { kubeadmJoinConfig } from '../../../render/kubeadm-cluster.ts';
import { kubeadmBegan, wasEverComplete } from '../../../state/cluster-complete.ts';
import { desiredNode, liveCluster, liveNodeNamed } from '../../../state/cluster-view.ts';
import { isBootstrapping, isMarked } from '../../../state/control-plane/control-plane.ts';
import { countsInVain } from '../../../state/etcd/lost-member.ts';
import { memberHealth } from '../../../state/etcd/member-health.ts';
import { factOf } from '../../../state/fact.ts';
import { imagePulls } from '../../../state/software/image-pulls.ts';
import { etcdStarts } from '../../etcd/etcd-starts.ts';
import { joinMember } from '../../etcd/join-member.ts';
import { verdictFor } from '../../lib/compare.ts';
import { waitParam } from '../../lib/params.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { refuseEndedService } from '../../lib/service.ts';
import { defineStep, type StepVerdict } from '../../lib/types.ts';
import { retryWhenApiReady } from '../control-plane/api-server.ts';
import { makeComponents, manifestFile } from '../control-plane/control-plane-component.ts';
import { markControlPlane } from '../control-plane/mark-control-plane.ts';
import { placeOwnSettings } from '../kubelet/own-settings.ts';
import { kubeletUnit } from '../kubelet/restart-kubelet.ts';
import { withBootstrapToken } from './bootstrap-token.ts';
import { awaitFormerKubelet } from './former-kubelet.ts';
import { issueBeforeKubeadm } from './issue-before-kubeadm.ts';
import { joinRemains, removeJoinRemains } from './join-remains.ts';
import { leftByBootstrap, leftByInit, leftByJoin, ownDataDirectory } from './left-by-kubeadm.ts';
import { runJoinControlPlane } from './run-kubeadm.ts';
import { uploadKeys } from './upload-keys.ts';

/**
 * Joins an additional control plane. In a new cluster several joins run at once. With a stacked etcd they take turns until the machine's member runs, because
 * they share the Secret kubeadm-certs, and because a member stops while the kubelet takes it over.
 */
export const controlPlaneJoin = defineStep<{ within: string }, { within: string }>({
  kind: 'control-plane-join',
  traits: { addsMember: true, seenByApi: true },
  risk: 'safe',
  attempts: 3,
  settleMs: ({ within }) => goDurationSeconds(within) * 1000,
  parse: waitParam,
  title: (_params, on) => `join the control plane ${on}`,
  reads: (_params, on) => [
    { on, fact: 'node' },
    { on, fact: 'files' },
    { on, fact: 'etcdData' },
    { on, fact: 'etcdProcess' },
    'kube',
    'etcd',
    'vault',
  ],
  judge: (_params, view, on): StepVerdict => {
    const { name } = desiredNode(view, on);
    if (!joined(view, on)) {
      const stacked = view.desired.config.spec.etcd.topology === 'stacked';
      const summaries = [`kubeadm join --control-plane, node ${name}`, ...(stacked ? memberChanges(view, on) : [])];
      return { is: 'needed', changes: summaries.map((summary) => ({ summary })) };
    }
    const ill = [apiProblem(view, on), memberProblem(view, on)].filter((why) => why !== null);
    return verdictFor([...joinRemains(view, on), ...ill.map((why) => ({ summary: `wait for ${name}: ${why}` }))]);
  },
  apply: async (_params, ctx, view, on) => {
    await removeJoinRemains(ctx, view, on);
    // kubeadm has finished on this machine, and another join would disturb the running control plane.
    // In a rebuild, an earlier restore may have removed its manifests.
    if (joined(view, on)) return view.desired.cluster.seed === null ? undefined : placeMissingManifests(ctx, view, on);
    const cluster = liveCluster(view);
    if (cluster === null) return retryWhenApiReady(ctx, view);
    if (unmarked(view, on)) {
      await placeMissingManifests(ctx, view, on);
      return markControlPlane(ctx, cluster.through, desiredNode(view, on).name);
    }
    const { config, clusterKeys } = view.desired;
    const { controlPlane } = config.spec;
    const sha256 = publicKeySha256(clusterKeys.get('kubernetes-ca') ?? '');
    if (sha256 === null) throw new KeelsonError('vault.absent', 'the vault holds no Kubernetes CA');
    const node = desiredNode(view, on);
    const registration = registrationOf(view.desired, node);
    const state = factOf(view, on, 'node');
    // Whether an earlier join has begun here. The static pod manifests alone do not show this, because kubeadm configures the kubelet before it writes them.
    const begun = kubeadmBegan(state) || state?.kubeletConfigured === true || state?.kubeconfigs.has('admin') === true;
    const stacked = config.spec.etcd.topology === 'stacked';
    const uploads = controlPlane?.certificates !== 'manual' && stacked;
    await awaitFormerKubelet(ctx, view, on);
    await placeOwnSettings(ctx, view, on);
    await issueBeforeKubeadm(ctx, view, on, 'join');
    if (stacked) await awaitTurn(ctx, view, on);
    await withBootstrapToken(ctx, cluster.through, `keelson joins ${on}`, async (token) => {
      const certificateKey = uploads ? await uploadKeys(ctx, cluster.through, token) : undefined;
      ctx.note('kubeadm join: preparing the machine and starting its kubelet');
      const text = kubeadmJoinConfig({
        node: {
          ...registration,
          ignorePreflightErrors: [
            ...registration.ignorePreflightErrors,
            ...(isBootstrapped(view.desired.cluster.phase) ? ownDataDirectory : leftByBootstrap)(config),
            ...(begun ? [...leftByInit(config), ...leftByJoin] : []),
          ],
        },
        endpoint: controlPlaneEndpoint(config),
        token: token.token,
        caCertHashes: [`sha256:${sha256}`],
        controlPlane: {
          advertiseAddress: node.address,
          bindPort: controlPlane?.apiServerPort ?? API_SERVER_PORT,
          ...(certificateKey === undefined ? {} : { certificateKey }),
        },
      });
      // The manifest directory must exist first. If the kubelet does not find the directory at its start, it checks again only after 20 s.
      await runOrThrow(ctx, makeDirectory(paths.manifestDirectory, '700'));
      const port = controlPlane?.apiServerPort ?? API_SERVER_PORT;
      const apiServer = { address: node.address, port, version: config.spec.kubernetesVersion };
      const secrets = [token.token, token.secret, ...(certificateKey === undefined ? [] : [certificateKey])];
      await runJoinControlPlane(ctx, text, apiServer, secrets, async () => {
        if (stacked) await runMember(ctx, view, on);
      });
    });
  },
});

/** Gives the machine's member to its kubelet. The next join may stop its own member only when this one answers. */
async function runMember(ctx: StepContext, view: View, on: HostId): Promise<void> {
  await refuseEndedService(ctx, view, kubeletUnit);
  await joinMember(ctx, view, on);
  if (await etcdStarts(ctx, view, on)) ctx.endTurn();
  else await refuseEndedService(ctx, view, kubeletUnit);
}

/** Waits for the other joins. The images are pulled first, so that no join waits for another one's registry. kubeadm explains a pull that fails. */
async function awaitTurn(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const images = imagePulls(view, on).flatMap(({ image }) => (/[:@][^/]+$/.test(image) ? [image] : []));
  if (images.length > 0 && !wasEverComplete(view))
    await ctx.host.run(pullImages(socketPath(view.desired.criSocket), images), ctx.signal);
  await ctx.takeTurn(async () => ({ atOnce: 1, shares: [] }));
}

/**
 * Writes the missing static pod manifests of a control plane whose join was interrupted. They can be missing because an etcd restore removes the manifests,
 * even from such a half-joined machine.
 */
async function placeMissingManifests(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const missing = staticPodComponents.filter((name) => factOf(view, on, 'node')?.manifests.has(name) !== true);
  if (missing.length === 0) return;
  const { texts } = await makeComponents(ctx, view, on);
  await placeFiles(
    ctx,
    view,
    on,
    missing.map((name) => manifestFile(name, texts[name])),
  );
}

/** Describes what the join changes in etcd. In a new cluster the members exist before the join. */
function memberChanges(view: View, on: HostId): readonly string[] {
  const { name } = desiredNode(view, on);
  if (!isBootstrapped(view.desired.cluster.phase))
    return [`let the kubelet take over the etcd member that was bootstrapped on ${name}`];
  return [
    ...(countsInVain(view, on) ? [`remove the old etcd member of ${name}, whose data is gone`] : []),
    `add ${name} to etcd, without a vote until it has the data`,
  ];
}

/**
 * Whether the machine has joined, even if it is not healthy now. It still counts as joined if static pods were removed later, because other steps restore them.
 */
function joined(view: View, on: HostId): boolean {
  const state = factOf(view, on, 'node');
  if (!isMarked(view, on) || state?.kubeletConfigured !== true || isBootstrapping(state)) return false;
  const begun = staticPodComponents.some((name) => state.manifests.has(name));
  return begun || (state.kubeconfigs.has('kubelet') && memberProblem(view, on) === null);
}

/**
 * Whether the join is complete except for the control plane label. Repeating `kubeadm join` cannot set the label, because kubeadm refuses a machine whose name
 * belongs to a Ready node.
 */
function unmarked(view: View, on: HostId): boolean {
  const state = factOf(view, on, 'node');
  return (
    liveNodeNamed(view, desiredNode(view, on).name)?.ready === true &&
    state?.kubeletConfigured === true &&
    staticPodComponents.some((component) => state.manifests.has(component)) &&
    memberProblem(view, on) === null
  );
}

/** Returns why the API server is not ready; null when it is. */
function apiProblem(view: View, on: HostId): string | null {
  const server = view.facts.kube.is === 'known' ? view.facts.kube.value.servers.get(on) : undefined;
  if (server === undefined) return 'its API server was not asked';
  if (server.is === 'failed') return server.message;
  return server.ready ? null : `its API server is not ready: ${server.failing.join(', ')}`;
}

/**
 * Returns why the machine's etcd member is not healthy; null when it is healthy. A learner does not count as healthy: it blocks the next learner, and does not
 * improve etcd's fault tolerance yet.
 */
function memberProblem(view: View, on: HostId): string | null {
  if (view.desired.config.spec.etcd.topology !== 'stacked') return null;
  const why = memberHealth(view, on);
  return why === null ? null : `its etcd: ${why}`;
}
