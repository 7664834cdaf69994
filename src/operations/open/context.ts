import { existsSync } from 'node:fs';
import { dirname, isAbsolute, join, resolve } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { configDigest } from '../../config/digest.ts';
import { goDurationSeconds } from '../../config/fields/duration.ts';
import { type HostsFile, withHostsInline } from '../../config/hosts-file.ts';
import { hostsFileIn, isEtcdCluster, placedProblems } from '../../config/parse.ts';
import { patienceOf } from '../../config/patience.ts';
import { idleBalancerHosts, newClusterMistakes } from '../../config/rules/new-cluster.ts';
import { type ClusterConfig, completeSsh } from '../../config/schema.ts';
import { configInvalid } from '../../config/yaml/problem.ts';
import { withDefaultsOf } from '../../desired/edition.ts';
import type { Unusable } from '../../desired/operator-files.ts';
import type { Renewal, Software } from '../../desired/types.ts';
import type { Ports } from '../../engine/types.ts';
import { type Machines, openMachines } from '../../host/machines.ts';
import type { SshTarget } from '../../host/ssh-target.ts';
import { signingCertificate } from '../../model/authority.ts';
import { KeelsonError } from '../../model/errors.ts';
import { cannotRead } from '../../model/file-error.ts';
import { type Digest, type HostId, hostId } from '../../model/ids.ts';
import type { Secret } from '../../model/secret.ts';
import { plainText } from '../../model/text.ts';
import { countsForLock } from '../../ports/lock-roles.ts';
import type { Vault } from '../../ports/vault.ts';
import type { VaultOptions } from '../../vault/vault.ts';
import type { FormerHost } from '../reset.ts';
import type { Operator, Subject } from '../run/run.ts';
import { checkoutOf, type Meant, meantIn } from '../undo/checkout.ts';
import type { Fetched } from '../vault/fetch.ts';
import { identityFileOf } from './identity-file.ts';
import { noting } from './inputs.ts';
import { deadOwner, systemClock, thisOperator } from './local.ts';
import { parseWithNames } from './look-up.ts';
import { forBackup, readNamed } from './named-files.ts';
import { atOldLogins, bootAtOldLogin, withOldAddresses } from './old-logins.ts';
import { filesOf, readNamedFile } from './operator-files.ts';
import { resolvePath, withHome } from './paths.ts';
import type { ReachedHost } from './ports.ts';
import { readForeignText, readText } from './read-text.ts';
import { softwareOf } from './software.ts';

export interface OpenOptions extends Pick<Meant, 'revert' | 'invocation'> {
  /** The path of cluster.yaml; `-` for standard input, whose content is then in `text`. */
  file: string;
  text?: string;
  /** The vault's directory; by default `.keelson/<cluster>` beside the file. */
  vault?: string;
  /** The path of the age identity file. */
  identity?: string;
  /**
   * The machines that the user has passed to `keelson reset`, as `NAME` or `NAME=ADDRESS`. If this field is set, keelson also connects to these machines, and
   * to those that were removed from cluster.yaml.
   */
  former?: readonly string[];
  /** Whether to also connect to machines that leave the cluster. These machines are in the inventory, but no longer in the configuration. */
  leaving?: boolean;
  /**
   * Asks the user for a sudo password. It is called at most once for each SSH user name. Without this callback, a machine that needs a password causes an
   * error.
   */
  askPassword?: (prompt: string) => Promise<Secret>;
  /**
   * Renews the certificates of these machines regardless of their expiry; an empty list means all machines. Certificates that were issued within the last hour
   * are not renewed again.
   */
  renew?: readonly string[];
  /** Whether to start the SSH logins to all machines at once, while the vault is being opened. A failed login is reported when its machine is first used. */
  connect?: boolean;
  /**
   * Whether the bundle and the files of cluster.yaml must be free of mistakes. A bundle, file, chart or signing key that cannot be read stops only the steps
   * that need it.
   * - `required` (the default): opening the cluster fails otherwise.
   * - `if-readable`: opening succeeds even then, but planning fails. So `status` works while somebody edits these files.
   * - `unread`: they are not read at all.
   */
  software?: 'required' | 'if-readable' | 'unread';
  /**
   * Whether to accept a cluster.yaml with settings that a component would refuse or ignore. Commands such as `restore` and `reboot` set this, so that
   * nobody has to correct an old cluster.yaml during an outage. If the cluster does not have such a setting yet, the steps that would install it wait.
   */
  lenient?: boolean;
  /** Whether to avoid all requests to package repositories. A signing key that is not in a file is then empty, so the context serves only for rendering. */
  offline?: boolean;
  /** Whether to accept a version of Kubernetes that keelson does not know. By default only commands that install software refuse such a version. */
  anyVersion?: boolean;
  /** The edition of the defaults, for a running cluster that has no vault yet. By default the vault says. */
  edition?: number;
  /** Whether to use the vault's directory as it is. By default keelson first fetches the newest version from the machines. */
  cached?: boolean;
  /** Receives messages about the vault: files that a newer version has displaced, and a change that the machines lack. */
  note?: (text: string) => void;
}

export interface Located {
  config: ClusterConfig;
  /** The text of cluster.yaml, as stored in backups. If `spec.hosts` names a separate file, that file's list of machines is inlined in this text. */
  text: string;
  /** The unchanged texts of cluster.yaml and of the hosts file; absent unless `spec.hosts` names a file. */
  original?: { text: string; hosts: HostsFile };
  /** The directory to which paths in the configuration are relative. */
  folder: string;
  vaultFolder: string;
  identityFile: string;
  knownHostsFile: string;
  /** Returns why the user cannot open the machines' copy of the vault, if so. */
  closed?: VaultOptions['closed'];
}

/** Everything that an operation on a cluster needs, with the real adapters behind it. */
export interface Context extends Located, AsyncDisposable {
  subject: Subject;
  ports: Ports;
  machines: Machines;
  operator: (command: string) => Promise<Operator>;
  /** Opens the same configuration again, with the machines that the vault records now. The caller must dispose of the result. */
  reopen: () => Promise<Context>;
}

/** Reads and checks the configuration. Rejects with `config.*`, and lists all problems. */
export async function readConfig(
  options: Pick<OpenOptions, 'file' | 'text' | 'vault'>,
  anyVersion = false,
): Promise<Pick<Located, 'config' | 'folder' | 'text' | 'original'>> {
  const { file } = options;
  const folder = file === '-' ? process.cwd() : dirname(resolve(file));
  const text = options.text ?? (await readText(file));
  if (isEtcdCluster(text))
    throw new KeelsonError('usage', `${file} is an EtcdCluster, but this command needs a Cluster`, {
      where: file,
      action:
        'Give a file of kind Cluster with -f. These commands accept an EtcdCluster: validate, plan, apply, status, render, backup, restore, rotate etcd-ca, runs, lock, unlock, reset.',
    });
  const name = file === '-' ? 'standard input' : file;
  const listed = await readHostsFile(text, name);
  const parsed = await parseWithNames(
    text,
    name,
    async (cluster) => {
      const { readMachines } = await import('../../vault/inventory.ts');
      const hosts = await readMachines(vaultFolderOf(options, folder, cluster)).catch(() => []);
      return new Map(hosts.map(({ name, address }) => [name, address]));
    },
    anyVersion,
    listed,
  );
  if (!parsed.ok) throw configInvalid(file, parsed.problems);
  if (listed === undefined) return { config: parsed.config, folder, text };
  return { config: parsed.config, folder, text: withHostsInline(text, listed.text), original: { text, hosts: listed } };
}

/**
 * Reads the file that `spec.hosts` names, if any. A relative path starts at the directory of the configuration file `name`. If the configuration comes from
 * standard input, the path starts at the working directory.
 */
async function readHostsFile(text: string, name: string): Promise<HostsFile | undefined> {
  const named = hostsFileIn(text);
  if (named === null) return undefined;
  const path = withHome(named.path);
  const file = isAbsolute(path) ? path : join(dirname(name), path);
  try {
    return { file, text: await readForeignText(file) };
  } catch (error) {
    throw new KeelsonError('config.unreadable', `${name}:${named.line}: spec.hosts.file: ${cannotRead(file, error)}`, {
      where: file,
      action:
        'Create the hosts file again, or correct its path. If the file is lost, the cluster.yaml in a backup lists the machines.',
      cause: error,
    });
  }
}

export function vaultFolderOf({ vault }: Pick<OpenOptions, 'vault'>, folder: string, cluster: string): string {
  return vault === undefined ? join(folder, '.keelson', cluster) : resolvePath(vault, process.cwd());
}

/** Reads the configuration, adds the cluster's defaults, and returns where the cluster's own files are. */
export async function locate(options: OpenOptions): Promise<Located> {
  const [located, { openVault }] = await Promise.all([locateAsWritten(options), import('./ports.ts')]);
  return withItsDefaults(located, openVault(located), options);
}

/** A vault that cannot be read is reported by the command that needs it. */
async function withItsDefaults(located: Located, vault: Vault, { edition }: OpenOptions): Promise<Located> {
  const state = await vault.read().catch(() => null);
  return { ...located, config: withDefaultsOf(located.config, state, edition) };
}

async function locateAsWritten(options: OpenOptions): Promise<Located> {
  const read = await readConfig(options, options.anyVersion ?? true);
  const vaultFolder = vaultFolderOf(options, read.folder, read.config.metadata.name);
  const identityFile = identityFileOf(options);
  return { ...read, vaultFolder, identityFile, knownHostsFile: join(vaultFolder, 'known_hosts') };
}

/** Returns the SSH settings of each machine in the configuration and in `former`. Relative paths of identity files are resolved from the configuration's directory. */
export function hostTargets({ config, folder }: Located, former: readonly FormerHost[] = []): SshTarget[] {
  const { hosts, ssh: ofAll } = config.spec;
  return [
    ...hosts.map(({ name, address, ssh }) => targetOf(hostId(name), address, ssh, folder)),
    // For a former machine, the inventory records only the SSH settings that differ from `spec.ssh`, so the others are taken from there.
    ...former.map(({ id, address, ssh }) => targetOf(id, address, completeSsh(ofAll, ssh ?? {}), folder)),
  ];
}

function targetOf(id: HostId, address: string, ssh: HostLogin, folder: string): SshTarget {
  return {
    id,
    address: ssh.address ?? address,
    user: ssh.user,
    port: ssh.port,
    ...(ssh.identityFile === undefined ? {} : { identityFile: resolvePath(ssh.identityFile, folder) }),
    ...(ssh.proxyJump === undefined ? {} : { proxyJump: ssh.proxyJump }),
    ...(ssh.hostKey === undefined ? {} : { hostKey: ssh.hostKey }),
    ...(ssh.become === undefined ? {} : { become: ssh.become }),
  };
}
interface HostLogin {
  address?: string | undefined;
  user: string;
  port: number;
  identityFile?: string | undefined;
  proxyJump?: string | undefined;
  hostKey?: string | undefined;
  become?: 'sudo' | undefined;
}

/** Refuses the values that only a running cluster may keep, with their lines, while there is no vault. After that the planner judges them. */
async function refuseAsNew({ config, text, original, vaultFolder }: Located, file: string): Promise<void> {
  const mistakes = [...newClusterMistakes(config), ...idleBalancerHosts(config)];
  if (mistakes.length === 0) return;
  const { vaultPaths } = await import('../../vault/open.ts');
  if (existsSync(vaultPaths(vaultFolder).cluster)) return;
  const name = file === '-' ? 'standard input' : file;
  throw configInvalid(file, placedProblems(mistakes, original?.text ?? text, name, original?.hosts));
}

export async function openContext(options: OpenOptions): Promise<Context> {
  // Only commands that install software refuse a Kubernetes version that keelson does not know. Status, backups and certificate renewals work with any version.
  const installs = (options.software ?? 'required') === 'required' && options.renew === undefined;
  const asWritten = () => locateAsWritten({ anyVersion: !installs, ...options });
  let fetched: Fetched = { isChanged: false };
  const located: Located = { ...(await asWritten()), closed: () => closedBy(fetched) };
  const { config, folder, knownHostsFile } = located;
  const unusable: Unusable[] = [];
  const attempt = noting(unusable, options.lenient);
  const { software: named, softwareUnread } = await softwareOf(
    options.software,
    config,
    folder,
    options.offline,
    attempt,
  );
  const { files: listed, filesUnread } = await filesOf(
    options.software,
    { ...located, lenient: options.lenient },
    options.file,
  );
  const configuredCa = await attempt('etcd-ca', () => readConfiguredCa(located), null);
  const unread = softwareUnread ?? filesUnread;
  // The fetch may repair records that cannot be read.
  const recorded = await machinesOf(located, options).catch(() => null);
  const { former, hosts, destroyed } = recorded ?? { former: [], hosts: hostTargets(located), destroyed: [] };
  const ids = [...config.spec.hosts.map((h) => hostId(h.name)), ...former.map((h) => h.id)];
  const logins = {
    hosts,
    knownHostsFile,
    concurrency: { connects: config.spec.concurrency.connects },
    timeouts: { connectMs: goDurationSeconds(config.spec.timeouts.connect) * 1000 },
    patience: patienceOf(config).commands,
    clock: systemClock,
    ...(options.askPassword === undefined ? {} : { askPassword: options.askPassword }),
  };
  const machines = await openMachines(logins);
  if (options.connect === true) for (const id of ids) machines.connect(id, never).catch(() => undefined);
  try {
    // This module is imported after the SSH logins have started. So the time to load the vault and etcd code overlaps with the wait for the machines' first
    // answers.
    const { openPorts } = await import('./ports.ts');
    const { ports, close } = await openPorts(located, named, reachedOf(config, former, destroyed), machines);
    if (options.cached !== true) fetched = await fetchFor(located, ports, options);
    // The newer vault may know other machines. No request to etcd or an API server is open yet.
    const mayDiffer = fetched.isChanged || recorded === null;
    if (mayDiffer && !isDeepStrictEqual({ former, hosts, destroyed }, await machinesOf(await asWritten(), options))) {
      await machines.close();
      return await openContext(options);
    }
    if (installs && options.lenient !== true && fetched.problem === undefined) await refuseAsNew(located, options.file);
    const software = options.offline === true ? named : await withOffered(named, located);
    const opened = await withItsDefaults(located, ports.vault, options);
    const read = await readNamed(config, folder);
    const files = {
      ...listed,
      ...(opened.config.spec.backup && { configuration: located.text, named: forBackup(read) }),
      ...(unusable.length > 0 && { unusable: [...unusable, ...(listed.unusable ?? [])] }),
    };
    return {
      ...opened,
      subject: {
        config: opened.config,
        configDigest: digestOfSubject(config, { files, software, configuredCa }),
        software,
        configuredCa,
        files,
        checkout: checkoutOf(located, options.file, read),
        meant: meantIn(options),
        ...(options.renew === undefined ? {} : { renewal: renewalOf(options.renew, ids) }),
        ...(unread === undefined ? {} : { softwareUnread: unread }),
        ...(fetched.problem && { vaultProblem: fetched.problem }),
      },
      ports: {
        ...ports,
        atOldLogins: (signal) => atOldLogins(hosts, knownHostsFile, signal),
        bootAtOldLogin: (host, signal) => bootAtOldLogin(logins, host, signal),
      },
      machines,
      operator: async (command) => ({ owner: await thisOperator(command), isDead: await deadOwner() }),
      reopen: () => openContext({ ...options, text: located.text }),
      [Symbol.asyncDispose]: async () => {
        close();
        await machines.close();
      },
    };
  } catch (error) {
    await machines.close();
    throw error;
  }
}

async function machinesOf(located: Located, options: OpenOptions) {
  const former =
    options.former === undefined ? await leavingOf(located, options) : await formerOf(located, options.former);
  const { readDestroyed } = await import('../../vault/inventory.ts');
  const destroyed = await readDestroyed(located.vaultFolder).catch(() => []);
  return { former, destroyed, hosts: await withOldAddresses(hostTargets(located, former), located.vaultFolder) };
}

/** Fetches the vault. A person who cannot open it is told whom to ask. */
async function fetchFor({ config, identityFile }: Located, ports: Ports, { note }: OpenOptions): Promise<Fetched> {
  const [{ fetchVault }, { whomToAsk }] = await Promise.all([
    import('../vault/fetch.ts'),
    import('../../vault/not-listed.ts'),
  ]);
  const fetched = await fetchVault(ports, config.metadata.name, note, never);
  if (fetched.closed === undefined) return fetched;
  return { ...fetched, problem: await whomToAsk(identityFile, config, plainText(fetched.closed.by, 100)) };
}

function closedBy({ closed, problem }: Fetched): ReturnType<NonNullable<Located['closed']>> {
  if (closed === undefined || problem === undefined) return undefined;
  const code = problem.code === 'vault.identity-missing' ? problem.code : 'vault.identity-wrong';
  return { code, because: problem.message, action: problem.action };
}

function renewalOf(names: readonly string[], known: readonly HostId[]): Renewal {
  const hosts = names.map((name): HostId => hostId(name));
  const unknown = hosts.find((host) => !known.includes(host));
  if (unknown !== undefined)
    throw new KeelsonError('usage', `${unknown} is not a machine of this cluster`, {
      action: `Name one of ${known.join(', ')}.`,
    });
  // Only certificates issued more than an hour ago are renewed. The hour allows for clock skew, which could otherwise cause a certificate that was just renewed
  // to be renewed again.
  return { issuedBefore: new Date(systemClock.now().getTime() - 3_600_000).toISOString(), hosts };
}

/**
 * Returns a digest of the configuration and of the files that it refers to. So an approved plan also becomes invalid when the software bundle, the package
 * repository or the configured CA changes.
 */
function digestOfSubject(config: ClusterConfig, named: Pick<Subject, 'files' | 'software' | 'configuredCa'>): Digest {
  const { software, configuredCa } = named;
  // The text of cluster.yaml is left out, because comments and formatting must not change the digest.
  const {
    configuration: _text,
    named: _texts,
    placeOf: _placeOf,
    unusable: _unusable,
    charts = {},
    cas,
    ...files
  } = named.files;
  const some = files.manifests.length > 0 || Object.keys(files.patches).length > 0 || files.certificates !== undefined;
  const contents = {
    // The digest does not cover the content of a `Secret`. The files for control plane components are held as `Secret` values, but `files` also has their
    // SHA-256. So editing one of them still changes the digest.
    ...(some || (files.forComponents ?? files.addons ?? files.containerd) !== undefined ? { files } : {}),
    ...(software.source === 'bundle' ? { software: software.bundle.manifest } : {}),
    ...(software.source === 'packages' ? { software: software.repository } : {}),
    ...(software.source === 'packages' && software.runtime !== undefined ? { runtime: software.runtime.manifest } : {}),
    ...(configuredCa === null ? {} : { configuredCa }),
    ...(cas === undefined ? {} : { cas: Object.values(cas).map(({ chain }) => chain) }),
    // For a Helm chart, only the digest of its files and values is included. Its rendered objects are left out, because each rendering may generate new keys.
    ...(Object.keys(charts).length === 0 ? {} : { charts: Object.values(charts).map(({ digest }) => digest) }),
  };
  return Object.keys(contents).length === 0 ? configDigest(config) : configDigest(config, contents);
}

function reachedOf(
  { spec }: ClusterConfig,
  former: readonly FormerHost[],
  destroyed: readonly HostId[],
): ReadonlyMap<HostId, ReachedHost> {
  const listed = spec.hosts.map(({ name, address, roles }) => ({ id: hostId(name), address, roles }));
  return new Map(
    [...listed, ...former].map(({ id, address, roles }) => [
      id,
      { address, countsForLock: countsForLock(roles) && !destroyed.includes(id) },
    ]),
  );
}

/** A signal that is never aborted, for the initial SSH logins. These logins are cancelled by closing the connections instead. */
const never = new AbortController().signal;

/** If cluster.yaml changes the Kubernetes version, adds the versions that the package repository offers, and the intermediate versions of the upgrade. */
async function withOffered(software: Software, { config, vaultFolder }: Located): Promise<Software> {
  if (software.source !== 'packages') return software;
  const { readInventory } = await import('../../vault/inventory.ts');
  const recorded = (await readInventory(vaultFolder).catch(() => null))?.kubernetesVersion;
  if (recorded === undefined || recorded === config.spec.kubernetesVersion) return software;
  const { offeredVersions, versionsBetween } = await import('./offered-versions.ts');
  const [offered, way] = await Promise.all([
    offeredVersions(software.repository),
    versionsBetween(software.repository, recorded, config.spec.kubernetesVersion),
  ]);
  return { ...software, ...(offered === null ? {} : { offered }), ...(way.length === 0 ? {} : { way }) };
}

/** Returns the machines that leave the cluster. The inventory is not encrypted, so this works without decrypting the vault. */
async function leavingOf({ config, vaultFolder }: Located, { leaving }: OpenOptions): Promise<readonly FormerHost[]> {
  if (leaving !== true) return [];
  const [{ readInventory, readMachines }, { leavingHosts }] = await Promise.all([
    import('../../vault/inventory.ts'),
    import('../reset.ts'),
  ]);
  // No inventory means that the first apply has not finished. Until then, no machine can be removed from the cluster.
  if ((await readInventory(vaultFolder)) === null) return [];
  return leavingHosts(config, await readMachines(vaultFolder));
}

/**
 * Returns the machines that cluster.yaml does not list, but that keelson must still connect to. They come from the vault's records, or from the user's
 * `NAME=ADDRESS` arguments in `named`.
 */
export async function formerOf({ config, vaultFolder }: Located, named: readonly string[]): Promise<FormerHost[]> {
  const [{ readMachines }, { formerHosts }] = await Promise.all([
    import('../../vault/inventory.ts'),
    import('../reset.ts'),
  ]);
  return formerHosts(config, await readMachines(vaultFolder), named);
}

export async function readConfiguredCa({ config, folder }: Pick<Located, 'config' | 'folder'>): Promise<string | null> {
  const { ca } = config.spec.pki;
  if (ca === undefined) return null;
  return signingCertificate(await readNamedFile(resolvePath(ca.certificate, folder), 'spec.pki.ca.certificate'));
}
