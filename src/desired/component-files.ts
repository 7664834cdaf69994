import { createHash } from 'node:crypto';
import { placedEntries } from '../config/extra-args.ts';
import { AUDIT_VOLUME, FILES_VOLUME } from '../config/fields/component-files.ts';
import { type ControlPlaneComponentName, controlPlaneComponents } from '../config/fields/reserved-arguments.ts';
import { filesNamedIn } from '../config/rules/component-files.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { digestOf } from '../model/canonical-json.ts';
import { Secret } from '../model/secret.ts';
import { AUDIT_POLICY } from '../render/audit-policy.ts';
import type { ControlPlaneComponent, KubeadmCluster } from '../render/kubeadm-cluster.ts';
import { type LoginConfig, loginFile } from './login.ts';
import type { ComponentFile, OperatorFiles } from './operator-files.ts';
import { placeOf } from './release.ts';

/** The name of the audit policy among the API server's files. */
export const POLICY_FILE = 'keelson-audit-policy.yaml';

/**
 * The files of one component. The directory's name contains a digest of the files. So a changed file goes into a new directory and changes the component's
 * manifest. The running component never sees the new file. That matters, because an API server reloads some files by itself.
 */
export interface FileSet {
  of: ControlPlaneComponentName;
  folder: string;
  files: readonly ComponentFile[];
}

/** The part of the configuration that decides which component gets which files. */
export interface FilesConfig {
  spec: Pick<ClusterConfig['spec'], 'controlPlane' | 'audit'> &
    Partial<Pick<ClusterConfig['spec'], 'hosts'>> &
    LoginConfig['spec'];
}

/**
 * Describes a file that a control plane component reads. `names` lists all files in `controlPlane.files`, and is used to find which of them `text` mentions.
 */
export function componentFile(name: string, text: string, names: readonly string[] = []): ComponentFile {
  const words = new Set(text.split(/[^\w.-]+/));
  return {
    name,
    content: new Secret(text),
    sha256: createHash('sha256').update(text).digest('hex'),
    mentions: names.filter((other) => other !== name && words.has(other)),
  };
}

/** Returns the texts of the API server's files that keelson generates, by their names. They contain no secrets. */
export function generatedFiles({ spec }: FilesConfig, files: OperatorFiles): ReadonlyMap<string, string> {
  const found = new Map<string, string>();
  if (spec.audit !== undefined && spec.audit.policy === undefined) found.set(POLICY_FILE, AUDIT_POLICY);
  const login = loginFile({ spec }, files);
  if (login !== null) found.set(login.name, login.text);
  return found;
}

/**
 * Returns the files of each component that has any. A component gets the files that its flags name, and every file that these files mention. For example, an
 * admission configuration mentions a webhook's kubeconfig. The API server also gets all remaining files, because a patch may name them.
 */
export function fileSetsOf({ spec }: FilesConfig, given: OperatorFiles): readonly FileSet[] {
  const own = [...generatedFiles({ spec }, given)].map(([name, text]) => componentFile(name, text));
  const all = [...(given.forComponents ?? []), ...own];
  if (all.length === 0) return [];
  const reached = (of: ControlPlaneComponentName): ReadonlySet<string> => {
    const names = new Set(placedEntries({ spec }, of).flatMap(({ value }) => filesNamedIn(value ?? '')));
    // The loop also visits the names that it adds to the set, so files that are mentioned indirectly are found too.
    for (const name of names)
      for (const other of all.find((file) => file.name === name)?.mentions ?? []) names.add(other);
    return names;
  };
  const named = new Map(controlPlaneComponents.map((of) => [of, reached(of)]));
  const isNamed = (name: string): boolean => [...named.values()].some((names) => names.has(name));
  return controlPlaneComponents.flatMap((of) => {
    const files = all
      .filter(({ name }) => named.get(of)?.has(name) === true || (of === 'apiServer' && !isNamed(name)))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1));
    const digest = digestOf(files.map(({ name, sha256 }) => [name, sha256])).slice(-12);
    return files.length === 0 ? [] : [{ of, folder: `${placeOf(given, 'componentFiles')}/${of}-${digest}`, files }];
  });
}

/** Adds the volumes of the components' files, and the API server's settings for `spec.audit`. */
export function withFiles(cluster: KubeadmCluster, config: FilesConfig, files: OperatorFiles): KubeadmCluster {
  const sets = fileSetsOf(config, files);
  const mounting = <T extends ControlPlaneComponent>(of: ControlPlaneComponentName, component: T): T => {
    const set = sets.find((one) => one.of === of);
    if (set === undefined) return component;
    const volume = { ...FILES_VOLUME, hostPath: set.folder, readOnly: true, pathType: 'Directory' };
    return { ...component, extraVolumes: [...component.extraVolumes, volume] };
  };
  return {
    ...cluster,
    apiServer: withAudit(mounting('apiServer', cluster.apiServer), config),
    controllerManager: mounting('controllerManager', cluster.controllerManager),
    scheduler: mounting('scheduler', cluster.scheduler),
  };
}

/**
 * Returns the size of each audit log file in MiB, and the number of rotated files. There are at least ten files, so a rotation deletes at most a tenth of the
 * log.
 */
export function auditRotation(space: number): { maxSize: number; maxBackup: number } {
  const mebibytes = Math.floor(space / 2 ** 20);
  const maxSize = Math.min(100, Math.floor(mebibytes / 10));
  return { maxSize, maxBackup: Math.floor(mebibytes / maxSize) - 1 };
}

function withAudit<T extends ControlPlaneComponent>(server: T, { spec: { audit } }: FilesConfig): T {
  if (audit === undefined) return server;
  const { maxSize, maxBackup } = auditRotation(audit.space);
  const log = { ...AUDIT_VOLUME, hostPath: AUDIT_VOLUME.mountPath, readOnly: false, pathType: 'DirectoryOrCreate' };
  return {
    ...server,
    extraArgs: [
      ...server.extraArgs,
      { name: 'audit-policy-file', value: `${FILES_VOLUME.mountPath}/${POLICY_FILE}` },
      { name: 'audit-log-path', value: `${AUDIT_VOLUME.mountPath}/audit.log` },
      { name: 'audit-log-maxsize', value: String(maxSize) },
      { name: 'audit-log-maxbackup', value: String(maxBackup) },
    ],
    extraVolumes: [...server.extraVolumes, log],
  };
}
