import { dropInsOf } from '../../config/node-layers.ts';
import { etcdTagOf } from '../../desired/etcd-versions.ts';
import { fullName, imagesIn } from '../../desired/images.ts';
import { KUBEADM_IMAGES } from '../../desired/kubeadm-cluster.ts';
import { hasKubelet } from '../../desired/needed-programs.ts';
import { withoutProxy } from '../../desired/proxy.ts';
import { hostIn } from '../../desired/registries.ts';
import type { Desired } from '../../desired/types.ts';
import { readContainerdConfig } from '../../facts/containerd-config.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { proxyVariables } from '../../render/proxy.ts';
import { furtherImage, memberImage } from '../etcd/restore-image.ts';
import { factIfKnown } from '../fact.ts';
import { isKnownMachine } from '../nodes/known-machine.ts';

/** An image that a new machine has to pull. */
export interface Pull {
  /** The image has no tag if the machine's kubeadm or containerd will choose it. */
  image: string;
  isSandbox: boolean;
  /** The URLs at which containerd would look for it, in order. */
  urls: readonly string[];
}

/** Returns the images without which a new machine cannot join, or begin an etcd that can be restored, and that it lacks. */
export function imagePulls(view: View, on: HostId): readonly Pull[] {
  const { desired } = view;
  const { runtime, images } = view.facts.hosts.get(on) ?? {};
  if (desired.software.source === 'bundle' || !hasKubelet(desired, on) || isKnownMachine(view, on)) return [];
  if (!desired.criSocket.includes('containerd') || runtime?.is !== 'known' || images?.is !== 'known') return [];
  if (hasOwnMirrors(view, on)) return [];
  const sandbox = sandboxImage(view, on);
  const has = (image: string): boolean =>
    images.value?.some((name) => name === image || name.startsWith(`${image}:`)) === true;
  // A machine that joins a running etcd may be a replacement, which must not wait for this image.
  const isFirst = desired.hosts.has(on) && !isBootstrapped(desired.cluster.phase);
  const ofRestores = isFirst ? furtherImage(memberImage(view, on)) : null;
  return [sandbox, ...systemImages(desired, on), ...(ofRestores === null ? [] : [ofRestores])]
    .filter((image) => !has(image))
    .map((image) => ({ image, isSandbox: image === sandbox, urls: urlsOf(desired, image) }));
}

function containerdOn({ facts }: View, on: HostId) {
  const runtime = factIfKnown(facts, on, 'runtime');
  return runtime?.is === 'containerd' ? runtime : null;
}

/** Whether containerd's own configuration names mirrors, so that keelson cannot tell where it pulls. */
export function hasOwnMirrors(view: View, on: HostId): boolean {
  return containerdOn(view, on)?.namesMirrors === true;
}

export function sandboxImage(view: View, on: HostId): string {
  const { config, files } = view.desired;
  const dropIns = dropInsOf(config, on).map(({ file }) => files.containerd?.[file] ?? '');
  const named = [containerdOn(view, on), ...dropIns.map(readContainerdConfig)].map((one) => one?.sandboxImage ?? '');
  return named.findLast((image) => image !== '') ?? `${KUBEADM_IMAGES}/pause`;
}

/** Returns the images of the cluster's own pods on the machine. */
export function systemImages(desired: Desired, on: HostId): readonly string[] {
  const { controlPlane, etcd, kubernetesVersion, network } = desired.config.spec;
  const repository = controlPlane?.imageRepository ?? KUBEADM_IMAGES;
  const tag = etcdTagOf(desired.config);
  const etcdTag = tag === undefined ? '' : `:${tag}`;
  const ofMember = desired.hosts.has(on) ? [`${etcd.imageRepository ?? repository}/etcd${etcdTag}`] : [];
  if (!desired.nodes.some(({ host }) => host === on)) return ofMember;
  const components = [
    ...(desired.controlPlanes.has(on) ? ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'] : []),
    ...(network.withoutKubeProxy === true ? [] : ['kube-proxy']),
  ];
  const ofNetwork = network.cni.kind === 'flannel' ? imagesIn(desired.network) : [];
  return [...ofMember, ...components.map((name) => `${repository}/${name}:${kubernetesVersion}`), ...ofNetwork];
}

/** Returns the proxy's variables for a trial of registries; null if the proxy would refuse every request without its password. */
export function proxyOfTrial(config: Desired['config']): string | null {
  const { proxy } = config.spec;
  if (proxy?.user !== undefined) return null;
  return proxy === undefined ? '' : proxyVariables(proxy.url, null, withoutProxy(config)).join('');
}

/** Returns the URLs at which containerd would look for an image, in order. */
export function urlsOf({ config }: Desired, image: string): readonly string[] {
  const { registries = [] } = config.spec;
  const [, registry = '', name, tag, digest] = /^([^/]+)\/(.+?)(?::([\w.-]+)|@(.+))$/.exec(fullName(image)) ?? [];
  const reference = /[:@][^/]+$/.test(image) ? (digest ?? tag) : undefined;
  const entry = registries.find((one) => one.name === registry) ?? registries.find((one) => one.name === '*');
  const own = `https://${registry === 'docker.io' ? 'registry-1.docker.io' : registry}`;
  return [...(entry?.mirrors ?? []), own].map((server) => {
    const api = /\/v2(?:\/|$)/.test(server) ? server.replace(/\/$/, '') : `${server.replace(/\/$/, '')}/v2`;
    // Some registries deny that an image exists until the client has logged in.
    const host = server === own ? registry : hostIn(server);
    const hasLogin = registries.some((one) => one.name === host && one.user !== undefined);
    if (reference === undefined || hasLogin) return `${api}/`;
    return `${api}/${name}/manifests/${reference}${server === own ? '' : `?ns=${registry}`}`;
  });
}
