import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import { companyChain, podTrust } from '../../desired/company-ca.ts';
import { type Component, type KubeconfigName, kubeconfigsOf, staticPodComponents } from '../../desired/components.ts';
import { chainOf, hasTwoCas, signerOf, trustedPublicKeys } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { isMap, parseJson } from '../../model/fields.ts';
import type { HostId } from '../../model/ids.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo, publicKeySha256 } from '../../model/x509.ts';
import type { PastRotation } from '../../ports/history.ts';
import type { RotationState } from '../../ports/rotation.ts';
import { type ClusterKeyName, clusterKeyNames } from '../../ports/vault.ts';
import { factOf, textOn } from '../fact.ts';
import { historyOf } from '../history.ts';
import { namesOtherFile } from './encrypting-servers.ts';

// These functions find a control plane's outdated files, during and after a rotation of Kubernetes' keys.

/** The content of the marker file `paths.keyRotation`, which records a key rotation on a control plane. keelson uses it to recognise an outdated vault. */
export interface RotationMark extends RotationState {
  begunAt: string;
  stolen?: true;
  /** For each CA or signing key, by its name: the SHA-256 of the public keys that are trusted now. The first belongs to the key that signs. */
  keys: Partial<Record<ClusterKeyName, readonly string[]>>;
}

/** Returns the content of a machine's key rotation marker file; null when it has none, or when its files are unknown. */
export function markOn(view: View, on: HostId): RotationMark | null {
  const mark = parseJson(textOn(view, on, paths.keyRotation) ?? '');
  return isMap(mark) && isMap(mark.keys) ? (mark as unknown as RotationMark) : null;
}

/** Whether a rotation is in progress, or has changed this control plane's keys. Its certificates and kubeconfigs are then checked against the vault's keys. */
export function isRotated(view: View, on: HostId): boolean {
  return view.desired.keyRotation !== undefined || factOf(view, on, 'files').text.has(paths.keyRotation);
}

/**
 * Returns the files that a control plane needs only for the current pass of a key rotation, or for a company's CA. `paths.keyRotation`, which records the pass,
 * comes first: it must exist before any key changes.
 */
export function rotationFiles(view: View, on: HostId): readonly { path: string; content: string; mode: string }[] {
  const { desired } = view;
  const { keyRotation, clusterKeys } = desired;
  const state = keyRotation ?? missedEnd(view, on);
  const ofPods =
    hasTwoCas(desired) || desired.anchored ? [{ path: paths.trustedCas, content: podTrust(desired), mode: '644' }] : [];
  if (state === undefined) return ofPods;
  const { begunAt, pass, back } = state;
  const digests = (name: ClusterKeyName) => publicHalvesIn(clusterKeys.get(name) ?? '').map(publicKeySha256);
  const keys = Object.fromEntries(clusterKeyNames.map((name) => [name, digests(name)]));
  const mark = {
    path: paths.keyRotation,
    content: `${JSON.stringify({ begunAt, pass, back, stolen: keyRotation?.stolen, keys })}\n`,
    mode: '600',
  };
  if (!hasTwoCas(desired)) return [mark, ...ofPods];
  return [mark, { path: paths.signingCa, content: signerOf(desired, 'kubernetes-ca'), mode: '644' }, ...ofPods];
}

/**
 * Returns the finished rotation whose last pass this machine has not seen. The rebuild of a lost external etcd ends a rotation in the vault alone, and the
 * control planes survive it. Their marker would name a key that the vault has dropped, and the vault would count as outdated.
 */
function missedEnd(view: View, on: HostId): PastRotation | undefined {
  const mark = markOn(view, on);
  if (mark === null || mark.pass === 'drop') return undefined;
  return historyOf(view).rotations.find(({ begunAt, ended }) => ended === true && begunAt === mark.begunAt);
}

/**
 * Whether ca.crt still holds only the old CA during the first stage (`trust`) of a key rotation. The controller manager refuses to sign with a file of two
 * certificates. So the new CA is added to ca.crt only after the controller manager has switched to a separate file.
 */
export function keepsOneCa(view: View, on: HostId): boolean {
  const present = factOf(view, on, 'files').text.get(paths.kubernetesCa);
  return view.desired.keyRotation?.pass === 'trust' && present === signerOf(view.desired, 'kubernetes-ca');
}

/**
 * Returns the kubeconfigs whose CAs differ from those of the rotation's current pass. The order of the CAs matters too: it shows which CA has signed the
 * client certificate. During a rotation, a missing kubeconfig also counts if its component runs, because the component still uses the old content.
 */
export function oldKubeconfigs(view: View, on: HostId): readonly KubeconfigName[] {
  const node = factOf(view, on, 'node');
  if (node === null || !isRotated(view, on)) return [];
  const wanted = view.desired.clusterKeys.get('kubernetes-ca');
  const isInUse = (name: string): boolean =>
    view.desired.keyRotation !== undefined &&
    staticPodComponents.some((one) => one === `kube-${name}` && (node.componentArguments.get(one) ?? []).length > 0);
  return kubeconfigsOf(view.desired).filter((name) =>
    node.kubeconfigs.has(name) ? (node.kubeconfigAuthorities?.get(name) ?? wanted) !== wanted : isInUse(name),
  );
}

/** Returns the components that must restart because a rotation or a repair changes this machine's keys. These components read the keys only at startup. */
export function readersOfChangedKeys(view: View, on: HostId): readonly Component[] {
  const { text, publicKeys } = factOf(view, on, 'files');
  const files = clusterKeyFiles.find(({ name }) => name === 'service-account');
  const wanted = view.desired.clusterKeys.get('service-account');
  if (files === undefined || wanted === undefined) return [];
  const present = publicKeys.get(files.key);
  // A key that is lost or unreadable was never loaded, so its repair needs no restart.
  const mayBeLoaded = isRotated(view, on) || Boolean(present);
  if (mayBeLoaded && present !== publicKeySha256(wanted)) return ['kube-apiserver', 'kube-controller-manager'];
  if (!isRotated(view, on)) return [];
  return text.get(files.public) === wanted && !getsOtherKubeletCas(view, on) ? [] : ['kube-apiserver'];
}

/**
 * Whether an API server must restart because the CAs with which it verifies kubelets change. It reads these CAs only at startup. The first pass of a rotation
 * (`trust`) needs no restart, because the kubelets get certificates from the new CA only in a later pass.
 */
function getsOtherKubeletCas(view: View, on: HostId): boolean {
  const { text } = factOf(view, on, 'files');
  const verifies =
    text.get(paths.apiServerManifest)?.includes(`--kubelet-certificate-authority=${paths.kubernetesCa}`) === true;
  return (
    verifies &&
    view.desired.keyRotation?.pass !== 'trust' &&
    text.get(paths.kubernetesCa) !== view.desired.clusterKeys.get('kubernetes-ca')
  );
}

/**
 * Whether a component must restart because its keys or kubeconfig are about to change. Once these files have changed, this returns false. From then on, the new
 * manifest that keelson has prepared on the machine marks the restart as pending.
 */
export function getsOtherKeys(view: View, on: HostId, component: Component): boolean {
  const hasOldKubeconfig = oldKubeconfigs(view, on).some((name) => component === `kube-${name}`);
  if (component === 'kube-apiserver' && namesOtherFile(view, factOf(view, on, 'files'))) return true;
  return hasOldKubeconfig || readersOfChangedKeys(view, on).includes(component);
}

/** Returns why a rotation or a company's CA requires this certificate to be reissued; null when neither does. */
export function leafLacks(
  view: View,
  on: HostId,
  text: string,
  issuer: ClusterKeyName,
  isServed: boolean,
): string | null {
  const { desired } = view;
  if (isServed && !text.endsWith(companyChain(desired))) return 'it lacks the chain to the company’s root';
  if (!isRotated(view, on) || trustedPublicKeys(desired, issuer).length === 0) return null;
  if (!chainsTo(text, signerOf(desired, issuer))) return 'another CA has signed it';
  const cross = desired.keyRotation?.cross;
  if (!isServed || cross === undefined || text.includes(cross) === (chainOf(desired) !== '')) return null;
  return text.includes(cross) ? 'the old CA no longer cross-signs it' : 'clients of the old CA would refuse it';
}
