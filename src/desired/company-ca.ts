import type { ClusterConfig } from '../config/schema.ts';
import { mayCertifyCas } from '../model/authority.ts';
import { isIntermediate } from '../model/ca-chain.ts';
import { certificatesIn } from '../model/trusted.ts';
import { isRenewal, keyIds } from '../ports/history.ts';
import type { CaFiles } from '../ports/issuer.ts';
import type { CaChain, ClusterKeyName, VaultState } from '../ports/vault.ts';
import { chainOf, signerOf } from './key-rotation.ts';
import type { Desired } from './types.ts';

// A company's root may sign the Kubernetes CA and the front proxy's CA. ca.crt then holds only that intermediate, because each CA in it authenticates clients.

export const companyCaFields = { 'kubernetes-ca': 'kubernetesCa', 'front-proxy-ca': 'frontProxyCa' } as const;
export type CompanyCaName = keyof typeof companyCaFields;
export const companyCaNames = Object.keys(companyCaFields) as readonly CompanyCaName[];

export function caFilesOf({ spec }: ClusterConfig, name: ClusterKeyName): CaFiles | undefined {
  return name === 'service-account' ? undefined : spec.pki[companyCaFields[name]];
}

/** Returns the certificate of the CA that cluster.yaml names; undefined if it names none, or an unusable file. */
export function namedCa({ files }: Pick<Desired, 'files'>, name: ClusterKeyName): string | undefined {
  return certificatesIn(files.cas?.[name]?.chain ?? '')[0];
}

/** Whether one of Kubernetes' CAs is an intermediate, or is about to become one. */
export function hasCompanyCa(desired: Desired): boolean {
  return companyCaNames.some(
    (name) => caFilesOf(desired.config, name) !== undefined || isIntermediate(signerOf(desired, name)),
  );
}

/** Returns what the vault knows about the company's CAs; nothing for a cluster without one. */
export function companyState(
  config: ClusterConfig,
  vault: VaultState,
): Pick<Desired, 'chains' | 'anchored' | 'rotatedAt'> {
  const { chains, history } = vault.is === 'open' ? vault.identity : {};
  const held = { clusterKeys: vault.is === 'open' ? vault.clusterKeys : new Map(), ...(chains && { chains }) };
  const isComing = !held.clusterKeys.has('kubernetes-ca') && config.spec.pki.kubernetesCa !== undefined;
  const times = companyCaNames.flatMap((name) => {
    const [id = ''] = keyIds(name, signerOf(held, name));
    const rotation = history?.rotations.findLast(({ to, back }) => back !== true && to.includes(id));
    const isDated = rotation !== undefined && (isRenewal(rotation) || isIntermediate(signerOf(held, name)));
    return isDated ? [[name, rotation.begunAt] as const] : [];
  });
  return {
    ...(chains && { chains }),
    ...((isComing || companyChain(held) !== '') && { anchored: true }),
    ...(times.length > 0 && { rotatedAt: new Map(times) }),
  };
}

/** Returns the chain from the signing Kubernetes CA to the company's root; empty if the vault has none. */
export function companyChain(desired: Pick<Desired, 'chains' | 'clusterKeys'>): string {
  const ca = signerOf(desired, 'kubernetes-ca');
  return desired.chains?.find(({ chain }) => certificatesIn(chain)[0] === ca)?.chain ?? '';
}

/** Whether cluster.yaml names the Kubernetes CA that signs, but with a chain that the vault lacks. */
export function hasNewChain(desired: Desired): boolean {
  return (
    namedCa(desired, 'kubernetes-ca') === signerOf(desired, 'kubernetes-ca') &&
    desired.files.cas?.['kubernetes-ca']?.chain !== companyChain(desired)
  );
}

/** Returns what API servers send after their own certificate. A cross-signed CA comes first, because OpenSSL follows only the first issuer that fits. */
export function servedChain(desired: Desired): string {
  return `${chainOf(desired)}${companyChain(desired)}`;
}

/** Replaces each of the company's intermediates in `cas` with its `anchor`. */
export function withAnchors(cas: string, chains: readonly CaChain[] = []): string {
  return chains.reduce((text, { chain, anchor }) => text.replace(certificatesIn(chain)[0] ?? chain, anchor), cas);
}

/** Returns the CAs with which pods verify the API servers. */
export function podTrust({ clusterKeys, chains }: Desired): string {
  return withAnchors(clusterKeys.get('kubernetes-ca') ?? '', chains);
}

/**
 * Whether this Kubernetes CA cross-signs its successor. A company's intermediate never does. Its path length is usually 0, and OpenSSL would follow the
 * cross-signed certificate instead of the chain to the root.
 */
export function crossSigns(ca: string): boolean {
  return ca !== '' && !isIntermediate(ca) && mayCertifyCas(ca);
}
