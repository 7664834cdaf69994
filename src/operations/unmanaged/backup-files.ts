import { posix } from 'node:path';
import { parse } from 'yaml';
import { staticPodComponents } from '../../desired/components.ts';
import { ENCRYPTION_FLAG } from '../../desired/encryption.ts';
import { paths } from '../../desired/paths.ts';
import { lines } from '../../facts/probe.ts';
import { flagsOn, manifestPaths, type Seen } from '../../facts/survey/cluster.ts';
import { isPath, keysBeside } from '../../facts/survey/machine.ts';
import { fitsTar } from '../../files/tar.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { runRead } from '../../ports/answer.ts';
import { wholeFiles } from '../../ports/commands/files/files.ts';
import type { ReadHost } from '../../ports/host.ts';
import { flagsOf } from '../../render/flags.ts';
import { hostPathIn, manifestImage } from '../../render/manifest.ts';
import { type BackupGap, MACHINES, type SavedFile } from '../../vault/backup.ts';

/** The files of one machine for a backup. They contain private keys. */
export interface MachineFiles {
  machine: Seen;
  /** The machine's directory in the backup. */
  folder: string;
  files: ReadonlyMap<string, SavedFile & { content: Buffer }>;
  gaps: readonly BackupGap[];
}

/** A file that a program needs. */
interface Named {
  /** The flag or the other file that refers to this file. */
  by: string;
  /** The file's path inside the pod's container. For a service, the path on the machine. */
  inside: string;
  /** The manifest of the program's pod; undefined for a service. */
  manifest: string | undefined;
}

export const HOSTS_FILE = '/etc/hosts';

/** The usual files of a machine, which the backup includes if they exist. A path that ends with a slash stands for the files in that directory. */
const USUAL = [
  ...['', 'manifests/', 'patches/', 'pki/', 'pki/etcd/'].map((name) => `/etc/kubernetes/${name}`),
  '/var/lib/kubelet/pki/',
  paths.nodeKubeletConfig,
  paths.kubeletFlags,
  paths.kubeletInstanceConfig,
  '/etc/default/kubelet',
  '/etc/sysconfig/kubelet',
  paths.haproxyConfig,
  paths.keepalivedConfig,
  paths.localHaproxyConfig,
  paths.localHaproxyUnit,
  HOSTS_FILE,
  paths.containerdConfig,
  '/etc/containerd/conf.d/',
  `${paths.containerdDropIns}/`,
  '/etc/etcd.env',
  '/etc/ssl/etcd/ssl/',
];
const CA_FLAG = /^--(?:(?:requestheader-)?client-ca-file|etcd-cafile|(?:peer-)?trusted-ca-file)$/;
/**
 * Matches the kubelet flags that name files for the backup. The kubelet's other flags name only files of the operating system, or the bootstrap kubeconfig,
 * which kubeadm removes after the join.
 */
const KUBELET_FLAG = /^(?:config|kubeconfig|client-ca-file|tls-.*-file|image-credential-provider-config)$/;
/** The fields of kubeconfigs and of the components' configuration files that name further files. */
const FILE_FIELD =
  /^(?:certificate-authority|client-(?:certificate|key)|(?:token|kubeConfig|clientCA|tlsCert|tlsPrivateKey)File|kubeconfig|path|caBundle|client(?:Cert|Key))$/;

/**
 * Reads the keys and the configuration of a control plane or an etcd machine. If a needed file cannot be saved, the result lists it in `gaps`, with the reason.
 */
export async function readMachineFiles(machine: Seen, host: ReadHost, signal: AbortSignal): Promise<MachineFiles> {
  const { id } = machine;
  const folder = `${MACHINES}/${id.replace(/^\.|[^\w.-]/g, '_')}`;
  const [files, unread] = [new Map<string, SavedFile & { content: Buffer }>(), new Map<string, string>()];
  const read = async (wanted: readonly string[]): Promise<void> => {
    const fresh = [...new Set(wanted)].filter((path) => !files.has(path));
    for (const line of fresh.length === 0 ? [] : lines((await runRead(host, wholeFiles(fresh), signal)).stdout)) {
      const file = parseLine(line);
      if ('why' in file) unread.set(file.path, file.why);
      else if (fitsTar(`${folder}${file.path}`)) files.set(file.path, file);
      else unread.set(file.path, 'its path is too long');
    }
  };
  const followed = new Set<string>();
  const follow = (one: Named): readonly Named[] => {
    const path = onHost(one);
    if (followed.has(path ?? one.inside)) return [];
    followed.add(path ?? one.inside);
    const file = files.get(path ?? '');
    if (file !== undefined) return namedIn(file.content.toString(), one);
    const why = path === null ? 'no hostPath volume has it' : (unread.get(path) ?? 'there is no such file');
    unread.set(path ?? one.inside, `${why} (named by ${one.by})`);
    return [];
  };
  try {
    const flagged = namedByFlags(machine);
    await read([...USUAL, ...unitFiles(machine), ...registryFiles(machine), ...flagged.flatMap(keysOfCa)]);
    const units = [...files.values()].filter(({ path }) => path.includes('/systemd/system/'));
    const variables = units.flatMap(({ path, content }) => environmentFiles(path, content.toString()));
    await read(variables.map(({ inside }) => inside));
    let named = [...flagged, ...variables.filter(({ isOptional }) => !isOptional)];
    for (; named.length > 0; named = named.flatMap(follow)) await read(named.flatMap((one) => onHost(one) ?? []));
  } catch (error) {
    signal.throwIfAborted();
    const message = `files of ${id}: ${asKeelsonError(error).message}`;
    return { machine, folder, files, gaps: [{ host: id, message }] };
  }
  const gaps = [...unread].map(([path, why]) => ({ host: id, path, message: `${path} of ${id}: ${why}` }));
  return { machine, folder, files, gaps };
}

/**
 * Returns the keys that the backup will lack: CA private keys that were found on no machine, and the keys of a KMS provider. Throws if the cluster's data is
 * encrypted, and the backup would have no encryption configuration.
 */
export function missingKeys(all: readonly MachineFiles[]): readonly BackupGap[] {
  const named = all.flatMap((of) =>
    namedByFlags(of.machine).map((one) => ({ ...one, of, file: of.files.get(onHost(one) ?? '') })),
  );
  const configurations = named.filter(({ by }) => by === `--${ENCRYPTION_FLAG}`);
  const [first] = configurations;
  if (first !== undefined && configurations.every(({ file }) => !file?.content.length)) {
    const gap = first.of.gaps.find(({ path }) => path === undefined || path === (onHost(first) ?? first.inside));
    const message = `the encryption configuration cannot be saved, and without it nobody could read the backup’s Secrets: ${gap?.message ?? `${first.inside} is empty`}`;
    throw new KeelsonError('backup.failed', message, {
      host: first.of.machine.id,
      action:
        'Make the file readable, or put it back. Do not restart an API server before that: it may hold the last copy of the keys.',
    });
  }
  const authorities = Map.groupBy(
    named.filter(({ by, file }) => CA_FLAG.test(by) && file !== undefined),
    ({ file }) => file?.content.toString().trim(),
  );
  const keyless = [...authorities.values()]
    .filter((uses) => !uses.some((one) => keysOfCa(one).some((path) => one.of.files.has(path))))
    .map(([one]) => `the key of the CA ${one?.file?.path}: no machine that was read has it`);
  const usesKms = configurations.some(({ file }) => /^[\s-]*kms:|"kms"\s*:/m.test(file?.content.toString() ?? ''));
  const kms = usesKms ? ['the keys of the KMS provider: the Secrets can be read only with this KMS'] : [];
  return [...keyless, ...kms].map((message) => ({ message }));
}

function namedByFlags({ seen }: Seen): readonly Named[] {
  const kubelet = flagsOf(seen.kubelet?.argv ?? []).filter(({ name }) => KUBELET_FLAG.test(name));
  return [
    ...[...staticPodComponents, 'etcd' as const].map((pod) => ({
      flags: flagsOn(seen, pod),
      manifest: seen.manifests.get(manifestPaths[pod]),
    })),
    { flags: kubelet, manifest: undefined },
  ].flatMap(({ flags, manifest }) =>
    flags
      // The values of `--etcd-prefix` and `--etcd-servers-overrides` begin with a slash, but they are not file paths.
      .filter((flag) => isPath(flag) && !/^etcd-(?:prefix|servers)/.test(flag.name))
      .map(({ name, value }) => ({ by: `--${name}`, inside: value, manifest })),
  );
}

function onHost({ inside, manifest }: Named): string | null {
  return manifest === undefined ? posix.normalize(inside) : hostPathIn(manifest, inside);
}

function keysOfCa(named: Named): readonly string[] {
  return CA_FLAG.test(named.by) ? keysBeside(onHost(named) ?? '') : [];
}

function unitFiles({ seen }: Seen): readonly string[] {
  return ['kubelet.service', seen.etcd?.unit ?? 'etcd.service'].flatMap((unit) =>
    ['/etc', '/usr/lib'].flatMap((root) => [`${root}/systemd/system/${unit}`, `${root}/systemd/system/${unit}.d/`]),
  );
}

/** Returns containerd's directories for the registries from which a new machine pulls the static pods' images. */
function registryFiles({ seen }: Seen): readonly string[] {
  const images = [...seen.manifests.values()].map((manifest) => manifestImage(manifest) ?? '');
  const registries = images.flatMap((image) => /^\w[\w.:-]*(?=\/)/.exec(image) ?? []);
  return ['_default', 'docker.io', ...registries].map((name) => `${paths.registryFolder}/${name}/`);
}

function environmentFiles(by: string, unit: string): readonly (Named & { isOptional: boolean })[] {
  return [...unit.matchAll(/^EnvironmentFile=(-?)(\/\S*[^\s/])/gm)].map(([, dash, inside = '']) => ({
    by,
    inside,
    manifest: undefined,
    isOptional: dash === '-',
  }));
}

/** Returns the files that a kubeconfig or a configuration file names. A relative path begins at the directory of that file. */
function namedIn(text: string, { inside, manifest }: Named): readonly Named[] {
  const values = (value: unknown): readonly string[] =>
    Object.entries(typeof value === 'object' && value !== null ? value : {}).flatMap(([field, inner]) =>
      typeof inner === 'string' && inner !== '' && FILE_FIELD.test(field) ? [inner] : values(inner),
    );
  try {
    return values(parse(text, { logLevel: 'silent' })).map((path) => ({
      by: inside,
      inside: posix.resolve(posix.dirname(inside), path),
      manifest,
    }));
  } catch {
    // The file is not valid YAML, so it is taken to refer to no other files.
    return [];
  }
}

function parseLine(line: string): (SavedFile & { content: Buffer }) | { path: string; why: string } {
  const [kind, name = '', mode = '', owner = '', size, link = '', data = ''] = line.split('|');
  const [path, content] = [posix.resolve('/', Buffer.from(name, 'base64').toString()), Buffer.from(data, 'base64')];
  if (kind !== 'file') return { path, why: mode };
  if (content.length !== Number(size)) return { path, why: 'it changed while it was read' };
  return { path, mode, owner, ...(link !== '' && { linkTo: Buffer.from(link, 'base64').toString() }), content };
}
