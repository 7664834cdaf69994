import { generateKeyPairSync } from 'node:crypto';
import { parseDocument } from 'yaml';
import * as z from 'zod';
import { Secret } from '../../model/secret.ts';

/** These flags of the live API server decide which objects it finds and serves. The copy takes no others, so it knows none of the cluster's credentials. */
const INHERITED =
  /^--(?:service-cluster-ip-range|service-node-port-range|feature-gates|runtime-config|emulated-version|(?:runtime-config-)?emulation-forward-compatible|etcd-prefix)=/;
const USER = 'read-only-backup';

/** Returns the files of the copy's API server by name, in the order in which they must be sent. */
export function serverFiles(live: readonly string[], token: string, encryption: Secret): ReadonlyMap<string, Secret> {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  // With ABAC, the backup's own RBAC objects grant nothing.
  const spec = { user: USER, readonly: true, namespace: '*', apiGroup: '*', resource: '*', nonResourcePath: '*' };
  const policy = { apiVersion: 'abac.authorization.kubernetes.io/v1beta1', kind: 'Policy', spec };
  const flags = [
    ...live.filter((word) => INHERITED.test(word)),
    '--etcd-servers=http://127.0.0.1:2379',
    '--etcd-compaction-interval=0',
    '--bind-address=127.0.0.1',
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    '--cert-dir=/copy',
    '--anonymous-auth=false',
    '--token-auth-file=/copy/tokens',
    '--authorization-mode=ABAC',
    '--authorization-policy-file=/copy/policy',
    '--service-account-issuer=https://backup.invalid',
    '--service-account-key-file=/copy/sa.key',
    '--service-account-signing-key-file=/copy/sa.key',
    '--encryption-provider-config=/copy/encryption',
    // The server writes a few objects when it starts, and can reach no webhook.
    '--disable-admission-plugins=MutatingAdmissionWebhook,ValidatingAdmissionWebhook,ValidatingAdmissionPolicy',
    '--enable-priority-and-fairness=false',
    '--watch-cache=false',
  ];
  return new Map([
    ['tokens', new Secret(`${token},${USER},${USER}\n`)],
    ['policy', new Secret(`${JSON.stringify(policy)}\n`)],
    ['sa.key', new Secret(String(privateKey.export({ type: 'sec1', format: 'pem' })))],
    ['encryption', encryption],
    ['arguments', new Secret(`${flags.join('\n')}\n`)],
  ]);
}

const Configuration = z.object({
  kind: z.literal('EncryptionConfiguration'),
  resources: z.array(
    z.object({ resources: z.array(z.string()).catch([]), providers: z.array(z.record(z.string(), z.unknown())) }),
  ),
});

function entriesIn(files: readonly string[]) {
  return files
    .filter((text) => text.includes('EncryptionConfiguration'))
    .flatMap((text) => Configuration.safeParse(parseDocument(text).toJS()).data?.resources ?? []);
}

/** Returns the providers with keys of each EncryptionConfiguration among `files`, as JSON. */
export function providersIn(files: readonly string[]): readonly string[] {
  return entriesIn(files)
    .flatMap(({ providers }) => providers)
    .filter((provider) => ['aescbc', 'aesgcm', 'secretbox'].some((kind) => kind in provider))
    .map((provider) => JSON.stringify(provider));
}

/** Returns the resources for which an EncryptionConfiguration among `files` has a KMS provider. */
export function kmsResourcesIn(files: readonly string[]): readonly string[] {
  return entriesIn(files).flatMap(({ resources, providers }) =>
    providers.some((one) => 'kms' in one) ? resources : [],
  );
}

/**
 * Returns an EncryptionConfiguration that reads every resource as plain text, with keelson's `keys`, and with the keys of each EncryptionConfiguration among
 * `files`. KMS providers are left out, because their plug-ins are outside the copy.
 */
export function readingWith(keys: ReadonlyMap<string, Secret>, files: readonly string[]): Secret {
  const own = providersIn(files).map((provider) => `      - ${provider}\n`);
  return Secret.join([
    'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n',
    'resources:\n  - resources: ["*.*"]\n    providers:\n      - identity: {}\n',
    ...[...keys].flatMap(([name, key]) => [
      `      - secretbox: { keys: [{ name: ${JSON.stringify(name)}, secret: "`,
      key,
      '" }] }\n',
    ]),
    ...new Set(own),
  ]);
}
