import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { Draft, type Effect, NO_FIELD } from '../config/import/draft.ts';
import { complete, ENDPOINT_ADVICE, finish } from '../config/import/finish.ts';
import { isIni } from '../config/import/inventory.ts';
import type { VariablesFile } from '../config/import/kubespray.ts';
import { at, readSettings, type Setting, type SourceFile, wordOf } from '../config/import/setting.ts';
import { type ClusterAnswers, controlPlaneOf, type HostAnswer, withRemarks } from '../config/template.ts';
import { formatPath } from '../config/yaml/path.ts';
import { endpointOwner } from '../desired/kubeadm-cluster.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead } from '../model/file-error.ts';
import { type PodNetworkNotes, podNetworkOf, schemaLine } from './init.ts';
import { lookedUp } from './open/look-up.ts';
import { readForeignText } from './open/read-text.ts';

/** The flags of `keelson init` when it imports the file of another installer, such as KubeOne. They add to that file's settings, or override them. */
export type ImportFlags = Pick<ClusterAnswers, 'endpoint' | 'virtualIp' | 'flannelImage'> & {
  hosts: readonly (Omit<HostAnswer, 'name'> & { name: string | undefined })[];
} & {
  [Key in 'name' | 'kubernetesVersion' | 'user' | 'source' | 'bundle' | 'podNetwork']?: string | undefined;
};

export interface Imported {
  /** The text of cluster.yaml. */
  text: string;
  format: string;
  /** The settings that cluster.yaml lacks, or has with another value; the most important first. A default of the other tool has the line 0. */
  notCarriedOver: readonly { file: string; line: number; setting: string; reason: string; effect: Effect }[];
  notes: readonly string[];
  podNetwork: PodNetworkNotes;
}

type Reader = (documents: readonly Setting[], draft: Draft) => void;

/** The formats that have an `apiVersion`. Every other file is tried as an inventory of Kubespray. */
const FORMATS: readonly { name: string; apiVersion: RegExp; load: () => Promise<Reader> }[] = [
  {
    name: 'KubeOne',
    apiVersion: /^kubeone\./,
    load: async () => (await import('../config/import/kubeone.ts')).readKubeOne,
  },
  {
    name: 'k0sctl',
    apiVersion: /^k0sctl\./,
    load: async () => (await import('../config/import/k0sctl.ts')).readK0sctl,
  },
  {
    name: 'kubeadm',
    apiVersion: /^kubeadm\./,
    load: async () => (await import('../config/import/kubeadm.ts')).readKubeadm,
  },
];

const NEW_CLUSTER = 'This is a new cluster: it does not take over a running one, as keelson adopt does.';

/** Makes a valid cluster.yaml from another tool's file. Connects to no machine and writes nothing. */
export async function importCluster(file: string, flags: ImportFlags): Promise<Imported> {
  const draft = new Draft();
  proposeFlags(draft, flags);
  const format = await readInto(draft, await sourceOf(file));
  addFlaggedHosts(draft, flags);
  if (!draft.hosts.some(({ role }) => role === 'control-plane'))
    throw new KeelsonError('config.no-members', `${file} has no control plane that keelson can read`, {
      where: file,
      action: `Give the machines with --control-plane ADDRESS and --worker ADDRESS.${format === 'KubeOne' ? ' Or put Terraform’s outputs beside the file: terraform output -json > tf.json' : ''}`,
    });
  const folder = basename(dirname(resolve(file)));
  complete(
    draft,
    format === 'Kubespray' && /^[a-z][a-z0-9-]{0,40}[a-z0-9]$/.test(folder) ? folder : 'cluster',
    flags.flannelImage,
  );
  const given = draft.hosts.map((_, n) => wordOf(draft.proposalAt(['spec', 'hosts', n, 'address'])?.value));
  const found = await lookedUp(given.map((name) => ({ name, address: name })));
  const { text, config, values } = finish(draft, new Map(found.map(({ name, address }) => [name, address])));
  const owner = endpointOwner(config);
  if (owner !== null)
    throw new KeelsonError(
      'endpoint.one-machine',
      `the endpoint is ${owner}’s own address: if that one control plane fails, nobody can reach the API`,
      {
        action: ENDPOINT_ADVICE,
      },
    );
  const left = draft.left.map(({ setting: { file, line, path }, reason, effect }) => ({
    file,
    line,
    setting: formatPath(path),
    reason,
    effect,
  }));
  const rank = ({ effect, reason }: (typeof left)[number]) =>
    effect === 'protection'
      ? 0
      : effect === 'none'
        ? 4
        : reason.startsWith('is switched off')
          ? 3
          : reason === NO_FIELD
            ? 2
            : 1;
  return {
    text: `${schemaLine('cluster')}# Made from a file of ${format}, for a new cluster: it does not take over a running one.\n${text.split('\n').flatMap(withRemarks).join('\n')}`,
    format,
    // Removes duplicates: `left` repeats a variable of a host group for each machine in that group.
    notCarriedOver: [
      ...new Map(left.map((one) => [JSON.stringify([one.file, one.line, one.setting]), one])).values(),
    ].sort((a, b) => rank(a) - rank(b) || a.file.localeCompare(b.file) || a.line - b.line),
    notes: [NEW_CLUSTER, `What the file does not set may have another default than in ${format}.`, ...draft.notes],
    podNetwork: podNetworkOf(config, values),
  };
}

/** Reads the file with the reader of its format, and returns the format's name. */
async function readInto(draft: Draft, source: SourceFile): Promise<string> {
  const documents = isIni(source.text) ? null : readSettings(source);
  const format = FORMATS.find(({ apiVersion }) =>
    documents?.some((one) => apiVersion.test(String(at(one, 'apiVersion')?.value))),
  );
  if (format !== undefined && documents !== null) {
    const outputs = format.name === 'KubeOne' ? await terraformOutputs(source, documents) : [];
    (await format.load())([...documents, ...outputs], draft);
    for (const document of [...documents, ...outputs]) draft.leaveRest(document);
    return format.name;
  }
  const isGroup = (group: Setting) =>
    group.path[0] !== 'spec' && (at(group, 'hosts') ?? at(group, 'children')) !== undefined;
  if (documents?.some(({ parts }) => parts.some(isGroup)) === false)
    throw new KeelsonError(
      'usage',
      `${source.file} is neither a Kubespray inventory nor a configuration file of KubeOne, k0sctl or kubeadm`,
      {
        where: source.file,
        action: documents.some((one) => at(one, 'kubeone_hosts') !== undefined)
          ? 'Give the KubeOne file instead: keelson reads the tf.json beside it.'
          : 'Give a file in one of these formats. For a plain list of machines, write hosts: { file: FILE } in cluster.yaml.',
      },
    );
  const { readKubespray } = await import('../config/import/kubespray.ts');
  readKubespray(source, await variablesFiles(dirname(source.file)), draft);
  return 'Kubespray';
}

/** Reads the `tf.json` beside a KubeOne file that lists no machines. KubeOne takes them from this file of Terraform's outputs. */
async function terraformOutputs({ file }: SourceFile, [cluster]: readonly Setting[]): Promise<readonly Setting[]> {
  const path = join(dirname(file), 'tf.json');
  if (at(cluster, 'controlPlane.hosts') !== undefined || (await stat(path).catch(() => null)) === null) return [];
  return readSettings(await sourceOf(path));
}

async function sourceOf(file: string): Promise<SourceFile> {
  try {
    return { file, text: await readForeignText(file) };
  } catch (error) {
    const action = 'Give --from the inventory file of Kubespray, or the file of KubeOne, k0sctl or kubeadm.';
    throw new KeelsonError('config.unreadable', cannotRead(file, error), { where: file, action, cause: error });
  }
}

/** Reads the `group_vars` and `host_vars` files beside an inventory, in Ansible's order. Skips hidden files, and extensions that Ansible does not read. */
async function variablesFiles(folder: string): Promise<VariablesFile[]> {
  const files: VariablesFile[] = [];
  for (const kind of ['group_vars', 'host_vars'] as const) {
    const names = await readdir(join(folder, kind), { recursive: true }).catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
      throw new KeelsonError('config.unreadable', cannotRead(join(folder, kind), error), { cause: error });
    });
    for (const name of names.toSorted((a, b) => (a < b ? -1 : 1))) {
      const [path, [of = '', ...below]] = [join(folder, kind, name), name.split('/')];
      // Files directly in `host_vars` may have any extension, because they are named after hosts, such as `node1.example.com`.
      const isRead = /(?:^|\/)[^.]+$|\.(?:ya?ml|json)$/.test(name) || (kind === 'host_vars' && below.length === 0);
      if (!isRead || /(?:^|\/)\.|~$/.test(name) || (await stat(path).catch(() => null))?.isDirectory() === true)
        continue;
      files.push({ ...(await sourceOf(path)), kind, of: below.length > 0 ? of : of.replace(/\.(?:ya?ml|json)$/, '') });
    }
  }
  return files;
}

function proposeFlags(draft: Draft, flags: ImportFlags): void {
  const { endpoint, loadBalancer } = controlPlaneOf(flags);
  const proposals = [
    ['--name', 'metadata.name', flags.name],
    ['--kubernetes-version', 'spec.kubernetesVersion', flags.kubernetesVersion],
    ['--source', 'spec.software.source', flags.source],
    ['--bundle', 'spec.software.bundle', flags.bundle],
    [flags.endpoint === undefined ? '--virtual-ip' : '--endpoint', 'spec.controlPlane.endpoint', endpoint],
    ['--virtual-ip', 'spec.controlPlane.loadBalancer', loadBalancer],
  ] as const;
  for (const [from, field, value] of proposals)
    if (value !== undefined) draft.propose({ path: field.split('.'), value, from });
  draft.user = flags.user;
  draft.podNetwork = flags.podNetwork;
}

/**
 * Adds the machines from the command-line flags. If the imported file already lists a machine with the same address and role, that entry is kept. If the entry
 * has no name, it gets the name from the command line.
 */
function addFlaggedHosts(draft: Draft, { hosts }: ImportFlags): void {
  for (const { name, address, role, alias, user, port } of hosts) {
    const from = `the machine ${name ?? address} of the command line`;
    const known = draft.hosts.findIndex(
      (host, n) => host.role === role && draft.proposalAt(['spec', 'hosts', n, 'address'])?.value === address,
    );
    const path = known < 0 ? draft.host(role, from) : ['spec', 'hosts', known];
    const fields = { name, address, 'ssh.address': alias, 'ssh.user': user, 'ssh.port': port };
    for (const [field, value] of Object.entries(fields))
      if (value !== undefined) draft.propose({ path: [...path, ...field.split('.')], value, from });
    // The machine's own user also replaces that of `--user` or of the file.
    if (user !== undefined) Object.assign(draft.proposalAt([...path, 'ssh', 'user']) ?? {}, { value: user });
  }
}
