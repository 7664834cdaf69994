import { existsSync } from 'node:fs';
import { expiryText } from '../checks/common/certificates.ts';
import { expiringIssuers, severityBefore } from '../checks/status/company-cas.ts';
import { refusedInPatches } from '../checks/upgrade/settings.ts';
import { configDigest } from '../config/digest.ts';
import { placedProblems } from '../config/parse.ts';
import { configInvalid } from '../config/yaml/problem.ts';
import { caFilesOf, companyCaNames, namedCa } from '../desired/company-ca.ts';
import { namedCaProblems, unusableCa } from '../desired/company-ca-problems.ts';
import type { OperatorFiles } from '../desired/operator-files.ts';
import { mistakeFinding, settingMistakes } from '../desired/setting-mistakes.ts';
import { KeelsonError } from '../model/errors.ts';
import { type Finding, finding } from '../model/finding.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { settingWarnings } from '../plan/setting-warnings.ts';
import { readEtcdCluster } from './etcd-cluster/read.ts';
import { type OpenOptions, readConfig, readConfiguredCa, vaultFolderOf } from './open/context.ts';
import { chartWarnings } from './open/manifest-checks.ts';
import { readForPlans } from './open/operator-files.ts';
import { resolvePath } from './open/paths.ts';

type Source = Pick<OpenOptions, 'file' | 'text' | 'vault'>;
type Read = Awaited<ReturnType<typeof readConfig>>;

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
export async function validateCluster(options: Source): Promise<ValidationReport> {
  const { file, text } = options;
  const source = { file, ...(text === undefined ? {} : { text }) };
  const etcd = await readEtcdCluster(source);
  if (etcd !== null) return { file, cluster: etcd.metadata.name, hosts: 0, members: etcd.spec.replicas };
  const read = await readConfig(source);
  const files = await readForPlans(read, file);
  const etcdCa = await readConfiguredCa(read);
  checkCompanyCas(read, files, etcdCa);
  await checkCaKey(read);
  const { metadata, spec } = read.config;
  const warnings = [
    ...(await checkSettings(read, files, options)),
    ...settingWarnings(read.config, files.patches),
    ...chartWarnings(read.config, files),
    ...expiringCas(read, files, etcdCa),
  ];
  return { file, cluster: metadata.name, hosts: spec.hosts.length, ...(warnings.length === 0 ? {} : { warnings }) };
}

/**
 * Refuses settings with which a component exits, or Services do not work. Returns them as warnings if the cluster already runs with them. Only the vault's
 * inventory is not encrypted, and it has a digest instead of the settings. So after an edit, only the mistakes that an apply can survive, or that
 * the planner judges, are excused. The digest does not cover Cilium's values, so only a plan can refuse an edit of them.
 */
async function checkSettings(read: Read, files: OperatorFiles, options: Source): Promise<readonly Finding[]> {
  const { config, folder, text, original } = read;
  const mistakes = settingMistakes(config, files);
  const ofPatches = refusedInPatches(files.patches, config.spec.kubernetesVersion);
  if (mistakes.length + ofPatches.length === 0) return [];
  const { readInventory } = await import('../vault/inventory.ts');
  const last = await readInventory(vaultFolderOf(options, folder, config.metadata.name)).catch(() => null);
  const hasVersion = last?.kubernetesVersion === config.spec.kubernetesVersion;
  const isApplied = last?.configDigest === configDigest(config);
  const refused = mistakes.filter(
    ({ isDoubtful, refusesPlan, path: [, section] }) =>
      !isDoubtful &&
      !isApplied &&
      !(refusesPlan && last !== null) &&
      !(hasVersion && (section === 'kubeProxy' || section === 'network')),
  );
  const name = options.file === '-' ? 'standard input' : options.file;
  if (refused.length > 0)
    throw configInvalid(options.file, placedProblems(refused, original?.text ?? text, name, original?.hosts));
  if (ofPatches.length > 0 && !hasVersion)
    throw new KeelsonError('config.invalid', ofPatches.map(({ message }) => message).join('\n'), {
      action: 'Remove these settings from the patches.',
    });
  return [
    ...mistakes.map((one) => mistakeFinding(one, 'warning')),
    ...ofPatches.map((one): Finding => ({ ...one, code: 'check.setting', severity: 'warning' })),
  ];
}

function checkCompanyCas({ config, folder }: Read, files: OperatorFiles, configuredCa: string | null): void {
  const found = companyCaNames.flatMap((name) => {
    const named = caFilesOf(config, name);
    if (named === undefined || files.cas === undefined) return [];
    const hasKey = existsSync(resolvePath(named.key, folder));
    const problems = namedCaProblems({ config, files, configuredCa }, name, new Date(), hasKey);
    return unusableCa(config, name, problems).map((one) => ({ ...one, where: named.certificate }));
  });
  if (found[0] === undefined) return;
  const { code, action, where } = found[0];
  throw new KeelsonError(code, found.map(({ message }) => message).join('\n'), { action, where });
}

/** Warns about the user's own CAs that expire soon. They are not refused, because `apply` accepts them, and a cluster that uses one must stay manageable. */
function expiringCas({ config }: Read, files: OperatorFiles, etcdCa: string | null): readonly Finding[] {
  const now = Date.now();
  const cas = [
    { name: 'etcd-ca', named: config.spec.pki.ca, text: etcdCa },
    ...companyCaNames.map((name) => ({ name, named: caFilesOf(config, name), text: namedCa({ files }, name) })),
  ];
  const own = cas.flatMap(({ name, named, text }) => {
    const ca = tryParseCertificate(text ?? '');
    if (named === undefined || ca === null) return [];
    const message = `the CA in ${named.certificate} ${expiryText(ca, now)}; its certificates are valid no longer than it is`;
    const action = `Put a CA with a new key into ${named.certificate} and ${named.key}. If the cluster already runs, then run keelson rotate ${name}.`;
    return [finding('status.ca-ends-first', severityBefore(ca.notAfter, now), message, { action })];
  });
  const above = expiringIssuers(files.cas?.['kubernetes-ca']?.chain ?? '', now);
  return [...own, ...above].filter(({ severity }) => severity === 'warning');
}

/**
 * Checks that the key of the user's own CA is usable. The key file may be missing: after the first apply the key is in the vault, and a CI job never has it.
 */
async function checkCaKey({ config, folder }: Read): Promise<void> {
  const { ca } = config.spec.pki;
  if (ca === undefined) return;
  const files = { certificate: resolvePath(ca.certificate, folder), key: resolvePath(ca.key, folder) };
  if (!existsSync(files.key)) return;
  const { loadCa } = await import('../pki/ca.ts');
  await loadCa(files, new Date());
}
