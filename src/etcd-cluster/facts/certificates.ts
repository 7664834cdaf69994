import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import { publicKeySha256 } from '../../model/x509.ts';
import type { KubeApi, KubeCall } from '../../ports/kube-api.ts';
import { leavesOf, trustObject } from '../render/certificates.ts';
import { isOurs, objectNames } from '../render/names.ts';
import type { TlsForm } from '../render/tls-form.ts';
import { live } from './objects.ts';

/** A certificate and its CA, both PEM; empty when the Secret has none. The private key is left out. */
export interface SecretFact {
  certificate: string;
  ca: string;
  /** Whether the Secret belongs to this etcd. */
  isOurs: boolean;
}

/** The Secrets by name; null for a Secret that the user may not read. */
export type SecretFacts = ReadonlyMap<string, SecretFact | null>;

/**
 * The members' bundle of trusted CAs, in PEM. `now` is the current bundle, and `wanted` is the one that they should have; null means no bundle. If a bundle
 * exists, members trust it instead of the CA in their certificate Secrets.
 */
export interface TrustFact {
  now: string | null;
  wanted: string | null;
  /** The Secrets whose CA must be added to the members' CA bundle, but that do not exist yet. */
  missing: readonly string[];
}

const CERTIFICATE = 'tls.crt';
const CA = 'ca.crt';

export async function readSecrets(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  config: EtcdClusterConfig,
): Promise<SecretFacts> {
  const { ca, peerCertificate, clientCertificate, otherCertificate } = objectNames(config);
  const found = await Promise.all(
    [ca, peerCertificate, clientCertificate, otherCertificate].map(async ({ secret: name }) => {
      const { namespace } = config.metadata;
      const got = await api.get(call, { apiVersion: 'v1', kind: 'Secret', name, namespace });
      if (got.is === 'refused') return [[name, null] as const];
      if (got.is !== 'ok') return [];
      const { data = {} } = got.object as { data?: Readonly<Record<string, string>> };
      const text = (key: string): string => Buffer.from(data[key] ?? '', 'base64').toString('utf8');
      return [[name, { certificate: text(CERTIFICATE), ca: text(CA), isOurs: isOurs(config, got.object) }] as const];
    }),
  );
  return new Map(found.flat());
}

/**
 * Whether the key of keelson's CA in cert-manager differs from the key that signed the members' certificates. After such a change cert-manager does not reissue
 * these certificates by itself.
 */
export function isCaNew(config: EtcdClusterConfig, secrets: SecretFacts): boolean {
  const { peerCertificate, clientCertificate } = objectNames(config);
  return hasOtherSigner(config, secrets, [peerCertificate, clientCertificate]);
}

/**
 * Whether the Secret of `otherCertificate` holds an outdated CA. This happens when keelson's CA in cert-manager gets a new key after it has issued that
 * certificate.
 * The certificate exists only for a change of issuer: members load the CA from its Secret, so that they trust the new issuer too.
 */
export function isOtherOutdated(config: EtcdClusterConfig, secrets: SecretFacts): boolean {
  return hasOtherSigner(config, secrets, [objectNames(config).otherCertificate]);
}

function hasOtherSigner(
  config: EtcdClusterConfig,
  secrets: SecretFacts,
  leaves: readonly { secret: string }[],
): boolean {
  const key = publicKeySha256(secrets.get(objectNames(config).ca.secret)?.certificate ?? '');
  const signers = leaves.map(({ secret }) => publicKeySha256(secrets.get(secret)?.ca ?? ''));
  return key !== null && signers.some((signer) => signer !== null && signer !== key);
}

/** Reads the CA bundle that members trust during a change of issuer. While the change lasts, CAs are only added to the bundle, never removed. */
export async function readTrust(
  api: Pick<KubeApi, 'get'>,
  call: KubeCall,
  config: EtcdClusterConfig,
  tls: TlsForm,
  known: SecretFacts,
): Promise<TrustFact> {
  const map = (await live(api, call, trustObject(config, ''))) as { data?: Readonly<Record<string, string>> } | null;
  const now = map?.data?.[CA] ?? null;
  if (tls.issuers.length < 2) return { now, wanted: null, missing: [] };
  const secrets = leavesOf(config, tls).map(({ secret }) => ({ secret, ca: known.get(secret)?.ca ?? '' }));
  const missing = secrets.filter(({ ca }) => ca === '').map(({ secret }) => secret);
  const texts = [now ?? '', ...secrets.map(({ ca }) => ca)].join('\n');
  const blocks = texts.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  return { now, wanted: [...new Set(blocks)].map((block) => `${block}\n`).join(''), missing };
}
