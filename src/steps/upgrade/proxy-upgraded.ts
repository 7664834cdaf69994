import { KUBEADM_IMAGES, kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import type { View } from '../../facts/types.ts';
import { parseJson } from '../../model/fields.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { word } from '../../model/shell-word.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { asV1beta4, settingIn } from '../../render/cluster-configuration.ts';
import { withFields } from '../../render/fields.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { needsDrain } from '../../state/software/upgrade.ts';
import { type Api, imageIn, nameOf, patchProxy, readProxy } from '../kube-proxy/objects.ts';
import {
  alreadyFailing,
  MIN_READY_S,
  type Revision,
  rollOut,
  rolloutContext,
  servicesBroken,
  servicesRecover,
} from '../kube-proxy/rollout.ts';
import { changeConfigMap } from '../lib/config-map.ts';
import type { Change } from '../lib/types.ts';

// keelson upgrades kube-proxy without kubeadm's phase for it. That phase would replace the whole DaemonSet and ConfigMap, and would recreate them in a cluster
// where somebody has deleted them. From v1.33 to v1.38, the DaemonSet that kubeadm generates differs only in the image.

/**
 * The annotation on kube-proxy's DaemonSet that stores {@link Before} until a rollout has succeeded. Without it, the run after a failed rollout would count the
 * unreachable Services again, and assume that they were broken before the upgrade.
 */
const BEFORE = 'keelson.dev/before-upgrade';

/** The state before the rollout. */
interface Before {
  image: string;
  failed: number;
}

export function proxyImage({ desired }: View, version: string): string {
  return `${kubeadmClusterOf(desired.config).imageRepository ?? KUBEADM_IMAGES}/kube-proxy:${version}`;
}

export function proxyChanges(view: View, to: string): readonly Change[] {
  if (mustDisable(view)) return [{ summary: 'set proxy.disabled in ConfigMap kube-system/kubeadm-config' }];
  const present = liveCluster(view)?.kubeProxy?.image;
  if (present === undefined) return [];
  const image = `image ${present} -> ${proxyImage(view, to)}`;
  return [{ summary: `change DaemonSet kube-system/kube-proxy: ${image}, minReadySeconds at least ${MIN_READY_S}` }];
}

/** Tells kubeadm that the cluster has no kube-proxy, so that a `kubeadm upgrade` by hand does not create one either. */
export async function disableProxy(ctx: StepContext, view: View, { on }: KubeCall): Promise<void> {
  if (!mustDisable(view)) return;
  await changeConfigMap(ctx, on, { name: 'kubeadm-config', key: 'ClusterConfiguration' }, (text) => ({
    text: withFields(asV1beta4(text), [{ path: ['proxy', 'disabled'], wanted: true }]),
  }));
}

function mustDisable(view: View): boolean {
  const isDisabled = settingIn(liveCluster(view)?.kubeadmConfig ?? '', ['proxy', 'disabled']) === true;
  return view.desired.config.spec.network.withoutKubeProxy === true && !isDisabled;
}

/**
 * Gives kube-proxy the new image. If nodes are yet to be drained, waits for the whole rollout: a node whose kube-proxy is
 * being replaced keeps sending requests to evicted pods.
 */
export async function upgradeProxy(ctx: StepContext, view: View, to: string): Promise<void> {
  const site = rolloutContext(ctx, view, ctx.host);
  const { api } = site;
  const daemonSet = await readProxy(api);
  if (daemonSet === null) return;
  const image = proxyImage(view, to);
  const present = imageIn(daemonSet.spec?.template?.spec) ?? image;
  const noted = notedIn(daemonSet);
  const failed = noted?.failed ?? (await alreadyFailing(site));
  const before = { image: present === image ? (noted?.image ?? image) : present, failed };
  const left = noted === null || present === image ? null : await servicesRecover(site, failed);
  if (left !== null) throw servicesBroken(site, `since an earlier rollout of kube-proxy: ${left}`, REPAIR_SERVICES);
  const revision = (name: string): Revision => ({
    name,
    isIn: (pod) => pod.name === nameOf(name),
    set: () => setImage(api, name, before),
  });
  await rollOut(site, {
    from: revision(before.image),
    to: revision(image),
    isRolling: daemonSet.spec?.updateStrategy?.type !== 'OnDelete' && nameOf(before.image) !== nameOf(image),
    failed,
    until: view.desired.nodes.some(({ host }) => needsDrain(view, host, to)) ? 'ready' : 'first',
    advice: {
      byHand: `Roll kube-proxy back with kubectl -n kube-system set image daemonset/kube-proxy kube-proxy=${word(before.image)}`,
      otherCause: REPAIR_SERVICES,
    },
  });
  await patchProxy(api, { metadata: { annotations: { [BEFORE]: null } } });
}

function notedIn({ metadata }: KubeObject): Before | null {
  const { image, failed } = Object(parseJson(metadata.annotations?.[BEFORE] ?? ''));
  return typeof image === 'string' && typeof failed === 'number' ? { image, failed } : null;
}

async function setImage(api: Api, image: string, before: Before): Promise<void> {
  const { minReadySeconds = 0, template } = (await readProxy(api))?.spec ?? {};
  const containers = (template?.spec?.containers ?? []).map((container) =>
    container.name === 'kube-proxy' ? { ...container, image } : container,
  );
  await patchProxy(api, {
    metadata: { annotations: { [BEFORE]: JSON.stringify(before) } },
    spec: { minReadySeconds: Math.max(minReadySeconds, MIN_READY_S), template: { spec: { containers } } },
  });
}

const REPAIR_SERVICES = `Run keelson status, which names the repair. When the Services work, run the same command again. To go on without them, first run kubectl -n kube-system annotate daemonset kube-proxy ${BEFORE}-.`;
