import { readdir } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { addonEntries, isAddonName } from '../../config/fields/addons.ts';
import { addonManifests, asCopy } from '../../desired/addons.ts';
import { CERTIFICATE_MODE, etcdCa } from '../../desired/certificates.ts';
import { desire } from '../../desired/desire.ts';
import { encryptionFile } from '../../desired/encryption.ts';
import { jobsOn } from '../../desired/installed.ts';
import { ownTimer } from '../../desired/own-timers.ts';
import { paths } from '../../desired/paths.ts';
import type { Desired, DesiredHost } from '../../desired/types.ts';
import { askManifest, manifestOf } from '../../facts/manifests.ts';
import type { Fact, HostFacts, MachineFacts, View } from '../../facts/types.ts';
import { keepOutOfGit } from '../../files/git-ignore.ts';
import { makeFolder } from '../../files/owner.ts';
import { replaceFile } from '../../files/replace.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import { hostRecordText } from '../../model/host-record.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { Secret } from '../../model/secret.ts';
import { runRead } from '../../ports/answer.ts';
import type { ReadHost } from '../../ports/host.ts';
import type { Vault } from '../../ports/vault.ts';
import { yamlText } from '../../render/yaml.ts';
import { sourceFiles } from '../../state/software/package-source.ts';
import { kubeletFiles } from '../../steps/etcd/kubelet-service.ts';
import { nodeKubeletFiles } from '../../steps/kubernetes/kubelet/node-kubelet.ts';
import { systemFiles } from '../../steps/machine/node-system.ts';
import { runtimeFiles } from '../../steps/machine/software.ts';
import { metricsFiles } from '../../steps/monitoring/metrics-ports.ts';
import { vaultReadme } from '../../vault/readme.ts';
import { keyUrlOf } from '../open/software.ts';
import type { Subject } from '../run/run.ts';
import { renderedBalancer } from './render-balancer.ts';
import { renderedNode } from './render-node.ts';

export interface RenderedFile {
  /** A machine of the configuration, or `the operator`. */
  host: string;
  /** The file's path on that machine. The files of `the operator` (this computer) are in the vault's directory. */
  path: string;
  mode: string;
  /** The rendered file's path, relative to the output directory; null for a file that cannot be created here. */
  file: string | null;
  /** Why the file cannot be created here, or which part of it is not final. */
  note?: string;
}

export interface RenderReport {
  directory: string;
  files: readonly RenderedFile[];
}

export interface RenderOptions {
  desired: Desired;
  /** Runs the software bundle's kubeadm on this computer, to generate etcd's manifests. If null, the report lists the manifests, but they are not written. */
  bundleKubeadm: ReadHost | null;
  directory: string;
  /** Whether to write into the directory even if it is not empty. */
  force: boolean;
}

export interface RenderClusterOptions extends Omit<RenderOptions, 'desired'> {
  subject: Subject;
  vault: Pick<Vault, 'read'>;
}

/** Renders all files of the cluster from the configuration, and from the vault if it exists. */
export async function renderCluster(options: RenderClusterOptions, signal: AbortSignal): Promise<RenderReport> {
  const { config, software, configuredCa, files } = options.subject;
  const unread = files?.unusable?.find(({ isMistake }) => !isMistake)?.finding;
  if (unread !== undefined) throw new KeelsonError(unread.code, unread.message, { action: unread.action });
  const desired = desire(config, await options.vault.read(), software, configuredCa, files);
  return renderFiles({ ...options, desired }, signal);
}

export type Rendered = Omit<FileSpec, 'content'> & { content: string | null; note?: string };

/** Writes every file of every machine to a directory on this computer. Connects to no machine, and creates no private key. */
export async function renderFiles(options: RenderOptions, signal: AbortSignal): Promise<RenderReport> {
  const { desired, directory, force } = options;
  await checkFolder(directory, force);
  await makeFolder(directory);
  // The files are not masked, and patches and add-ons may hold passwords.
  for (const part of ['hosts', 'operator']) await keepOutOfGit(join(directory, part), 'leave');
  const files: RenderedFile[] = [];
  for (const { id } of desired.machines) {
    for (const { path, mode, content, note } of [recordFile(desired, id), ...(await filesOf(id, options, signal))]) {
      const file = content === null ? null : join('hosts', id, path);
      if (file !== null && content !== null) await write(join(directory, file), content);
      files.push({ host: id, path, mode, file, ...(note === undefined ? {} : { note }) });
    }
  }
  for (const { path, mode, content, note } of [...vaultFiles(desired), ...objectFiles(desired)]) {
    const file = content === null ? null : join('operator', path);
    if (file !== null && content !== null) await write(join(directory, file), content);
    files.push({ host: OPERATOR, path, mode, file, ...(note === undefined ? {} : { note }) });
  }
  await write(join(directory, 'files.txt'), overview(files));
  return { directory, files };
}

export async function checkFolder(directory: string, force: boolean): Promise<void> {
  const entries = await readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return [];
    throw new KeelsonError('usage', `${directory} is not a directory, or you have no access to it`, {
      action: 'Choose another directory, or correct its permissions.',
      where: directory,
      cause: error,
    });
  });
  if (entries.length === 0 || force) return;
  throw new KeelsonError('usage', `${directory} is not empty`, {
    where: directory,
    action: 'Choose a new directory, or use --force.',
  });
}

export async function write(path: string, content: string): Promise<void> {
  await makeFolder(dirname(path));
  await replaceFile(path, content, { synced: false });
}

function recordFile(desired: Desired, on: HostId): Rendered {
  const machine = desired.machines.find((m) => m.id === on);
  if (machine === undefined) throw new Error(`${on} is not in the configuration`);
  return {
    path: paths.record,
    mode: '644',
    content: hostRecordText({ ...machine.record, machineId: 'read-on-the-machine' }),
    note: 'the machine id is read on the machine',
  };
}

async function filesOf(
  on: HostId,
  { desired, bundleKubeadm }: RenderOptions,
  signal: AbortSignal,
): Promise<Rendered[]> {
  const view = emptyMachine(desired, on);
  const { software } = desired;
  const host = desired.hosts.get(on);
  const node = desired.nodes.find((one) => one.host === on);
  const kubelets = host !== undefined || node !== undefined;
  const specs: (Rendered | (FileSpec & { note?: string }))[] = [
    ...(software.source === 'bundle' && kubelets ? runtimeFiles(view, on) : []),
    ...(software.source === 'packages' && kubelets ? repositoryFiles(view, on, software.repository.url) : []),
    // On a Kubernetes node, kubeadm writes the kubelet's configuration. So a node gets other kubelet files than a dedicated etcd machine.
    ...(node === undefined ? [] : [...systemFiles(view, on), ...nodeKubeletFiles(view, on)]),
    ...(node === undefined && host !== undefined ? kubeletFiles(view, on) : []),
    ...renderedBalancer(view, on),
    ...metricsFiles(desired, on),
    ...filesOfApply(desired, on),
  ];
  const shared = new Set<string>([etcdCa.certPath, etcdCa.keyPath]);
  const kubelet =
    software.source === 'bundle'
      ? undefined
      : 'the machine’s own kubelet path and cgroup driver are detected on the machine';
  return [
    ...specs.map(({ path, mode, content, note: own }): Rendered => {
      const text = content instanceof Secret ? null : content;
      const note = path === paths.kubeletConfig || path === paths.kubeletDropIn ? kubelet : own;
      return { path, mode, content: text, ...(note === undefined ? {} : { note }) };
    }),
    ...(node === undefined ? [] : renderedNode(view, node)),
    ...(host === undefined
      ? []
      : [
          ...certificateFiles(host, desired).filter(({ path }) => node === undefined || !shared.has(path)),
          { path: paths.kubeadmConfig, mode: '600', content: host.kubeadmConfig.running, ...etcdNote(desired, node) },
          await manifestFile(host, desired, bundleKubeadm, signal),
        ]),
  ];
}

/** Lists the files that need the vault's keys or the running cluster, without their content. */
function filesOfApply(desired: Desired, on: HostId): Rendered[] {
  const listed = (path: string, mode: string, note: string): Rendered => ({ path, mode, content: null, note });
  const jobs = jobsOn(desired, on).flatMap((name) => {
    const { timerPath, servicePath } = ownTimer(name);
    const note = `the timer for ${name}, whose script and settings apply writes to ${name === 'backup' ? paths.backupFolder : paths.upkeepFolder}`;
    return [listed(timerPath, '644', note), listed(servicePath, '644', 'written with its timer')];
  });
  const encrypts = desired.config.spec.encryption !== undefined && desired.controlPlanes.has(on);
  const keys = encryptionFile(desired.encryption) ?? `${paths.pkiDirectory}/encryption-SERIAL-DIGEST.yaml`;
  return [...jobs, ...(encrypts ? [listed(keys, '600', 'the encryption keys: made by apply, never rendered')] : [])];
}

/** Renders a machine's files for the package repository. If the signing key was not fetched, its file gets a note instead of content. */
function repositoryFiles(view: View, on: HostId, url: string): (Rendered | FileSpec)[] {
  const { origin, pathname } = keyUrlOf(url);
  const note = `fetched by apply from ${origin}${pathname}`;
  return sourceFiles(view, on).map((file) => (file.content === '' ? { ...file, content: null, note } : file));
}

function vaultFiles({ cluster, caCertificate }: Desired): Rendered[] {
  const sealed = 'sealed with age; never rendered';
  return [
    { path: 'README.txt', mode: '600', content: vaultReadme(cluster.name) },
    { path: 'cluster.age', mode: '600', content: null, note: sealed },
    {
      path: 'etcd-ca.crt',
      mode: '600',
      content: caCertificate,
      ...(caCertificate === null ? { note: 'made by the first apply' } : {}),
    },
    { path: 'etcd-ca.key.age', mode: '600', content: null, note: sealed },
    { path: 'recipients.txt', mode: '600', content: null, note: 'written with the sealed files' },
    { path: 'inventory.json', mode: '600', content: null, note: 'what was applied last' },
    { path: 'applied.age', mode: '600', content: null, note: sealed },
  ];
}

/** Renders the Kubernetes objects of the pod network and of each named add-on. The user's own add-ons are left out, because they may hold secrets. */
function objectFiles({ config, network }: Desired): Rendered[] {
  const named = addonEntries(config.spec.addons).filter(isAddonName);
  const all = [
    { entry: 'pod-network', manifests: network },
    ...named.map((entry) => ({ entry, manifests: addonManifests(config, entry, {}) })),
  ];
  return all
    .filter(({ manifests }) => manifests.length > 0)
    .map(({ entry, manifests }) => ({
      path: `${entry}.yaml`,
      mode: '600',
      content: manifests.map(({ object }) => yamlText(asCopy(object))).join('---\n'),
      note: 'not a file on any machine: these are Kubernetes objects',
    }));
}

function tokenNote({ cluster }: Desired): { note?: string } {
  return cluster.token === null ? { note: 'the cluster’s token and uid are made by the first apply' } : {};
}

/**
 * Returns the note that is shown with etcd's kubeadm configuration file. With stacked etcd, the machine also runs an API server. The note then says that this
 * file is used only to generate etcd's manifest.
 */
function etcdNote(desired: Desired, node: unknown): { note?: string } {
  const { note } = tokenNote(desired);
  const notes = [...(note === undefined ? [] : [note]), ...(node === undefined ? [] : ['for etcd’s manifest alone'])];
  return notes.length === 0 ? {} : { note: notes.join('; ') };
}

function certificateFiles(host: DesiredHost, { caCertificate, config }: Desired): Rendered[] {
  const { algorithm, leafValidity } = config.spec.pki;
  const key = 'a private key: made by apply, never rendered';
  return [
    {
      path: etcdCa.certPath,
      mode: CERTIFICATE_MODE,
      content: caCertificate,
      ...(caCertificate === null ? { note: 'made by the first apply' } : {}),
    },
    ...(host.holdsCaKey ? [{ path: etcdCa.keyPath, mode: '600', content: null, note: key }] : []),
    ...host.certificates.flatMap((c): Rendered[] => {
      const names = [...c.dns, ...c.ips].join(', ');
      const about = `issued by apply: CN=${c.commonName}, ${c.ekus.join(' and ')}${names === '' ? '' : `, for ${names}`}, ${algorithm}, ${leafValidity}`;
      return [
        { path: c.certPath, mode: CERTIFICATE_MODE, content: null, note: about },
        { path: c.keyPath, mode: '600', content: null, note: key },
      ];
    }),
  ];
}

async function manifestFile(
  host: DesiredHost,
  desired: Desired,
  kubeadm: ReadHost | null,
  signal: AbortSignal,
): Promise<Rendered> {
  const answer = kubeadm === null ? null : await runRead(kubeadm, askManifest(host, 'running', []), signal);
  const made = answer === null ? null : manifestOf(answer, host, 'running', []);
  if (made?.is === 'made') return { path: paths.manifest, mode: '600', content: made.text, ...tokenNote(desired) };
  if (made?.is === 'failed')
    throw new KeelsonError('etcd.kubeadm-refuses', `kubeadm refuses the configuration of ${host.id}`, {
      host: host.id,
      output: made.output,
    });
  const { kubernetesVersion } = desired.config.spec;
  return {
    path: paths.manifest,
    mode: '600',
    content: null,
    note: `kubeadm ${kubernetesVersion} makes it on the machine from ${paths.kubeadmConfig}`,
  };
}

/** Returns a view with made-up facts of a freshly installed machine, so that its files can be rendered without connecting to it. */
function emptyMachine(desired: Desired, on: HostId): View {
  const unknown: Fact<never> = { is: 'unknown', because: 'no machine is asked' };
  const known = <T>(value: T): Fact<T> => ({ is: 'known', value, at: '' });
  const machine: MachineFacts = {
    machineId: '',
    bootId: '',
    hostname: on,
    architecture: '',
    kernel: '',
    os: { id: '', version: '', name: '' },
    systemd: '',
    cgroup: 2,
    swapKiB: 0,
    missingTools: [],
    clockSkewMs: 0,
    mayLowerOomScore: true,
  };
  const facts: HostFacts = {
    machine: known(machine),
    record: unknown,
    files: unknown,
    units: unknown,
    tools: known(new Map()),
    runtime: known({ is: 'absent' }),
    images: unknown,
    manifests: unknown,
    etcdProcess: unknown,
    artefacts: unknown,
    foundSoftware: unknown,
    etcdData: unknown,
    node: unknown,
    components: unknown,
    balancer: unknown,
    balancerUse: unknown,
    endpoint: unknown,
    endpointName: unknown,
    formerPeers: unknown,
    traits: unknown,
  };
  return { desired, facts: { hosts: new Map([[on, facts]]), etcd: unknown, kube: unknown, vault: unknown } };
}

function overview(files: readonly RenderedFile[]): string {
  const lines = files.map(
    ({ host, path, mode, file, note }) =>
      `${host}  ${mode}  ${path}${file === null ? '  (not here)' : ''}${note === undefined ? '' : `  # ${note}`}`,
  );
  return `# Every file that keelson places on the machines, with its mode; owner and group are root.\n${lines.join('\n')}\n`;
}
