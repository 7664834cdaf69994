import { parse, stringify } from 'yaml';
import type { KubeObject } from '../../model/kube-object.ts';
import { minorOf } from '../../model/version.ts';
import type { KubeStore } from './kube-store.ts';
import type { SimMachine } from './machine.ts';
import { jsonPatched, mergePatched } from './merge-patch.ts';

const ANNOTATION = 'kubeadm.alpha.kubernetes.io/cri-socket';
const SOCKET = 'unix:///run/containerd/containerd.sock';
export const INSTANCE_CONFIG = '/var/lib/kubelet/instance-config.yaml';

/** Whether this kubeadm keeps the runtime's socket in {@link INSTANCE_CONFIG}. An older one annotates the Node. */
export function hasLocalSocket(kubeadm: string): boolean {
  return minorOf(kubeadm) >= 34;
}

/**
 * Returns the config.yaml that kubeadm writes: the cluster's KubeletConfiguration, with the patches in `folder` and then the
 * runtime's socket. Source: WriteConfigToDisk in cmd/kubeadm/app/phases/kubelet/config.go.
 */
export function kubeletConfigOf(m: SimMachine, kubeadm: string, text: string, folder: string | undefined): string {
  const files = folder === undefined ? [] : m.children(folder).toSorted();
  const patches = files.filter((path) => path.startsWith(`${folder}/kubeletconfiguration`));
  return patchedKubeletConfig(
    kubeadm,
    text,
    patches.map((name) => ({ name, content: m.files.get(name)?.content ?? '' })),
  );
}

/** Does the same with the given patches, in their order. */
export function patchedKubeletConfig(
  kubeadm: string,
  text: string,
  patches: readonly { name: string; content: string }[],
): string {
  const patched = patches.reduce<unknown>((made, { name, content }) => {
    const patch: unknown = parse(content);
    return name.includes('+json.') ? jsonPatched(made, patch) : mergePatched(made, patch);
  }, parse(text));
  const written = patches.length === 0 ? text : stringify(patched);
  if (!hasLocalSocket(kubeadm)) return written;
  return `${written.replace(/^containerRuntimeEndpoint: .*\n/m, '')}containerRuntimeEndpoint: ${SOCKET}\n`;
}

export function instanceConfig(): string {
  return `containerRuntimeEndpoint: "${SOCKET}"\n`;
}

/** Whether this kubeadm sets or removes the annotation. The source of v1.37 no longer names it. */
export function knowsAnnotation(kubeadm: string): boolean {
  return minorOf(kubeadm) < 37;
}

/** Sets or removes the annotation with the runtime's socket. */
export function annotate(store: KubeStore, name: string, isSet: boolean): void {
  const node = nodeIn(store, name);
  if (node === undefined || isAnnotated(store, name) === isSet) return;
  const { [ANNOTATION]: _former, ...others } = node.metadata.annotations ?? {};
  const annotations = isSet ? { ...others, [ANNOTATION]: SOCKET } : others;
  store.put({ ...node, metadata: { ...node.metadata, annotations } }, 'kubeadm');
}

/** Whether `kubeadm upgrade` finds the node's socket. From v1.35 on it detects the socket if it has to. */
export function findsSocket(m: SimMachine, kubeadm: string, store: KubeStore, name: string): boolean {
  return (
    minorOf(kubeadm) >= 35 || isAnnotated(store, name) || (hasLocalSocket(kubeadm) && m.files.has(INSTANCE_CONFIG))
  );
}

function isAnnotated(store: KubeStore, name: string): boolean {
  return nodeIn(store, name)?.metadata.annotations?.[ANNOTATION] !== undefined;
}

function nodeIn(store: KubeStore, name: string): KubeObject | undefined {
  return store.find({ apiVersion: 'v1', kind: 'Node', name });
}
