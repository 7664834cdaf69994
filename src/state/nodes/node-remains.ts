import { type ClusterKeyFile, clusterKeyFiles, controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { trustedPublicKeys } from '../../desired/key-rotation.ts';
import { paths } from '../../desired/paths.ts';
import type { FilesFact, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { chainsTo, publicKeySha256 } from '../../model/x509.ts';
import { factIfKnown, factOf } from '../fact.ts';
import { encryptionFilesIn } from '../keys/encrypting-servers.ts';
import { isMarked, ownerOf } from '../owner.ts';

/** The files of a Kubernetes node that kubeadm and keelson have left on a machine. */
export interface NodeRemains {
  /** Existing static pod manifests of kubeadm and keelson. */
  manifests: readonly string[];
  kubeconfigs: readonly string[];
  /** Certificates and keys, except those of etcd. */
  pki: readonly string[];
  /**
   * keelson's own files: kernel settings and modules, the kubelet's drop-in. A reset removes them last, because they prove that the other files belong to this
   * cluster.
   */
  files: readonly string[];
}

/**
 * Returns the node's files that a reset removes; null if the machine was never a node. A file that is named like one of kubeadm's, such as admin.conf, is taken
 * to belong to this cluster. This is safe because `apply` refuses a machine that already has such files (`safety.foreign-control-plane`), unless the machine
 * was adopted with them.
 */
export function nodeRemainsOf(view: View, on: HostId): NodeRemains | null {
  const state = factOf(view, on, 'node');
  if (state === null || !wasNode(view, on)) return null;
  const files = factOf(view, on, 'files');
  return {
    manifests: [
      // Only these static pods come from keelson or kubeadm. Any others are left alone.
      ...[...staticPodComponents, 'etcd']
        .filter((name) => state.manifests.has(name))
        .map((name) => `${paths.manifestDirectory}/${name}.yaml`),
      ...[paths.kubeVipManifest, paths.haproxyManifest, paths.keepalivedManifest].filter((path) =>
        isMarked(files, path),
      ),
    ],
    kubeconfigs: [...state.kubeconfigs].map((name) => `/etc/kubernetes/${name}.conf`).sort(),
    pki: pkiOf(view, files),
    files: [paths.kubeadmDropIn, paths.kubeletEnvironment, paths.nodeModules, paths.nodeSysctls].filter((path) =>
      isMarked(files, path),
    ),
  };
}

/**
 * Whether the machine is or was a node of this cluster. keelson writes its sysctl file and its kernel module file before kubeadm runs, so either file proves
 * it. An adopted node has neither file. It counts as a node until a reset has removed its CA certificate and its kubeconfigs.
 */
export function wasNode(view: View, on: HostId): boolean {
  const owner = ownerOf(view, on, paths.nodeSysctls, paths.nodeModules);
  if (owner !== 'adopted') return owner === 'keelson';
  const node = factIfKnown(view.facts, on, 'node');
  return node !== undefined && node !== null && (node.kubeconfigs.size > 0 || trustsOurs(view, on));
}

function pkiOf(view: View, files: FilesFact): string[] {
  const found: string[] = [];
  const trusted = new Map(clusterKeyFiles.map((pair) => [pair.name, halvesOf(view, files, pair)]));
  for (const pair of clusterKeyFiles) {
    const halves = trusted.get(pair.name) ?? [];
    // A private key belongs to the cluster even when its certificate or public key file is missing, because keelson writes that file later.
    if (halves.some((half) => files.publicKeys.get(pair.key) === publicKeySha256(half))) found.push(pair.key);
    if (halves.some((half) => sameKey(files.text.get(pair.public), half))) found.push(pair.public);
  }
  found.push(...[paths.signingCa, paths.trustedCas].filter((path) => files.text.has(path)));
  found.push(...encryptionFilesIn(files));
  const there = new Set(files.entries.map((entry) => entry.path));
  for (const { certPath, keyPath, issuer } of controlPlaneCertificateFiles) {
    const cas = trusted.get(issuer) ?? [];
    const pem = files.text.get(certPath);
    if (cas.length === 0) continue;
    const issued = pem !== undefined && cas.some((ca) => chainsTo(pem, ca));
    // A key without a certificate also counts as this cluster's key, because kubeadm writes the key before the certificate.
    if (there.has(keyPath) && (issued || pem === undefined)) found.push(keyPath);
    if (issued) found.push(certPath);
  }
  return found;
}

/** Returns the public parts (certificates or public keys) of a cluster key. They come from the vault, or from the machine if the vault cannot be decrypted. */
function halvesOf(
  { desired, facts }: View,
  files: FilesFact,
  { name, public: path }: ClusterKeyFile,
): readonly string[] {
  const sealed = facts.vault.is === 'known' && facts.vault.value.is === 'sealed';
  return sealed ? publicHalvesIn(files.text.get(path) ?? '') : trustedPublicKeys(desired, name);
}

function sameKey(pem: string | undefined, half: string): boolean {
  return pem !== undefined && publicKeySha256(pem) === publicKeySha256(half);
}

/** Whether the machine has this cluster's Kubernetes CA. If so, the machine has joined the cluster, through keelson or by hand. */
export function trustsOurs({ desired, facts }: View, on: HostId): boolean {
  const theirs = publicHalvesIn(factIfKnown(facts, on, 'files')?.text.get(paths.kubernetesCa) ?? '');
  return trustedPublicKeys(desired, 'kubernetes-ca').some((mine) => theirs.some((one) => sameKey(one, mine)));
}

/** Whether the machine has another Kubernetes CA than the vault. If so, somebody has joined the machine to another cluster. */
export function trustsAnother(view: View, on: HostId): boolean {
  const file = factOf(view, on, 'files').text.get(paths.kubernetesCa);
  // A damaged CA file proves nothing.
  const theirs = file === undefined ? null : publicKeySha256(file);
  return view.desired.clusterKeys.has('kubernetes-ca') && theirs !== null && !trustsOurs(view, on);
}
