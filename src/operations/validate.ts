import { existsSync } from 'node:fs';
import type { Finding } from '../model/finding.ts';
import { settingWarnings } from '../plan/setting-warnings.ts';
import { readEtcdCluster } from './etcd-cluster/read.ts';
import { type OpenOptions, readConfig, readConfiguredCa } from './open/context.ts';
import { chartWarnings } from './open/manifest-checks.ts';
import { readForPlans } from './open/operator-files.ts';
import { resolvePath } from './open/paths.ts';

export interface ValidationReport {
  file: string;
  cluster: string;
  /** The number of machines in the configuration; 0 for an etcd on Kubernetes. */
  hosts: number;
  /** The number of members of an etcd on Kubernetes; absent for a cluster of machines. */
  members?: number;
  /** Settings that are valid, but probably not meant; absent when there are none. */
  warnings?: readonly Finding[];
}

/**
 * Validates the configuration and the files that it refers to: patches, the pod network's manifests and the user's own CA. Stops at the first invalid part, and
 * lists all problems of that part. Connects to no machine, does not open the vault, and writes nothing. Does not read the bundle, which is too large for a CI
 * job.
 */
export async function validateCluster({ file, text }: Pick<OpenOptions, 'file' | 'text'>): Promise<ValidationReport> {
  const source = { file, ...(text === undefined ? {} : { text }) };
  const etcd = await readEtcdCluster(source);
  if (etcd !== null) return { file, cluster: etcd.metadata.name, hosts: 0, members: etcd.spec.replicas };
  const read = await readConfig(source);
  const files = await readForPlans(read, file);
  await readConfiguredCa(read);
  await checkCaKey(read);
  const { metadata, spec } = read.config;
  const warnings = [...settingWarnings(read.config, files.patches), ...chartWarnings(read.config, files)];
  return { file, cluster: metadata.name, hosts: spec.hosts.length, ...(warnings.length === 0 ? {} : { warnings }) };
}

/**
 * Checks that the key of the user's own CA is usable. The key file may be missing: after the first apply the key is in the vault, and a CI job never has it.
 */
async function checkCaKey({ config, folder }: Awaited<ReturnType<typeof readConfig>>): Promise<void> {
  const { ca } = config.spec.pki;
  if (ca === undefined) return;
  const files = { certificate: resolvePath(ca.certificate, folder), key: resolvePath(ca.key, folder) };
  if (!existsSync(files.key)) return;
  const { loadCa } = await import('../pki/ca.ts');
  await loadCa(files, new Date());
}
