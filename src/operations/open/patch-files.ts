import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import {
  isOfCluster,
  type PatchFile,
  parsePatchName,
  patchProblems,
  syntaxProblems,
} from '../../config/fields/kubeadm-patches.ts';
import { kubeletProblems, patchFieldProblems } from '../../config/kubelet/problems.ts';
import type { KubeletProblem } from '../../config/kubelet/values.ts';
import { ownKubeletFields } from '../../config/node-layers.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { formatPath } from '../../config/yaml/path.ts';
import { type Node, nodesOf } from '../../desired/nodes.ts';
import type { OperatorFiles } from '../../desired/operator-files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotRead } from '../../model/file-error.ts';
import { firstWith, OLDEST_ADOPTED } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import { resolvePath } from './paths.ts';

/** The size limit of a patch file, because each file is read into memory. Hand-written patches are far smaller. */
const MAX_BYTES = 1024 * 1024;

interface Folder {
  /** The path as written in the configuration. */
  path: string;
  files: readonly PatchFile[];
}

/**
 * Returns the kubeadm patches of each machine. They come from `spec.kubeadm.patches` and from the machine's patch directory. If both have a file of the same
 * name, the machine's file wins. A machine gets only patches for components that it runs.
 */
export async function readPatches(
  config: ClusterConfig,
  folder: string,
  lenient = false,
): Promise<OperatorFiles['patches']> {
  const { kubeadm, hosts, etcd, monitoring, kubernetesVersion } = config.spec;
  const stacked = etcd.topology === 'stacked';
  const problems: string[] = [];
  const read = async (path: string | undefined, wrong: (file: PatchFile) => string | null): Promise<Folder | null> => {
    if (path === undefined) return null;
    const found = await readFolder(path, folder, problems);
    for (const file of found.files)
      problems.push(...problemsOf(`${path}/${file.name}`, file, wrong, lenient ? null : kubernetesVersion));
    return found;
  };
  const unfit = (file: PatchFile): string | null =>
    tooNew(file, kubernetesVersion) ??
    notOfCluster(file, stacked) ??
    (monitoring === undefined ? null : takesMetricsPort(file));
  const common = await read(kubeadm.patches, unfit);
  const patches: Record<string, readonly PatchFile[]> = {};
  const refused = new Set<string>();
  const asked = new Set<string>();
  for (const node of nodesOf(config)) {
    const { patches: path } = hosts.find(({ name }) => name === node.name) ?? {};
    const own = await read(path, (file) => unfit(file) ?? notOfMachine(file, node));
    const byName = new Map([...(common?.files ?? []), ...(own?.files ?? [])].map((file) => [file.name, file]));
    const files = [...byName.values()].filter((file) => concerns(file, node));
    if (files.length > 0) patches[node.host] = files.sort((a, b) => (a.name < b.name ? -1 : 1));
    // The kubelet settings are checked only once for all machines that have the same ones.
    const fields = ownKubeletFields(config, node.name);
    const key = JSON.stringify([path, fields]);
    if (lenient || problems.length > 0 || asked.has(key)) continue;
    asked.add(key);
    for (const { patch, ...problem } of kubeletProblems(config, files, fields)) {
      const from = own?.files.some(({ name }) => name === patch?.file) === true ? own : common;
      if (patch !== undefined) refused.add(worded(`${from?.path}/${patch.file}:${patch.line}`, problem));
    }
  }
  problems.push(...refused);
  if (problems.length === 0) return patches;
  throw new KeelsonError('kubeadm.patch', `patches for kubeadm cannot be used:\n${problems.join('\n')}`);
}

/** Returns the problems of one kubeadm patch file. The fields of a kubelet patch are checked only if `version` is given. */
function problemsOf(
  where: string,
  file: PatchFile,
  wrong: (file: PatchFile) => string | null,
  version: string | null,
): string[] {
  const misplaced = wrong(file);
  if (misplaced !== null) return [`${where}: ${misplaced}`];
  const broken = parsePatchName(file.name) === null ? [] : syntaxProblems(file);
  if (broken.length > 0) return broken.map(({ line, text }) => `${where}:${line}: ${text}`);
  const unusable = patchProblems(file).map((why) => `${where}: ${why}`);
  if (unusable.length > 0 || version === null) return unusable;
  return patchFieldProblems(file, version).map((problem) => worded(`${where}:${problem.line}`, problem));
}

function worded(where: string, { path, message, action }: KubeletProblem): string {
  return `${where}: ${formatPath(path)}: ${message}; ${action}`;
}

function targetOf({ name }: PatchFile): string | undefined {
  return parsePatchName(name)?.target;
}

/** Finds a patch whose target the cluster's kubeadm does not know yet. */
function tooNew(file: PatchFile, version: string): string | null {
  const since = firstWith(({ patchTargets }) => patchTargets, targetOf(file) ?? '') ?? OLDEST_ADOPTED;
  return since > Math.max(OLDEST_ADOPTED, minorOf(version))
    ? `has a target that kubeadm knows only since v1.${since}`
    : null;
}

function notOfCluster(file: PatchFile, stacked: boolean): string | null {
  if (targetOf(file) !== 'etcd' || stacked) return null;
  return 'is for an etcd on control planes, and spec.etcd.topology is external';
}

/**
 * Finds a patch that binds the scheduler or controller manager to a non-loopback address. With `spec.monitoring`, a systemd socket listens on the component's
 * port at the machine's address. At the next boot, this socket would take the port before the component does.
 */
function takesMetricsPort(file: PatchFile): string | null {
  if (targetOf(file) !== 'kube-controller-manager' && targetOf(file) !== 'kube-scheduler') return null;
  const flag = /^[^#\n]*(--bind-address=(?!127\.0\.0\.1)[\w.:$()]+)/m.exec(file.content)?.[1];
  return flag === undefined ? null : `${flag} needs a port that spec.monitoring opens; remove one of the two`;
}

function notOfMachine(file: PatchFile, node: Node): string | null {
  if (isOfCluster(file)) return 'is for the whole cluster: it belongs in the directory of spec.kubeadm.patches';
  return targetOf(file) === undefined || concerns(file, node)
    ? null
    : `is for a control plane, and ${node.name} is a worker`;
}

/** Whether a patch applies to the machine. A worker runs none of kubeadm's static pods. */
function concerns(file: PatchFile, { role }: Node): boolean {
  return role === 'control-plane' || targetOf(file) === 'kubeletconfiguration';
}

async function readFolder(path: string, base: string, problems: string[]): Promise<Folder> {
  const folder = resolvePath(path, base);
  const files: PatchFile[] = [];
  for (const name of (await reading(folder, readdir(folder))).sort()) {
    // Skips files like `.gitkeep`.
    if (name.startsWith('.')) continue;
    const file = join(folder, name);
    const { size, ...kind } = await reading(
      file,
      stat(file).then((found) => ({ size: found.size, isFile: found.isFile() })),
    );
    if (!kind.isFile) problems.push(`${path}/${name}: is not a file; patches must be directly in this directory`);
    else if (size > MAX_BYTES) problems.push(`${path}/${name}: is too long for a patch`);
    else files.push({ name, content: await reading(file, readFile(file, 'utf8')) });
  }
  return { path, files };
}

async function reading<T>(path: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const action = 'Correct the field patches in cluster.yaml, or put the patches there.';
    throw new KeelsonError('config.unreadable', cannotRead(path, error), { where: path, action, cause: error });
  }
}
