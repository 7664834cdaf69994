import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { withImagesOfDefaults } from '../../lab/ecosystem/default-images.ts';
import { createLab, type Lab, type LabOptions, type Machine } from '../../lab/index.ts';
import { containerdConfig } from '../../lab/kubernetes-units.ts';
import { logDirectory } from '../../lab/logs.ts';
import { defaultNames } from '../../src/config/fields/disable.ts';
import type { Role } from '../../src/config/schema.ts';
import { agreeingToAll } from './agreeing.ts';
import { clientCredentials, type EtcdGateway, etcdGateway } from './etcd-gateway.ts';
import { ended, type Ran, type Running, type StartOptions, startAtTerminal, startKeelson } from './keelson-process.ts';
import { WITH_OLD_CAS } from './old-cas.ts';

/** cluster.yaml as plain data, for tests that change it. */
// biome-ignore lint/suspicious/noExplicitAny: tests also write files that are wrong
export type ClusterYaml = any;

export interface TestClusterOptions {
  /** The lab's name: each test file has its own. */
  readonly name: string;
  /** `bundle` begins with bare machines. With `packages` the lab serves Debian packages, and the machines have the images as if pulled. */
  readonly source?: 'bundle' | 'preinstalled' | 'packages';
  /**
   * Only for `packages`: takes Debian's own containerd, configured by its package alone. The default is the bundle's containerd, with a configuration that
   * knows what root may not do on lab machines.
   */
  readonly containerd?: 'debian' | 'debian-13';
  /** etcd-0, etcd-1 and etcd-2 by default. */
  readonly machines?: LabOptions['machines'];
  readonly ipv6?: boolean;
  /** The content of the bundle; by default for etcd alone. */
  readonly content?: 'etcd' | 'cluster';
  /** By default that of `keelson init`. */
  readonly kubernetesVersion?: string;
  /** Leaves the CAs that keelson makes for the cluster new. By default they are 400 days old, and expire as new ones do. */
  readonly newCas?: true;
  /** Leaves the defaults of a new cluster on. Without this they are disabled, as in a cluster of 0.3.0, and a test switches on what it is about. */
  readonly defaults?: true;
  /** Changes cluster.yaml before it is written. */
  readonly config?: (file: ClusterYaml, lab: Lab) => void | Promise<void>;
}

type RunOptions = Omit<StartOptions, 'cwd'> & {
  /** Leaves `--yes` alone. By default the harness adds the flags for what `--yes` does not cover. */
  readonly onlyYes?: true;
};

/** Lab machines, a cluster.yaml for them, and keelson as a person at a computer runs it. */
export interface TestCluster extends AsyncDisposable {
  readonly lab: Lab;
  /** The directory with cluster.yaml. It is the working directory of every command. */
  readonly folder: string;
  /** The user's home, with the age identity below. */
  readonly home: string;
  /** The variables of every command. A test may add to them. */
  readonly environment: Record<string, string>;
  readonly configFile: string;
  readonly vault: string;
  readonly identityFile: string;
  readonly machines: () => readonly Machine[];
  readonly machine: (name: string) => Machine;
  readonly editConfig: (change: (file: ClusterYaml) => void) => void;
  readonly start: (args: readonly string[], options?: RunOptions) => Running;
  readonly keelson: (args: readonly string[], options?: RunOptions) => Promise<Ran>;
  /** Runs keelson at a terminal, and types the answers there in order. */
  readonly atTerminal: (
    args: readonly string[],
    answers: Parameters<typeof startAtTerminal>[1],
    timeoutMs?: number,
  ) => Promise<Ran>;
  /** Runs keelson, and fails unless it ends with this exit code. */
  readonly keelsonEnds: (exitCode: number, args: readonly string[], options?: RunOptions) => Promise<Ran>;
  /** Runs keelson with `-o json` and returns its document. */
  readonly document: (exitCode: number, args: readonly string[]) => Promise<ClusterYaml>;
  /** Trusts the host keys, then runs `apply --yes`. */
  readonly install: () => Promise<Ran>;
  /** Returns a client for each member, with the credentials of the member's machine. The clients stay open until the cluster is disposed of. */
  readonly gateways: (names?: readonly string[]) => Promise<readonly EtcdGateway[]>;
}

export async function createTestCluster(options: TestClusterOptions): Promise<TestCluster> {
  const source = options.source ?? 'preinstalled';
  const { content, kubernetesVersion } = options;
  const bundle = await ensureBundle({
    ...(content === undefined ? {} : { content }),
    ...(kubernetesVersion === undefined ? {} : { kubernetesVersion }),
  });
  const withImages = options.defaults && content === 'cluster' ? await withImagesOfDefaults(bundle) : bundle.dir;
  const lab = await createLab({
    name: options.name,
    machines: options.machines ?? ['etcd-0', 'etcd-1', 'etcd-2'].map((name) => ({ name })),
    ...(options.ipv6 === undefined ? {} : { ipv6: options.ipv6 }),
    ...(source === 'bundle'
      ? { software: 'bare' }
      : { software: source === 'packages' ? 'images' : 'preinstalled', bundle: withImages }),
  });
  const folder = mkdtempSync(join(tmpdir(), `keelson-${options.name}-`));
  try {
    // A login to a machine works a moment before containerd has come up and has made its directories.
    if (source === 'preinstalled')
      await Promise.all(lab.machines().map((machine) => machine.exec(['systemctl', 'start', 'containerd'])));
    const config = configFor(lab, await softwareOf(options, lab, source === 'bundle' ? withImages : bundle.dir));
    if (kubernetesVersion !== undefined) config.spec.kubernetesVersion = kubernetesVersion;
    if (options.defaults !== true) config.spec.disable = [...defaultNames];
    await options.config?.(config, lab);
    return clusterAt(folder, lab, config, options.newCas ? {} : WITH_OLD_CAS);
  } catch (error) {
    await lab.down();
    throw error;
  }
}

/** Returns `spec` of cluster.yaml, as it is now. */
export function specOf(cluster: TestCluster): ClusterYaml {
  return parse(readFileSync(cluster.configFile, 'utf8')).spec;
}

/** Returns the machines that cluster.yaml lists now, or only those with one of these roles. A host that has another name than its machine is found by its address. */
export function hostsOf(cluster: TestCluster, ...among: readonly Role[]): Machine[] {
  const machines = cluster.machines();
  const machineOf = ({ name, address }: ClusterYaml): Machine =>
    machines.find((one) => one.name === name) ??
    machines.find((one) => one.address === address) ??
    cluster.machine(name);
  const isAmong = ({ roles }: ClusterYaml): boolean => among.length === 0 || among.some((role) => roles.includes(role));
  return specOf(cluster).hosts.filter(isAmong).map(machineOf);
}

async function softwareOf(
  { source = 'preinstalled', containerd }: TestClusterOptions,
  lab: Lab,
  bundle: string,
): Promise<object> {
  if (source === 'bundle') return { source, bundle };
  if (source === 'preinstalled') return { source };
  if (containerd !== undefined)
    return { source, repository: { url: (await lab.serveAptRepository(bundle, containerd)).url } };
  // Root may not lower oom scores on a lab machine. The runtime has to know that before its package starts it.
  const config = containerdConfig(undefined);
  for (const machine of lab.machines()) await machine.writeFile('/etc/containerd/config.toml', config);
  return { source, repository: { url: (await lab.serveAptRepository(bundle)).url } };
}

function configFor(lab: Lab, software: object): ClusterYaml {
  return {
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name: 'lab' },
    spec: {
      kubernetesVersion: defaultKubernetesVersion,
      ssh: { user: 'root', identityFile: lab.identityFile },
      software,
      // Lab machines share this computer's disk. Below 15 % of free space, their kubelets would remove the preinstalled images.
      kubelet: { failCgroupV1: false, failSwapOn: false, imageGCHighThresholdPercent: 100 },
      hosts: lab.machines().map((m) => ({ name: m.name, address: m.address, roles: ['etcd'] })),
    },
  };
}

/** Adds a command and its output to the lab's logs. */
function logged(lab: Lab, ran: Ran): Ran {
  const directory = logDirectory(lab.name);
  const end = `exit code ${ran.exitCode} after ${(ran.ms / 1000).toFixed(1)} s, at ${new Date().toISOString()}`;
  const text = `$ keelson ${ran.args.join(' ')}  # ${end}\n${ran.stderr}${ran.stdout}\n`;
  if (directory !== null) appendFileSync(join(directory, 'keelson.log'), text, { mode: 0o600 });
  return ran;
}

function clusterAt(folder: string, lab: Lab, config: ClusterYaml, variables: RunOptions['env']): TestCluster {
  const home = join(folder, 'home');
  mkdirSync(home);
  const configFile = join(folder, 'cluster.yaml');
  const name: string = config.metadata.name;
  writeFileSync(configFile, stringify(config));
  const open: EtcdGateway[] = [];
  const environment = { HOME: home, ...variables };

  const agreeing = agreeingToAll(configFile);

  const start = (args: readonly string[], run: RunOptions = {}): Running => {
    const isOwn = run.program === undefined && run.onlyYes !== true;
    const running = startKeelson(isOwn ? agreeing(args) : args, {
      ...run,
      cwd: folder,
      env: { ...environment, ...run.env },
    });
    return { ...running, done: running.done.then((ran) => logged(lab, ran)) };
  };
  const keelson = (args: readonly string[], run: RunOptions = {}): Promise<Ran> => start(args, run).done;
  const keelsonEnds = async (exitCode: number, args: readonly string[], run: RunOptions = {}): Promise<Ran> =>
    ended(await keelson(args, run), exitCode);

  return {
    lab,
    folder,
    home,
    environment,
    configFile,
    vault: join(folder, '.keelson', name),
    identityFile: join(home, '.config', 'keelson', 'identity.txt'),
    machines: lab.machines,
    machine: lab.machine,
    editConfig: (change) => {
      const file: ClusterYaml = parse(readFileSync(configFile, 'utf8'));
      change(file);
      writeFileSync(configFile, stringify(file));
    },
    start,
    keelson,
    keelsonEnds,
    atTerminal: (args, answers, timeoutMs = 300_000) =>
      startAtTerminal(args, answers, { cwd: folder, env: environment, timeoutMs }).done,
    document: async (exitCode, args) => {
      const ran = await keelsonEnds(exitCode, [...args, '-o', 'json']);
      return JSON.parse(ran.stdout) as ClusterYaml;
    },
    install: async () => {
      await keelsonEnds(0, ['hosts', 'trust', '--yes']);
      return keelsonEnds(0, ['apply', '--yes']);
    },
    gateways: async (named) => {
      const { hosts }: { hosts: readonly { name: string; address: string }[] } = parse(
        readFileSync(configFile, 'utf8'),
      ).spec;
      const names = named ?? hosts.map((host) => host.name);
      const made = await Promise.all(
        names.map(async (one) => {
          const machine = lab.machine(one);
          const { address } = hosts.find((host) => host.name === one) ?? machine;
          return etcdGateway(one, address, await clientCredentials(machine));
        }),
      );
      open.push(...made);
      return made;
    },
    [Symbol.asyncDispose]: async () => {
      for (const gateway of open) gateway.close();
      await lab.down();
      rmSync(folder, { recursive: true, force: true });
    },
  };
}
