import { parse } from 'yaml';
import { paths } from '../../desired/paths.ts';
import { parseTexts } from '../../facts/files.ts';
import { flagsOn, type Seen } from '../../facts/survey/cluster.ts';
import { hasExpired } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import { readSecretFiles } from '../../ports/commands/files/files.ts';
import type { ReadHost } from '../../ports/host.ts';
import { at, textAt } from '../../render/fields.ts';
import { flagValue } from '../../render/flags.ts';
import { hostPathIn } from '../../render/manifest.ts';

/** A client certificate and key that keelson has copied from a machine. keelson uses them to read a cluster when it does not have that cluster's CA keys. */
export interface Borrowed {
  host: HostId;
  path: string;
  credentials: { ca: string; cert: string; key: Secret };
}

const KUBECONFIGS = ['admin', 'super-admin'].map((name) => `/etc/kubernetes/${name}.conf`);

/** Borrows an administrator's certificate from a control plane; null if it has no valid one. */
export async function borrowAdmin(
  { id, seen }: Seen,
  host: ReadHost,
  now: Date,
  signal: AbortSignal,
): Promise<Borrowed | null> {
  const path = KUBECONFIGS.find((file) => isValid(seen.certificates.get(file), now));
  if (path === undefined) return null;
  const kubeconfig: unknown = parse((await secretsOn(host, [path], signal)).get(path) ?? '', { logLevel: 'silent' });
  const field = (list: string, name: string): string => {
    const entries = at(kubeconfig, [`${list}s`]);
    return Buffer.from(textAt(Array.isArray(entries) ? entries[0] : {}, [list, name]) ?? '', 'base64').toString();
  };
  const ca = field('cluster', 'certificate-authority-data') || (seen.certificates.get(paths.kubernetesCa) ?? '');
  const [cert, key] = [field('user', 'client-certificate-data'), field('user', 'client-key-data')];
  return key === '' ? null : { host: id, path, credentials: { ca, cert, key: new Secret(key) } };
}

/**
 * Borrows a client certificate for etcd from the machine. The API server's certificate is tried first, then `healthcheck-client.crt`. Returns null if neither
 * is valid.
 */
export async function borrowEtcdClient(
  { id, seen }: Seen,
  host: ReadHost,
  now: Date,
  signal: AbortSignal,
): Promise<Borrowed | null> {
  const [manifest, flags] = [seen.manifests.get(paths.apiServerManifest) ?? '', flagsOn(seen, 'kube-apiserver')];
  const choices = [
    ['cafile', 'certfile', 'keyfile'].map((name) => hostPathIn(manifest, flagValue(flags, `etcd-${name}`) ?? '') ?? ''),
    ['ca.crt', 'healthcheck-client.crt', 'healthcheck-client.key'].map((name) => `${paths.etcdPkiDirectory}/${name}`),
  ];
  const files = choices.find(([, path = '']) => isValid(seen.certificates.get(path), now));
  if (files === undefined) return null;
  const texts = await secretsOn(host, files, signal);
  const [ca, cert, key] = files.map((file) => texts.get(file));
  if (ca === undefined || cert === undefined || key === undefined) return null;
  return { host: id, path: files[1] ?? '', credentials: { ca, cert, key: new Secret(key) } };
}

function isValid(certificate: string | undefined, now: Date): boolean {
  return certificate !== undefined && !hasExpired(certificate, now);
}

async function secretsOn(host: ReadHost, files: readonly string[], signal: AbortSignal): Promise<Map<string, string>> {
  return parseTexts((await runRead(host, readSecretFiles(files), signal)).stdout);
}
