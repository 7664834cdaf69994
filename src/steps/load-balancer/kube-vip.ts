import { nextManifest } from '../../desired/components.ts';
import type { KubeVip } from '../../desired/load-balancer.ts';
import { paths } from '../../desired/paths.ts';
import { staticPodsIn } from '../../facts/static-pods.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { exchangeComponent } from '../../ports/commands/kubeadm/replace-static-pod.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { kubeVipPod } from '../../render/kube-vip.ts';
import { isAdopted } from '../../state/adoption/adopted.ts';
import { wasEverComplete } from '../../state/cluster-complete.ts';
import { desiredNode, liveCluster } from '../../state/cluster-view.ts';
import { hasOutlivedEtcd } from '../../state/control-plane/control-plane.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { endpointChange } from '../../state/network/endpoint-change.ts';
import { carriedAddresses } from '../../state/network/former-endpoint.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { type FormerParams, formerParams, wordParam } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { addressesOf } from './balancer-files.ts';
import { lackingImages } from './balancer-images.ts';
import { type Nic, nicOf } from './balancer-nic.ts';
import { foreignPods } from './balancer-owner.ts';
import { refuseUsedIp } from './virtual-ip.ts';

type Kubeconfig = 'admin' | 'super-admin';
type Params = { config: Kubeconfig } & FormerParams;

/**
 * Runs kube-vip as a static pod. On the first control plane, kube-vip needs `super-admin.conf` during `kubeadm init`, because `admin.conf` gets its permissions
 * only from a running API server. Afterwards kube-vip uses `admin.conf`, as on all control planes that have joined. Source: "Creating Highly Available Clusters
 * with kubeadm"; kube-vip's notes on Kubernetes 1.29.
 */
export const kubeVip = defineStep<Params, Params>({
  kind: 'kube-vip',
  risk: 'safe',
  // There is no retry: the first attempt waits long enough, and a second one would interrupt the virtual IP again.
  attempts: 1,
  parse: (params) => ({
    config: wordParam(params, 'config', ['admin', 'super-admin']),
    ...('former' in Object(params) && formerParams(params)),
  }),
  title: ({ config, former }, on) =>
    former === 'drop'
      ? `remove the old endpoint from the load balancer on ${on}`
      : `run kube-vip on ${on}, with ${config}.conf`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'balancer' }, 'kube'],
  judge: ({ config, former }, view, on) => {
    // kube-vip needs `super-admin.conf` only in a new cluster, until the first `kubeadm init` has given `admin.conf` its permissions. A cluster is no longer
    // new once it has been fully created. This holds even if one of kubeadm's objects is missing now, or no API server answers.
    const isNew = !wasEverComplete(view) && !hasOutlivedEtcd(view, on);
    const begins = config === 'super-admin' && isNew && liveCluster(view)?.lacking.length !== 0;
    if (config === 'super-admin' && !begins) return { is: 'satisfied' };
    const lacking = foreignPods(view, on, [paths.kubeVipManifest]) ?? lackingImages(view, on);
    if (lacking !== null) return { is: 'blocked', finding: lacking };
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) return { is: 'blocked', finding: nic };
    const files = factOf(view, on, 'files');
    const left = fileExists(files, NEXT) ? [{ summary: 'finish the restart that an interrupted run has begun' }] : [];
    return verdictFor([...fileChanges(files, kubeVipFile(view, on, nic, config, former)), ...left]);
  },
  apply: async ({ config, former }, ctx, view, on) => {
    const nic = nicOf(view, on, balancerOf(view));
    if ('code' in nic) throw new KeelsonError(nic.code, nic.message, { host: on });
    await refuseUsedIp(ctx, view, balancerOf(view).virtualIp);
    await runOrThrow(ctx, makeDirectory(paths.manifestDirectory, '700'));
    const file = kubeVipFile(view, on, nic, config, former);
    const files = factOf(view, on, 'files');
    const runs = liveCluster(view)?.nodes.has(desiredNode(view, on).name) === true && fileExists(files, file.path);
    const old = files.text.get(file.path);
    if (runs && old !== undefined && (old !== file.content || fileExists(files, NEXT))) {
      const before = (await podOf(ctx, view, on))?.uid;
      await placeFiles(ctx, view, on, [{ ...file, path: NEXT }]);
      await runOrThrow(ctx, exchangeComponent('kube-vip', NEXT, file.path));
      // If the old virtual IP is in another network, the kubelet may be unable to report its pod, and the old manifest is of no use.
      const isCutOff = endpointChange(view) !== null && carriedAddresses(view, on).length === 0;
      if (isCutOff || (await staysUp(ctx, view, on, before))) return;
      // The old manifest is restored for two reasons: the next plan finds the difference again, and the old pod may be able to carry the virtual IP.
      await placeFiles(ctx, view, on, [{ ...file, content: old }]);
      throw new KeelsonError('kube.component-down', `kube-vip on ${on} does not come up with its new manifest`, {
        host: on,
        action: `kube-vip has its old manifest again. Check the settings in spec.controlPlane.loadBalancer, and that ${on} can get the image. Then run the same command again.`,
      });
    }
    await placeFiles(ctx, view, on, [file]);
    if (fileExists(files, NEXT)) await runOrThrow(ctx, removePaths([NEXT]));
  },
});

const NEXT = nextManifest('kube-vip');

/**
 * Returns the kubeconfig that kube-vip on this machine reads when it starts; null if there is none. In an adopted cluster, this also covers a kube-vip that the
 * user installed without keelson.
 */
export function kubeVipConfig(view: View, on: HostId): Kubeconfig | null {
  const manifest = factOf(view, on, 'files').text.get(paths.kubeVipManifest);
  if (manifest === undefined) return null;
  if (view.desired.loadBalancer?.kind === 'kube-vip') return 'admin';
  const named = (['super-admin', 'admin'] as const).find((name) => manifest.includes(`/${name}.conf`));
  return isAdopted(view) ? (named ?? null) : null;
}

/**
 * Whether an interrupted run has left a restart of kube-vip pending, in a cluster where the user manages kube-vip. If keelson manages kube-vip, the step
 * `kubeVip` finishes such a restart.
 */
export function isRestartLeft(view: View, on: HostId): boolean {
  return view.desired.loadBalancer === null && fileExists(factOf(view, on, 'files'), NEXT);
}

/**
 * Runs `replace`, which writes a new kubeconfig, and restarts kube-vip. A copy of kube-vip's manifest is first written to `NEXT`. If the run is interrupted,
 * that copy tells the next run that the restart is still due.
 */
export async function withKubeVipRestart(
  ctx: StepContext,
  view: View,
  on: HostId,
  replace: () => Promise<void>,
): Promise<void> {
  const content = factOf(view, on, 'files').text.get(paths.kubeVipManifest) ?? '';
  await placeFiles(ctx, view, on, [{ path: NEXT, mode: '600', content }]);
  await replace();
  await runOrThrow(ctx, exchangeComponent('kube-vip', NEXT, paths.kubeVipManifest));
}

/** How long to wait for the new pod, whose image may have to be pulled. */
const STARTS_MS = 180_000;
/** How long the pod has to run without a break. A pod that exits because of its settings also runs for a moment after each start. */
const STAYS_MS = 5_000;
const PAUSE_MS = 1_000;

/**
 * Whether the pod from the new manifest runs on this machine, and keeps running. The virtual IP does not show this, because another machine may carry the
 * virtual IP in the meantime.
 */
async function staysUp(ctx: StepContext, view: View, on: HostId, before: string | undefined): Promise<boolean> {
  let since: number | null = null;
  ctx.note('waiting for kube-vip');
  const late = await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: PAUSE_MS, mayStop: false }, async () => {
    const pod = await podOf(ctx, view, on);
    const now = ctx.clock.monotonicMs();
    since = pod?.ready === true && pod.uid !== before ? (since ?? now) : null;
    return since !== null && now - since >= STAYS_MS ? null : 'its pod does not stay ready';
  });
  return late === null;
}

/** Returns the machine's kube-vip pod as the API server reports it; null when the pod cannot be read. */
async function podOf(ctx: StepContext, view: View, on: HostId): Promise<{ uid: string; ready: boolean } | null> {
  const call = { on: liveCluster(view)?.through ?? on, signal: ctx.signal };
  const name = `kube-vip-${desiredNode(view, on).name}`;
  const ref = { apiVersion: 'v1', kind: 'Pod', namespace: 'kube-system', name };
  const got = await ctx.kube.get(call, ref).catch(() => null);
  ctx.signal.throwIfAborted();
  if (got?.is !== 'ok') return null;
  return { uid: got.object.metadata.uid ?? '', ready: staticPodsIn([got.object]).get(name)?.ready === true };
}

export function kubeVipFile(view: View, on: HostId, nic: Nic, config: Kubeconfig, former?: 'drop'): FileSpec {
  const { image, virtualIp, port } = balancerOf(view);
  const content = kubeVipPod({
    image,
    ...addressesOf(view, on, virtualIp, former),
    port,
    interface: nic.interface,
    kubeconfig: `${config}.conf`,
  });
  return { path: paths.kubeVipManifest, mode: '600', content };
}

function balancerOf({ desired }: View): KubeVip {
  if (desired.loadBalancer?.kind !== 'kube-vip') throw new Error('no kube-vip in the configuration');
  return desired.loadBalancer;
}
