import { type Component, componentManifests, staticPodComponents } from '../../desired/components.ts';
import { etcdClientKeyOf, installerPaths } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { CONTAINERD, KEEPALIVED, KUBELET } from '../../desired/units.ts';
import { askAll } from '../../ports/answer.ts';
import type { Clock } from '../../ports/clock.ts';
import { inspectFiles, readFiles } from '../../ports/commands/files/files.ts';
import { certificatesIn, nodeState } from '../../ports/commands/kubeadm/kubeadm.ts';
import { machine, runtime, versions } from '../../ports/commands/machine.ts';
import { units } from '../../ports/commands/services.ts';
import { survey } from '../../ports/commands/survey.ts';
import type { ReadHost } from '../../ports/host.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import type { NameValue } from '../../render/kubeadm-config.ts';
import { hostPathIn, manifestCommand } from '../../render/manifest.ts';
import { parseInspected, parseTexts, recordIn } from '../files.ts';
import { machineIn } from '../machine.ts';
import { nodeIn } from '../node.ts';
import { packageSourcesIn } from '../package-sources.ts';
import { keyValues, only } from '../probe.ts';
import { unitsIn } from '../services.ts';
import { runtimeIn, toolsIn } from '../software.ts';
import type { EtcdProcess, SeenMachine } from './types.ts';
import { clusterIdInLog } from './write-ahead-log.ts';

const inPki = (names: readonly string[]): string[] => names.map((name) => `${paths.pkiDirectory}/${name}`);

const CERTIFICATES = [
  ...inPki(['ca', 'apiserver', 'apiserver-kubelet-client', 'apiserver-etcd-client'].map((name) => `${name}.crt`)),
  ...inPki(['front-proxy-ca.crt', 'front-proxy-client.crt']),
  ...inPki(['ca', 'server', 'peer', 'healthcheck-client'].map((name) => `etcd/${name}.crt`)),
  ...['admin', 'super-admin', 'controller-manager', 'scheduler', 'kubelet'].map(
    (name) => `/etc/kubernetes/${name}.conf`,
  ),
  ...['kubelet-client-current.pem', 'kubelet-server-current.pem', 'kubelet.crt'].map(
    (n) => `/var/lib/kubelet/pki/${n}`,
  ),
];
const PUBLIC_SOURCE = 'https://pkgs.k8s.io/core:/stable:/';
const KEYS = inPki(['ca.key', 'front-proxy-ca.key', 'sa.key', 'etcd/ca.key']);

/** Files that only one installer leaves on a machine. */
export const installerMarks = {
  Kubespray: '/etc/kubernetes/kubelet.env',
  KubeKey: '/usr/local/bin/kube-scripts/k8s-certs-renew.sh',
  sealos: '/etc/image-cri-shim.yaml',
} as const;

/**
 * Reads a machine in two round trips, and writes nothing there. The first trip reads the flags of the components. The second trip reads the files that these
 * flags name.
 */
export async function surveyMachine(host: ReadHost, clock: Clock, signal: AbortSignal): Promise<SeenMachine> {
  const sentAt = clock.now().getTime();
  const asked = [
    machine(),
    readFiles([paths.record]),
    nodeState([]),
    units([KUBELET, CONTAINERD, KEEPALIVED]),
    versions([], { holds: true }),
  ];
  const answers = await askAll(host, [...asked, runtime(), survey()], signal);
  const trip = { sentAt, receivedAt: clock.now().getTime() };
  const answer = (n: number) => only(answers.slice(n));
  const found = keyValues(answer(6).stdout);
  const manifests = parseTexts((found.get('manifest') ?? []).join('\n'));
  const services = unitsIn(answer(3));
  const kubelet = services.get(KUBELET);
  const etcd = etcdIn(found.get('etcd') ?? []);
  const named = [
    ...namedFiles(manifests).map(({ path }) => path),
    ...(etcd?.flags.filter(isPath) ?? []).map(({ value }) => value),
  ];
  const config = flagValue(flagsOf(kubelet?.argv ?? []), 'config') ?? paths.nodeKubeletConfig;
  const certificates = [...new Set([...CERTIFICATES, ...named.filter((path) => /\.(?:crt|pem)$/.test(path))])];
  const identity = machineIn(answer(0), trip);
  const ofInstallers = [
    ...Object.values(installerMarks),
    paths.pkiDirectory,
    installerPaths.ssl,
    etcdClientKeyOf(identity.hostname),
  ];
  const serviceKeys = etcd?.unit ? keysBeside(flagValue(etcd.flags, 'trusted-ca-file') ?? '') : [];
  const files = [...new Set([...KEYS, ...serviceKeys, ...ofInstallers, ...named])];
  const more = await askAll(
    host,
    [
      certificatesIn(certificates),
      inspectFiles(files),
      readFiles([config, paths.kubeadmDropIn, installerPaths.packagedDropIn]),
    ],
    signal,
  );
  const texts = parseTexts(more[2]?.stdout ?? '');
  const text = texts.get(config);
  const sources = [...packageSourcesIn(found.get('source') ?? []).values()].flat();
  return {
    machine: identity,
    record: recordIn(answer(1)),
    node: nodeIn(answer(2)),
    kubelet,
    containerd: services.get(CONTAINERD),
    keepalived: services.get(KEEPALIVED),
    tools: toolsIn(answer(4)),
    runtime: runtimeIn(answer(5)),
    manifests,
    kubeletConfig: text === undefined ? null : { path: config, text },
    hasPublicSource: sources.some((url) => url.startsWith(PUBLIC_SOURCE)),
    packagedDropIn: texts.has(paths.kubeadmDropIn) ? undefined : texts.get(installerPaths.packagedDropIn),
    servers: new Map((found.get('server') ?? []).map((line) => line.trim().split('|', 2) as [string, string])),
    certificates: parseTexts(only(more).stdout),
    files: parseInspected(more[1]?.stdout ?? ''),
    etcd,
    etcdClusterId: clusterIdInLog(Buffer.from(found.get('log')?.[0] ?? '', 'base64')),
    storedMembers: found.get('member') ?? [],
    jobs: (found.get('job') ?? []).map((line) => ({
      does: line.startsWith('backup|') ? 'backup' : 'renewal',
      name: line.slice(line.indexOf('|') + 1),
    })),
  };
}

/**
 * Returns the paths at which kubeadm and Kubespray keep a CA's key, beside its certificate. The paths have to be guessed, because most CA keys appear in no
 * component's flags.
 */
export function keysBeside(certificate: string): readonly string[] {
  const stem = certificate.replace(/\.(?:crt|pem)$/, '');
  return stem === '' ? [] : [`${stem}.key`, `${stem}-key.pem`];
}

/** Whether a flag names a file that its program reads. Logs and data are left out, because they are large. */
export function isPath({ name, value }: NameValue): boolean {
  return value.startsWith('/') && !/log-(?:path|file|dir|outputs)$|-dir$/.test(name);
}

/**
 * Returns the files that the control plane components read according to their flags, such as `--client-ca-file`. Each path is the one on the machine, not in
 * the container.
 */
export function namedFiles(
  manifests: ReadonlyMap<string, string>,
): readonly { component: Component; flag: string; path: string }[] {
  return staticPodComponents.flatMap((component) => {
    const text = manifests.get(componentManifests[component]) ?? '';
    return flagsOf(manifestCommand(text))
      .filter(isPath)
      .flatMap(({ name, value }) => {
        const path = hostPathIn(text, value);
        return path === null ? [] : [{ component, flag: name, path }];
      });
  });
}

/** Returns the path of the API server's encryption configuration on the machine; undefined if it has none. */
export function encryptionFileOn({ manifests }: SeenMachine): string | undefined {
  return namedFiles(manifests).findLast(({ flag }) => flag === 'encryption-provider-config')?.path;
}

function etcdIn(lines: readonly string[]): EtcdProcess | null {
  const all = lines.map((line): EtcdProcess => {
    const [argv = [], variables = []] = line.split('|', 2).map(words);
    const inherited = variables.map((variable) => {
      const at = variable.indexOf('=');
      return {
        name: variable.slice('ETCD_'.length, at).toLowerCase().replaceAll('_', '-'),
        value: variable.slice(at + 1),
      };
    });
    return { argv, flags: [...inherited, ...flagsOf(argv)], unit: line.split('|')[2] || null };
  });
  // Prefers the etcd on port 2379, because Kubespray can run a second etcd for events on other ports.
  return all.find(({ flags }) => /:2379\b/.test(flagValue(flags, 'listen-client-urls') ?? '')) ?? all[0] ?? null;
}

function words(base64: string): string[] {
  return Buffer.from(base64, 'base64').toString().split('\0').filter(Boolean);
}
