import { parse as parseYaml, stringify } from 'yaml';
import { desire } from '../../src/desired/desire.ts';
import { paths } from '../../src/desired/paths.ts';
import type { Desired } from '../../src/desired/types.ts';
import { absentPackages, brokenRepositories, saidBy } from '../../src/diagnosis/apt-output.ts';
import { balancerUseProbe } from '../../src/facts/balancer-use.ts';
import { etcdDataProbe, parseTexts } from '../../src/facts/files.ts';
import { machineProbe } from '../../src/facts/machine.ts';
import { etcdProcessProbe } from '../../src/facts/manifests.ts';
import { listenersProbe } from '../../src/facts/preflight/listeners.ts';
import { trialProbe } from '../../src/facts/preflight/packages.ts';
import type { Probe } from '../../src/facts/probe.ts';
import { unitsProbe } from '../../src/facts/services.ts';
import { imagesProbe, runtimeProbe, toolsProbe } from '../../src/facts/software.ts';
import { type HostId, hostId, type RunId } from '../../src/model/ids.ts';
import type { BuilderName } from '../../src/ports/command.ts';
import { etcdDamage, etcdManifest, foundMember, missingMounts } from '../../src/ports/commands/etcd/etcd.ts';
import { narrowLinks } from '../../src/ports/commands/etcd/narrow-links.ts';
import { putBack } from '../../src/ports/commands/etcd/restore.ts';
import { listBackupFiles, readBackupPiece } from '../../src/ports/commands/files/backups.ts';
import {
  closeFile,
  inspectArtefacts,
  inspectFiles,
  listDirectories,
  makeDirectory,
  ownByRoot,
  publicKeys,
  readFiles,
  readTexts,
  refusedPaths,
  removePaths,
  wholeFiles,
} from '../../src/ports/commands/files/files.ts';
import { certificatesIn, setAuthorities, setServer } from '../../src/ports/commands/kubeadm/kubeadm.ts';
import { exchangeComponent, replaceEtcdPod } from '../../src/ports/commands/kubeadm/replace-static-pod.ts';
import {
  checkLoadBalancer,
  disableServers,
  endpointName,
  heardRouters,
  listenForRouters,
  loadBalancerState,
  probeEndpoint,
  resolveName,
} from '../../src/ports/commands/load-balancer/load-balancer.ts';
import { otherHolders } from '../../src/ports/commands/load-balancer/other-holders.ts';
import {
  fenceRaise,
  lockMark,
  lockRelease,
  lockState,
  lockTake,
  parseLockMark,
  parseLockState,
  stopUnits,
} from '../../src/ports/commands/lock/lock.ts';
import { readVault, storeVault } from '../../src/ports/commands/lock/vault-copy.ts';
import { criPlugins, machine } from '../../src/ports/commands/machine.ts';
import { leaveFormerSubnet } from '../../src/ports/commands/node/pod-subnet.ts';
import { removePolicyRules } from '../../src/ports/commands/node/policy-rules.ts';
import { damagedPackages } from '../../src/ports/commands/node/rebuild.ts';
import { podReach, serviceReach } from '../../src/ports/commands/node/service-reach.ts';
import { exchangeDatagrams } from '../../src/ports/commands/preflight/datagrams.ts';
import { foundSoftware } from '../../src/ports/commands/preflight/found-software.ts';
import {
  diskSpace,
  fsyncLatency,
  nodeFitness,
  reachPeers,
  reachPorts,
} from '../../src/ports/commands/preflight/preflight.ts';
import { otherContainers, removePod, removeState } from '../../src/ports/commands/reset/reset.ts';
import { endPods, removeKubeletTraces } from '../../src/ports/commands/reset/reset-node.ts';
import { systemctl } from '../../src/ports/commands/services.ts';
import { apt, importImage, packageLock, pinImages } from '../../src/ports/commands/software/software.ts';
import { survey } from '../../src/ports/commands/survey.ts';
import { traits } from '../../src/ports/commands/traits.ts';
import { usersCommand } from '../../src/ports/commands/users-command.ts';
import type { LockHolder } from '../../src/ports/host.ts';
import { aptSource } from '../../src/render/apt.ts';
import { manifestCommand, manifestImage } from '../../src/render/manifest.ts';
import { withPatches } from '../../src/render/patches.ts';
import { configOf } from '../scenarios/sim/world.ts';
import { attributes } from './file-attributes.ts';
import type { ContractSubject } from './handler-subject.ts';
import { nodeCases } from './node-cases.ts';
import { upgradeCases } from './upgrade-cases.ts';

/**
 * A case does something to a machine and returns what keelson would know of it afterwards. A real machine and the simulation must give the same answer. Values
 * that differ by nature (inodes, times, process ids) are left out, or replaced by what is judged from them. `heldBy` names another test that covers the
 * command.
 */
export type ContractCase = { play: (on: ContractSubject) => Promise<unknown> } | { heldBy: string };

const D = '/var/tmp/contract';
const SOCKET = '/run/containerd/containerd.sock';
const on = hostId('etcd-0');

function desiredFor(address: string): Desired {
  const config = configOf({ members: 1, source: 'preinstalled' });
  const [host] = config.spec.hosts;
  if (host === undefined) throw new Error('a configuration without hosts');
  return desire(
    { ...config, spec: { ...config.spec, hosts: [{ ...host, address }] } },
    { is: 'absent' },
    { source: 'preinstalled' },
    null,
  );
}

async function ask<T>(
  subject: ContractSubject,
  probe: Probe<T>,
  desired = desiredFor(subject.address),
  host: HostId = on,
): Promise<T> {
  const results = [];
  for (const command of probe.commands(desired, host)) results.push(await subject.run(command));
  return probe.parse(results, desired, host, { sentAt: 0, receivedAt: 0 });
}

const EC_KEY = `-----BEGIN EC PRIVATE KEY-----
MHcCAQEEIIrYSSNQFaA2Hwf1duRSxKtLYX5CB04fSeQ6tF1aY/PuoAoGCCqGSM49
AwEHoUQDQgAEPR3tU2Fta9ktY+6P9G0cWO+0kETA6SFs38GecTyudlHz6xvCdz8q
EKTcWGekdmdDPsHloRNtsiCa697B2O9IFA==
-----END EC PRIVATE KEY-----
`;

async function tree(s: ContractSubject): Promise<void> {
  await s.remove(D);
  await s.run(makeDirectory(`${D}/inner`, '700'));
  await s.write(`${D}/text`, 'eins\nzwei äöü\n', '640');
  await s.write(`${D}/inner/empty`, '', '600');
  await s.write(`${D}/inner/deep/deeper/file`, 'x', '644');
}

function holder(run: string, fence: number): LockHolder {
  const at = { user: 'ops', operator: 'desk', operatorMachineId: 'm', operatorBootId: 'b', pid: 1, pidStart: '2' };
  return { run: run as RunId, command: 'apply', ...at, since: '2026-01-01T00:00:00Z', fence };
}

async function unitFacts(s: ContractSubject, name: string): Promise<unknown> {
  const unit = (await ask(s, unitsProbe)).get(name);
  if (unit === undefined) return null;
  const { loaded, active, sub, enabled, needsReload, mainPid, execStart, startedAt, execStartFrom, argv } = unit;
  const started = startedAt > 0 && mainPid > 0;
  return {
    loaded,
    active,
    sub,
    enabled,
    needsReload,
    runs: started,
    ours: execStart.includes('--config=/etc/keelson/kubelet.yaml'),
    execStartFrom: execStartFrom.filter((path) => !path.endsWith('/10-kubeadm.conf')),
    flags: argv.slice(1),
  };
}

const KUBELET = 'kubelet.service';
const ANOTHER = `/etc/systemd/system/${KUBELET}.d/override.conf`;
const DROP_IN = `/etc/systemd/system/${KUBELET}.d/99-etcd-service-manager.conf`;

async function kubeletByHand(s: ContractSubject): Promise<void> {
  const config = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    address: '127.0.0.1',
    authentication: { anonymous: { enabled: false }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    cgroupDriver: 'systemd',
    containerRuntimeEndpoint: 'unix:///run/containerd/containerd.sock',
    staticPodPath: '/etc/kubernetes/manifests',
    failCgroupV1: false,
    failSwapOn: false,
  };
  await s.write('/etc/keelson/kubelet.yaml', stringify(config), '600');
  await s.write(
    DROP_IN,
    `[Service]\nExecStart=\nExecStart=${s.programs}/kubelet --config=/etc/keelson/kubelet.yaml\nRestart=always\nRestartSec=2\n`,
  );
}

/** Returns the manifests that kubeadm makes of several configurations. Their arguments are sorted, because kubeadm may choose any order. */
async function manifests(s: ContractSubject): Promise<unknown> {
  const variants: ((spec: Desired['config']['spec']) => Desired['config']['spec'])[] = [
    (spec) => spec,
    (spec) => ({ ...spec, hosts: spec.hosts.map((h) => ({ ...h, address: 'fd00:77::10' })) }),
    (spec) => ({
      ...spec,
      etcd: { ...spec.etcd, ports: { client: 3379, peer: 3380, metrics: 3381 }, dataDir: '/srv/etcd' },
    }),
    (spec) => ({
      ...spec,
      etcd: {
        ...spec.etcd,
        extraArgs: [
          { name: 'snapshot-count', value: '5000' },
          { name: 'auto-compaction-retention', value: '8' },
        ],
        quotaBackendBytes: 4294967296,
        heartbeatIntervalMs: 200,
        electionTimeoutMs: 2000,
      },
    }),
    (spec) => ({ ...spec, etcd: { ...spec.etcd, imageRepository: 'mirror.example/k8s', imageTag: '3.6.9-0' } }),
  ];
  const found: unknown[] = [];
  for (const vary of variants) {
    const config = configOf({ members: 3, source: 'preinstalled' });
    const desired = desire({ ...config, spec: vary(config.spec) }, { is: 'absent' }, { source: 'preinstalled' }, null);
    for (const phase of ['founding', 'running'] as const) {
      const text = desired.hosts.get(on)?.kubeadmConfig[phase] ?? '';
      const made = await s.run(etcdManifest(text));
      const pod = parseYaml(made.stdout) as { spec: { containers: [{ command: string[] }] } };
      pod.spec.containers[0].command.sort();
      const again = await s.run(etcdManifest(text, made.stderr.trim()));
      found.push({ exitCode: made.exitCode, pod, again: [again.exitCode, again.stdout] });
    }
  }
  found.push(await patchedManifest(s));
  return found;
}

/** Makes a manifest with patches. They are sent with the configuration, which names a directory that the machine does not have. */
async function patchedManifest(s: ContractSubject): Promise<unknown> {
  const { hosts } = desire(
    configOf({ members: 3, source: 'preinstalled' }),
    { is: 'absent' },
    { source: 'preinstalled' },
  );
  const directory = '/etc/keelson/patches';
  const config = (hosts.get(on)?.kubeadmConfig.running ?? '').replace(
    'kind: InitConfiguration\n',
    `kind: InitConfiguration\npatches:\n  directory: ${directory}\n`,
  );
  const files = [
    { name: 'etcd0+merge.yaml', content: 'metadata: { labels: { a: "1", tier: null } }\n' },
    {
      name: 'etcd1.yaml',
      content: 'metadata:\n  labels: { a: "2" }\n---\nmetadata: { annotations: { example.com/b: c } }\n',
    },
  ];
  const made = await s.run(etcdManifest(withPatches(config, files)));
  const { metadata } = parseYaml(made.stdout) as { metadata: { labels: object; annotations: object } };
  return { exitCode: made.exitCode, metadata };
}

/** The contract cases by builder. Each one holds for the builder's handler in the simulation. */
export const contractCases = {
  ...nodeCases,
  ...upgradeCases,
  reboot: { heldBy: 'test/journeys/maintenance.release.e2e.test.ts' },
  'users-command': {
    play: async (s) => [(await s.run(usersCommand('true'))).exitCode, (await s.run(usersCommand('false'))).exitCode],
  },
  machine: {
    play: async (s) => {
      const fact = await ask(s, machineProbe);
      return {
        id: /^[0-9a-f]{32}$/.test(fact.machineId),
        booted: fact.bootId !== '',
        hostname: fact.hostname,
        os: fact.os.id,
        systemd: Number(fact.systemd) > 200,
        missing: fact.missingTools,
        absent: (await s.run(machine(['tar', 'no-such-program']))).stdout.match(/^absent=.*/gm),
      };
    },
  },
  'inspect-files': {
    play: async (s) => {
      await tree(s);
      return attributes(
        (await s.run(inspectFiles([D, `${D}/inner`, `${D}/text`, `${D}/inner/empty`, `${D}/absent`]))).stdout,
      );
    },
  },
  'read-files': {
    play: async (s) => {
      await tree(s);
      return [
        ...parseTexts((await s.run(readFiles([`${D}/text`, `${D}/inner/empty`, `${D}/inner`, `${D}/absent`]))).stdout),
      ];
    },
  },
  'whole-files': {
    play: async (s) => {
      await tree(s);
      return (await s.run(wholeFiles([`${D}/text`, `${D}/inner/`, `${D}/inner`, `${D}/absent`]))).stdout;
    },
  },
  'list-backups': {
    play: async (s) => {
      await tree(s);
      const lists = [listBackupFiles(D, 'own'), listBackupFiles(`${D}/absent`, 'own')];
      const answers = await Promise.all(lists.map((one) => s.run(one)));
      return answers.map(({ exitCode, stdout }) => [exitCode, stdout]);
    },
  },
  'read-backup': {
    play: async (s) => {
      await tree(s);
      return [
        (await s.run(readBackupPiece(`${D}/inner/deep/deeper/file`, 0))).stdout,
        (await s.run(readBackupPiece(`${D}/absent`, 0))).stdout,
      ];
    },
  },
  'read-texts': {
    play: async (s) => {
      await tree(s);
      return (await s.run(readTexts([`${D}/text`, `${D}/inner/empty`, `${D}/inner`, `${D}/absent`, `${D}/inner/`])))
        .stdout;
    },
  },
  'inspect-artefacts': {
    play: async (s) => {
      await tree(s);
      const lines = (await s.run(inspectArtefacts(`${D}/no-stamps`, [`${D}/text`, `${D}/absent`]))).stdout
        .trim()
        .split('\n');
      return lines.filter((line) => line.startsWith('now|')).map((line) => line.split('|').slice(1, 3));
    },
  },
  'found-software': {
    play: async (s) => {
      await tree(s);
      const ask = async (state: string): Promise<string> =>
        (await s.run(foundSoftware(`${D}/no-stamps`, state, [`${D}/text`, `${D}/absent`]))).stdout;
      await s.write(`${D}/state/io.containerd.metadata/file`, 'x');
      return [await ask(`${D}/inner`), await ask(`${D}/absent`), await ask(`${D}/state`)];
    },
  },
  'list-directories': {
    play: async (s) => {
      await tree(s);
      return (await s.run(listDirectories([D, '/var/tmp/nowhere']))).stdout.trim().split('\n').sort();
    },
  },
  'public-keys': {
    play: async (s) => {
      await tree(s);
      await s.write(`${D}/ec.key`, EC_KEY, '600');
      return (await s.run(publicKeys([`${D}/ec.key`, `${D}/text`, `${D}/absent`]))).stdout;
    },
  },
  units: {
    play: async (s) => {
      const seen: unknown[] = [];
      const look = async (what: string): Promise<void> => void seen.push([what, await unitFacts(s, KUBELET)]);
      const lookAtWork = async (what: string): Promise<void> => {
        // A kubelet whose containerd still starts ends, and begins again.
        for (let n = 0; n < 60 && (await ask(s, unitsProbe)).get(KUBELET)?.sub !== 'running'; n += 1)
          await s.settle(500);
        await look(what);
      };
      await s.systemctl('stop', KUBELET);
      await s.systemctl('disable', KUBELET);
      await s.remove(DROP_IN);
      await s.systemctl('daemon-reload', '');
      await look('installed');
      await kubeletByHand(s);
      await s.systemctl('enable', KUBELET);
      await look('enabled');
      await s.systemctl('restart', KUBELET);
      await lookAtWork('started');
      await s.write(
        DROP_IN,
        `[Service]\nExecStart=\nExecStart=${s.programs}/kubelet --config=/etc/keelson/kubelet.yaml --v=1\n`,
      );
      await lookAtWork('drop-in changed');
      await s.systemctl('daemon-reload', '');
      await lookAtWork('reloaded');
      await s.write(ANOTHER, '[Service]\nEnvironment=KUBELET_EXTRA_ARGS=--v=2\n');
      await lookAtWork('another drop-in, which names no ExecStart');
      await s.write(ANOTHER, `[Service]\n ExecStart =\nExecStart=${s.programs}/kubelet --v=3\n`);
      await lookAtWork('another drop-in that would win');
      await s.remove(ANOTHER);
      await s.systemctl('daemon-reload', '');
      await s.systemctl('stop', KUBELET);
      await look('stopped');
      await s.systemctl('disable', KUBELET);
      await look('disabled');
      return seen;
    },
  },
  versions: {
    play: async (s) =>
      [...(await ask(s, toolsProbe))]
        .map(([tool, { version }]) => [tool, tool === 'runc' ? true : version] as const)
        .sort(([a], [b]) => (a < b ? -1 : 1)),
  },
  runtime: {
    play: async (s) =>
      ask(s, runtimeProbe).then((r) =>
        r.is === 'absent' ? r : { is: r.is, cgroupDriver: r.cgroupDriver, sandbox: r.sandboxImage !== '' },
      ),
  },
  images: {
    play: async (s) => {
      const before = (await ask(s, imagesProbe))?.filter((image) => /\/etcd:\d/.test(image));
      await s.systemctl('stop', 'containerd.service');
      const stopped = await ask(s, imagesProbe);
      await s.systemctl('start', 'containerd.service');
      return { before, stopped };
    },
  },
  'cri-plugins': { play: async (s) => (await s.run(criPlugins(SOCKET))).stdout },
  'etcd-manifest': { play: manifests },
  'etcd-damage': { play: async (s) => (await s.run(etcdDamage('/var/lib/etcd'))).stdout },
  'refused-paths': {
    play: async (s) => {
      await s.write(`${D}/file`, 'text\n');
      await s.write(`${D}/directory/file`, 'text\n');
      const files = ['file', 'file/below', 'directory', 'directory/new/file'].map((name) => `${D}/${name}`);
      return (await s.run(refusedPaths(files))).stdout;
    },
  },
  'missing-mounts': { play: async (s) => (await s.run(missingMounts('/var/lib/etcd'))).stdout },
  'etcd-process': { play: async (s) => ask(s, etcdProcessProbe) },
  'lock-state': {
    play: async (s) => {
      const state = parseLockState((await s.run(lockState())).stdout);
      return { fence: state.fence, holder: state.holder, last: state.last, units: state.units.length };
    },
  },
  'listening-ports': {
    play: async (s) =>
      (await ask(s, listenersProbe))
        .filter((l) => l.port === 22)
        .map((l) => l.port)
        .slice(0, 1),
  },
  'disk-space': {
    play: async (s) =>
      (await s.run(diskSpace(['/', '/var/lib/etcd/not/there']))).stdout
        .trim()
        .split('\n')
        .map((line) => [line.split('|')[0], line.split('|')[2], line.split('|').length]),
  },
  'fsync-latency': {
    play: async (s) =>
      (await s.run(fsyncLatency('/var/tmp'))).stdout
        .trim()
        .split('\n')
        .every((line) => Number(line) > 0 && Number(line) < 5),
  },
  'reach-peers': {
    play: async (s) =>
      (await s.run(reachPeers({ address: s.address, listen: true }, 2380, []))).stdout
        .replaceAll(s.address, 'OWN')
        .trim(),
  },
  'reach-ports': {
    play: async (s) => {
      const search = { listen: true, self: true, callers: 0, others: [] };
      const found = await s.run(
        reachPorts(
          s.address,
          [3379, 3380].map((port) => ({ port, ...search })),
        ),
      );
      return found.stdout.replaceAll(s.address, 'OWN').trim().split('\n').sort();
    },
  },
  'exchange-datagrams': {
    play: async (s) => (await s.run(exchangeDatagrams(s.address, 8472, []))).stdout.replaceAll(s.address, 'OWN').trim(),
  },
  'node-fitness': {
    play: async (s) => {
      const lines = (await s.run(nodeFitness())).stdout.trim().split('\n');
      const numbers = lines.filter((line) => /^(?:cpus|memoryKiB)=\d+$/.test(line)).length;
      return { numbers, own: lines.some((line) => line.endsWith(`|${s.address}/24`)) };
    },
  },
  'other-containers': {
    play: async (s) => (await s.run(otherContainers(SOCKET, 'etcd', '/var/lib/containerd', `${D}/absent`))).stdout,
  },
  // Nobody answers at these addresses.
  'narrow-links': { play: async (s) => (await s.run(narrowLinks(9, ['127.0.0.9']))).stdout.trim() },
  'service-reach': { play: async (s) => (await s.run(serviceReach('127.0.0.9', '127.0.0.9', 'a.b'))).stdout },
  'pod-reach': {
    play: async (s) => (await s.run(podReach({ name: 'a.b', dns: '127.0.0.9', resolvConf: `${D}/absent` }))).stdout,
  },
  survey: { play: async (s) => (await s.run(survey())).stdout.split('\n').filter((line) => line.startsWith('job=')) },
  traits: {
    play: async (s) => (await s.run(traits('', '', ['/etc', `${D}/absent`]))).stdout.match(/^(?:lacks|kms|hosts)=.*/gm),
  },
  'other-holders': { play: async (s) => (await s.run(otherHolders(s.address))).stdout },
  'load-balancer-state': {
    play: async (s) => {
      const { stdout } = await s.run(loadBalancerState(null));
      const prefix = new RegExp(`^address=[^|]+\\|${s.address}/\\d+$`);
      const lines = stdout.split('\n').filter((line) => line !== '');
      return {
        own: lines.filter((line) => prefix.test(line)).length,
        others: lines.every((line) => /^address=[^|]+\|[0-9a-f.:]+\/\d+$/.test(line)),
      };
    },
  },
  'balancer-use': {
    play: async (s) => {
      const [config, unit] = ['/etc/haproxy/haproxy.cfg', '/etc/systemd/system/haproxy.service'];
      // A machine that cluster.yaml does not list may have been one of the load balancer.
      const use = async (): Promise<unknown> =>
        (await ask(s, balancerUseProbe, undefined, hostId('lb-0'))).get('haproxy');
      await s.write(config, 'defaults\n  mode tcp\n');
      await s.write(`${D}/sites/web.cfg`, 'listen web\n  bind :80\n');
      await s.write(`${D}/sites/notes`, 'listen none\n');
      await s.write(`${D}/silent.cfg`, '\n# nothing\n');
      const seen: unknown[] = [];
      for (const more of ['', ` -f ${D}/silent.cfg`, ` -f ${D}/sites`, ` -f ${D}/absent.cfg`, ' $EXTRAOPTS']) {
        await s.write(unit, `[Service]\nExecStart=/usr/sbin/haproxy -Ws -f ${config}${more}\n`);
        await s.systemctl('daemon-reload', '');
        seen.push([more, await use()]);
      }
      await s.remove(unit);
      await s.systemctl('daemon-reload', '');
      return seen;
    },
  },
  'probe-endpoint': {
    play: async (s) => (await s.run(probeEndpoint(s.address, 6443, '/etc/kubernetes/pki/ca.crt'))).stdout,
  },
  'resolve-name': { play: async (s) => (await s.run(resolveName(s.address))).stdout.startsWith(`${s.address} `) },
  'endpoint-name': { play: async (s) => (await s.run(endpointName(s.address))).stdout === `address=${s.address}\n` },
  'listen-for-routers': { play: async (s) => (await s.run(listenForRouters(s.address, 0.2))).stdout },
  'heard-routers': { play: async (s) => (await s.run(heardRouters(s.address, 0.2))).stdout },
  'disable-servers': {
    play: async (s) => (await s.run(disableServers(`${D}/no.sock`, 'backend', ['cp-0']))).exitCode,
  },
  'check-load-balancer': {
    play: async (s) => (await s.run(checkLoadBalancer('haproxy', 'nonsense\n'))).exitCode !== 0,
  },
  'certificates-in': {
    play: async (s) => {
      const certificate = '-----BEGIN CERTIFICATE-----\nMIIB\n-----END CERTIFICATE-----\n';
      const cut = '-----BEGIN CERTIFICATE-----\nMIIB\n';
      await tree(s);
      await s.write(`${D}/both.pem`, `${EC_KEY}${certificate}${EC_KEY}`, '600');
      await s.write(`${D}/cut.crt`, `${cut}${EC_KEY}`, '600');
      await s.write(`${D}/key.pem`, EC_KEY, '600');
      const user = `users:\n- user:\n    client-certificate-data: ${btoa(certificate)}\n    client-key-data: ${btoa(EC_KEY)}\n`;
      await s.write(`${D}/admin.conf`, user, '600');
      await s.write(`${D}/kubelet.conf`, 'users:\n- user:\n    client-key: /no/where\n', '600');
      const names = ['both.pem', 'cut.crt', 'key.pem', 'admin.conf', 'kubelet.conf', 'absent', 'inner'];
      return [...parseTexts((await s.run(certificatesIn(names.map((name) => `${D}/${name}`)))).stdout)];
    },
  },
  'make-directory': {
    play: async (s) => {
      await s.remove(D);
      const codes = [
        (await s.run(makeDirectory(`${D}/a/b`, '700'))).exitCode,
        (await s.run(makeDirectory(`${D}/a/b`, '755'))).exitCode,
      ];
      return [codes, attributes((await s.run(inspectFiles([`${D}/a`, `${D}/a/b`]))).stdout)];
    },
  },
  'own-by-root': {
    play: async (s) => {
      await tree(s);
      const codes = [(await s.run(ownByRoot([`${D}/text`]))).exitCode];
      return [codes, attributes((await s.run(inspectFiles([`${D}/text`]))).stdout)];
    },
  },
  'set-authorities': {
    play: async (s) => {
      await tree(s);
      const file = `${D}/kubelet.conf`;
      await s.write(file, '- cluster:\n    certificate-authority-data: b2xk\n    server: https://kept:6443\n', '600');
      const set = async (path: string) => (await s.run(setAuthorities('new???', [path]))).exitCode;
      const codes = [await set(file), await set(`${D}/absent`)];
      return [
        codes,
        (await s.run(readFiles([file]))).stdout.trim(),
        attributes((await s.run(inspectFiles([file]))).stdout),
      ];
    },
  },
  'set-server': {
    play: async (s) => {
      await tree(s);
      const file = `${D}/kubelet.conf`;
      await s.write(file, '- cluster:\n    server: https://old:6443\n    tls-server-name: kept\n', '600');
      const set = async (path: string) => (await s.run(setServer('https://[fd00::1]:8443', [path]))).exitCode;
      const codes = [await set(file), await set(`${D}/absent`)];
      return [
        codes,
        (await s.run(readFiles([file]))).stdout.trim(),
        attributes((await s.run(inspectFiles([file]))).stdout),
      ];
    },
  },
  'close-file': {
    play: async (s) => {
      await tree(s);
      const codes = [(await s.run(closeFile(`${D}/text`))).exitCode, (await s.run(closeFile(`${D}/absent`))).exitCode];
      return [codes, attributes((await s.run(inspectFiles([`${D}/text`]))).stdout)];
    },
  },
  'remove-paths': {
    play: async (s) => {
      await tree(s);
      const codes = [(await s.run(removePaths([`${D}/inner`, `${D}/absent`]))).exitCode];
      return [codes, (await s.run(listDirectories([D]))).stdout.trim()];
    },
  },
  'package-lock': { play: async (s) => (await s.run(packageLock())).stdout },
  'set-aside': { heldBy: 'src/ports/commands/conversion/set-aside.test.ts' },
  'reverse-link': { heldBy: 'test/journeys/kubespray.release.e2e.test.ts' },
  'service-to-pod': { heldBy: 'test/journeys/kubespray.release.e2e.test.ts' },
  'pod-to-service': { heldBy: 'test/journeys/kubespray.release.e2e.test.ts' },
  'founding-words': { heldBy: 'src/steps/etcd/join-member.test.ts' },
  'snapshot-applied': { heldBy: 'src/ports/commands/etcd/snapshot-applied.test.ts' },
  'backup-copy': { heldBy: 'test/journeys/keys.release.e2e.test.ts' },
  'audit-events': { heldBy: 'test/scenarios/settings/audit.test.ts' },
  'service-log': { heldBy: 'test/journeys/balancers.release.e2e.test.ts' },
  'node-words': { heldBy: 'src/ports/commands/node/node-logs.test.ts' },
  'found-member': { heldBy: 'test/contract/etcd-starts.release.e2e.test.ts' },
  'exchange-component': {
    play: async (s) => {
      await tree(s);
      const exchange = exchangeComponent('kube-scheduler', `${D}/new.yaml`, `${D}/kube-scheduler.yaml`);
      const without = (await s.run(exchange)).exitCode;
      await s.write(`${D}/new.yaml`, 'new\n');
      await s.write(`${D}/kube-scheduler.yaml`, 'old\n');
      const code = (await s.run(exchange)).exitCode;
      const paths = [`${D}/new.yaml`, `${D}/kube-scheduler.yaml`];
      return [without, code, attributes((await s.run(inspectFiles(paths))).stdout)];
    },
  },
  'swap-manifest': {
    play: async (s) => {
      await tree(s);
      const swap = replaceEtcdPod(`${D}/new.yaml`, `${D}/etcd.yaml`, SOCKET);
      const without = (await s.run(swap)).exitCode;
      await s.write(`${D}/new.yaml`, 'new\n');
      await s.write(`${D}/etcd.yaml`, 'old\n');
      const code = (await s.run(swap)).exitCode;
      return [without, code, attributes((await s.run(inspectFiles([`${D}/new.yaml`, `${D}/etcd.yaml`]))).stdout)];
    },
  },
  systemctl: {
    play: async (s) => {
      const codes: number[] = [];
      for (const verb of ['enable', 'restart', 'stop'] as const)
        codes.push((await s.run(systemctl(verb, ['no-such.service']))).exitCode);
      codes.push((await s.run(systemctl('daemon-reload'))).exitCode);
      return codes.map((code) => code === 0);
    },
  },
  'import-image': {
    play: async (s) => (await s.run(importImage(SOCKET, 'example.com/none:1', `${D}/no-such.tar`))).exitCode === 0,
  },
  'pin-images': { play: async (s) => (await s.run(pinImages(SOCKET, 'only', []))).exitCode === 0 },
  apt: {
    play: async (s) => {
      const source = '/etc/apt/sources.list.d/contract.sources';
      await s.write(source, 'Types: deb\nURIs: http://127.0.0.1:1/deb/\nSuites: /\nTrusted: yes\n');
      const refreshed = await s.run(apt('update'));
      const installed = await s.run(apt('install', ['kubelet=1.36.3-*']));
      const removed = await s.run(apt('unhold', ['kubelet']));
      await s.remove(source);
      const broken = brokenRepositories(saidBy(refreshed));
      const codes = [refreshed, installed, removed].map(({ exitCode }) => exitCode);
      return [codes, broken, absentPackages(saidBy(installed))];
    },
  },
  'package-trial': {
    play: async (s) => {
      const [source, key] = ['/etc/apt/sources.list.d/keelson.sources', '/etc/apt/keyrings/keelson.asc'];
      const own = {
        source: { path: source, text: aptSource('http://127.0.0.1:1/deb/', key) },
        key: { path: key, text: 'nobody gets as far as this\n' },
      };
      const fact = await ask(s, trialProbe({ manager: 'apt', names: ['kubelet=1.36.3-*'], proxy: '', own }));
      const left = (await s.run(inspectFiles([source, key]))).stdout;
      return [fact.exitCode, brokenRepositories(fact.refresh), absentPackages(fact.install), left];
    },
  },
  'image-trial': { heldBy: 'src/ports/commands/software/image-trial.test.ts' },
  dnf: { heldBy: 'test/distributions/red-hat.release.e2e.test.ts' },
  'end-static-pod': { heldBy: 'test/e2e/restart-founding.release.e2e.test.ts' },
  'clear-data': { heldBy: 'test/contract/reset-commands.test.ts' },
  'encrypt-aside': { heldBy: 'test/contract/reset-commands.test.ts' },
  'put-aside': { heldBy: 'test/contract/reset-commands.test.ts' },
  'put-back': { play: async (s) => (await s.run(putBack('/var/lib/no-such-folder', 'c1'))).exitCode },
  'end-component': { heldBy: 'test/journeys/maintenance.release.e2e.test.ts' },
  'wake-survivor': { heldBy: 'test/journeys/etcd-losses.release.e2e.test.ts' },
  'end-survivor': { heldBy: 'test/journeys/etcd-losses.release.e2e.test.ts' },
  'probe-old-address': { heldBy: 'test/e2e/relocation-cases.ts' },
  'stop-moved-pods': { heldBy: 'test/e2e/relocation-cases.ts' },
  'forward-endpoint': { heldBy: 'test/e2e/relocation-cases.ts' },
  'forward-peers': { heldBy: 'test/e2e/relocation-cases.ts' },
  'restart-network-pods': { heldBy: 'test/e2e/relocation-cases.ts' },
  'restore-member': { heldBy: 'test/journeys/etcd-losses.release.e2e.test.ts' },
  'remove-pod': { play: async (s) => (await s.run(removePod(SOCKET, 'etcd'))).exitCode },
  'end-pods': { play: async (s) => (await s.run(endPods(SOCKET))).exitCode },
  'leave-former-subnet': { play: async (s) => (await s.run(leaveFormerSubnet('10.244.0.1/24'))).stdout },
  'remove-policy-rules': { play: async (s) => (await s.run(removePolicyRules())).exitCode },
  'leave-pod-network': { heldBy: 'test/journeys/pod-network.release.e2e.test.ts' },
  'remove-pod-network': { heldBy: 'test/contract/reset-node-commands.test.ts' },
  'remove-kubelet-traces': { play: async (s) => (await s.run(removeKubeletTraces())).exitCode },
  'remove-state': { play: async (s) => (await s.run(removeState(['/var/lib/no-such-folder']))).exitCode },
  'stop-node': { heldBy: 'test/journeys/sick-nodes.release.e2e.test.ts' },
  'clear-node-state': { heldBy: 'test/journeys/sick-nodes.release.e2e.test.ts' },
  'damaged-packages': { play: async (s) => (await s.run(damagedPackages())).stdout },
  'remove-artefacts': { heldBy: 'test/contract/reset-commands.test.ts' },
  'sweep-folders': { heldBy: 'test/contract/reset-commands.test.ts' },
  'forget-machine': { heldBy: 'test/contract/reset-commands.test.ts' },
  'lock-mark': {
    play: async (s) => {
      const base = await freeLock(s);
      const mark = async (): Promise<unknown> => {
        const read = parseLockMark((await s.run(lockMark())).stdout);
        return read === null ? null : [read.fence - base, read.run];
      };
      await s.run(lockTake(holder('run-m', base + 1), null));
      const held = await mark();
      await s.run(lockRelease('run-m' as RunId));
      return [held, await mark()];
    },
  },
  'lock-take': {
    play: async (s) => {
      const base = await freeLock(s);
      const seen: unknown[] = [];
      const take = async (what: string, run: string, fence: number, instead: string | null = null): Promise<void> => {
        const { exitCode, stdout } = await s.run(lockTake(holder(run, base + fence), instead as RunId | null));
        const state = parseLockState(stdout);
        seen.push([what, exitCode, state.fence - base, state.holder?.run ?? null]);
      };
      await take('free', 'run-a', 1);
      await take('again', 'run-a', 1);
      await take('held by another', 'run-b', 2);
      await take('instead of somebody else', 'run-b', 2, 'run-c');
      await take('instead of the holder', 'run-b', 2, 'run-a');
      await s.run(lockRelease('run-a' as RunId));
      await take('after a release by another', 'run-c', 3);
      await s.run(lockRelease('run-b' as RunId));
      await take('number too low', 'run-c', 2);
      await take('higher', 'run-c', 3);
      await s.run(lockRelease('run-c' as RunId));
      return seen;
    },
  },
  'vault-read': {
    play: async (s) => {
      const read = async (known: string, record: string) => (await s.run(readVault(known, record))).stdout;
      const before = await read('none', '/nowhere');
      await s.run(storeVault(versionText(1), { serial: 1, begins: true, aside: '' }));
      const seen = [before, await read('none', paths.vaultCopy), await read(versionId(1), '/nowhere')];
      await s.run(removePaths([paths.vaultCopy, paths.vaultSerial]));
      return seen;
    },
  },
  'vault-store': {
    play: async (s) => {
      const files = [paths.vaultCopy, paths.vaultSerial, `${paths.vaultCopy}-${versionId(3)}`];
      const seen: unknown[] = [];
      const store = async (what: string, serial: number, how = {}, text = versionText(serial)): Promise<void> => {
        const { exitCode } = await s.run(storeVault(text, { serial, begins: false, aside: '', ...how }));
        seen.push([what, exitCode, [...parseTexts((await s.run(readFiles(files))).stdout)]]);
      };
      await store('on a machine that has left', 1);
      await store('the first', 1, { begins: true });
      await store('the next', 3);
      await store('one that comes late', 2);
      await store('one that is cut short', 4, {}, versionText(4).slice(0, -20));
      await store('one of another line', 2, { aside: versionId(3) });
      await s.run(removePaths(files));
      return seen;
    },
  },
  'lock-release': {
    play: async (s) => {
      const code = (await s.run(lockRelease('run-nobody' as RunId))).exitCode;
      return [code, parseLockState((await s.run(lockState())).stdout).holder];
    },
  },
  'fence-raise': {
    play: async (s) => {
      const base = parseLockState((await s.run(lockState())).stdout).fence;
      await s.run(lockTake(holder('run-x', base + 1), null));
      const seen: unknown[] = [];
      const raise = async (what: string, fence: number, run: string, number: number): Promise<void> => {
        const { exitCode } = await s.run(fenceRaise(base + fence, { run: run as RunId, seen: base + number }));
        const state = parseLockState((await s.run(lockState())).stdout);
        seen.push([what, exitCode, state.fence - base, state.holder?.run ?? null]);
      };
      await raise('held by another', 5, 'run-y', 1);
      await raise('by the holder', 5, 'run-x', 1);
      await raise('sent twice', 5, 'run-x', 1);
      await raise('the number has moved since', 6, 'run-x', 1);
      await raise('never lower', 2, 'run-x', 5);
      return seen;
    },
  },
  'units-stop': { play: async (s) => (await s.run(stopUnits(['keelson-no-such.service']))).exitCode },
} satisfies Record<BuilderName, ContractCase>;

/** Frees the lock if somebody holds it, and returns the machine's fence number. */
async function freeLock(s: ContractSubject): Promise<number> {
  const { fence, holder: held } = parseLockState((await s.run(lockState())).stdout);
  if (held !== null) await s.run(lockRelease(held.run));
  return fence;
}

/** Returns whether etcd's container lives on when the kubelet is started again, and in which cgroup its pod is. */
async function playKubeletRestarts(s: ContractSubject): Promise<unknown> {
  const config = '/etc/containerd/config.toml';
  const seen: unknown[] = [];
  const restart = async (what: string): Promise<void> => {
    const before = await ask(s, etcdProcessProbe);
    await s.systemctl('restart', KUBELET);
    await s.settle(20_000);
    const now = await ask(s, etcdProcessProbe);
    const same = before.is === 'running' && now.is === 'running' && now.pid === before.pid;
    seen.push([what, same ? 'the same process' : 'another process', now.is === 'running' ? now.podsIn : null]);
  };
  await restart('as it was');
  const text = parseTexts((await s.run(readFiles([config]))).stdout).get(config) ?? '';
  await s.write(config, text.replace('SystemdCgroup = true', 'SystemdCgroup = false'));
  await s.systemctl('restart', 'containerd.service');
  await restart('with another cgroup driver');
  return seen;
}

/** Plays etcd's own part: what it makes of its initial flags, and what data it leaves. The certificates are already in place. */
export async function playEtcdStarts(s: ContractSubject): Promise<unknown> {
  const desired = desiredFor(s.address);
  const seen: unknown[] = [];
  await tree(s);
  const manifest = '/etc/kubernetes/manifests/etcd.yaml';
  let pods = 0;
  // Each manifest is a pod of its own, because the kubelet lets a pod wait that has failed before.
  const pod = async (text: string): Promise<string> => {
    pods += 1;
    return (await s.run(etcdManifest(text))).stdout.replace('labels:', `labels:\n    number: "${pods}"`);
  };
  const place = async (text: string): Promise<void> => {
    await s.remove(manifest);
    // In this time the kubelet lets go of the old pod, so that the new one does not wait for the old one's back-off; that is 15 s at most.
    await s.settle(8_000);
    await s.write(manifest, await pod(text), '600');
    await s.settle(25_000);
  };
  const look = async (what: string): Promise<void> => {
    const process = await ask(s, etcdProcessProbe, desired);
    const data = await ask(s, etcdDataProbe, desired);
    seen.push([what, process.is, data.is]);
  };
  const config = desired.hosts.get(on)?.kubeadmConfig;
  if (config === undefined) throw new Error('no such host');
  await kubeletByHand(s);
  await s.systemctl('daemon-reload', '');
  await s.systemctl('restart', KUBELET);
  await place(config.running);
  await look('existing, only itself, no data');
  await s.remove('/var/lib/etcd');
  await s.remove(manifest);
  await s.settle(8_000);
  const founding = (await s.run(etcdManifest(config.founding))).stdout;
  const where = {
    socket: SOCKET,
    image: manifestImage(founding) ?? '',
    dataDir: '/var/lib/etcd',
    pkiDir: '/etc/kubernetes/pki/etcd',
  };
  const found = async (): Promise<void> => {
    await s.run(makeDirectory('/var/lib/etcd', '700'));
    seen.push((await s.run(foundMember(where, manifestCommand(founding)))).exitCode);
    await s.settle(5_000);
  };
  await found();
  await look('new, with all');
  await found();
  await look('started again');
  await s.write(`${D}/etcd.yaml`, await pod(config.running), '600');
  seen.push((await s.run(replaceEtcdPod(`${D}/etcd.yaml`, manifest, SOCKET))).exitCode);
  await s.settle(25_000);
  await look('existing, only itself, with data');
  seen.push(await playKubeletRestarts(s));
  await s.remove(manifest);
  await s.settle(8_000);
  await look('without its manifest');
  await s.remove('/var/lib/etcd');
  await place(config.running);
  await look('wiped, existing, only itself');
  await s.remove(manifest);
  await s.systemctl('stop', KUBELET);
  return seen;
}

/** The cases that no other test holds, with their names. */
export const playedCases = Object.entries(contractCases).filter(
  (entry): entry is [string, Extract<ContractCase, { play: unknown }>] => 'play' in entry[1],
);

function versionId(serial: number): string {
  return String(serial).padStart(16, 'a');
}

function versionText(serial: number): string {
  const texts = { by: 'ops@desk', at: '', command: 'apply', cluster: 'lab', clusterUid: '', proof: '' };
  const mark = JSON.stringify({ serial, ...texts, keepers: [], id: versionId(serial) });
  return `${mark}\nsealed\n-----END AGE ENCRYPTED FILE-----\n`;
}
