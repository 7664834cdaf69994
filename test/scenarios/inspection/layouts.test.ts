import { describe, expect, it } from 'vitest';
import type { TopicId } from '../../../src/checks/inspect/types.ts';
import { paths } from '../../../src/desired/paths.ts';
import { backupCronJob } from '../../../src/facts/inspection.ts';
import { flagsOn } from '../../../src/facts/survey/cluster.ts';
import { installerMarks } from '../../../src/facts/survey/machine.ts';
import { hostId } from '../../../src/model/ids.ts';
import { file } from '../../../src/testing/views/facts.ts';
import {
  type Cluster,
  caFor,
  datedLikeCa,
  edit,
  leafFor,
  NOW,
  on,
  PKI,
  plainCluster,
  replaceInManifests,
  reportOf,
  setFlags,
  setKubelet,
} from './surveys.ts';

type Change = (cluster: Cluster) => unknown;

/** Returns a topic's verdict and summary, then its findings with their details, then what was not checked. */
function linesOf(cluster: Cluster, id: TopicId): string[] {
  const { is, summary, findings = [], unchecked = [] } = reportOf(cluster).topics.find((one) => one.id === id) ?? {};
  return [
    `${is}: ${summary}`,
    ...findings.flatMap(({ severity, message, details = [] }) => [`${severity} ${message}`, ...details]),
    ...unchecked.map((what) => `unchecked ${what}`),
  ];
}

/** Tests that each change adds these texts to a topic of the plain cluster. */
function cases(id: TopicId, all: readonly (readonly [string, Change, ...string[]])[]): void {
  let before: string | undefined;
  it.each(all.map(([name, change, ...texts]) => ({ name, change, texts })))(
    'reports $name',
    async ({ change, texts }) => {
      const cluster = plainCluster();
      before ??= linesOf(cluster, id).join('\n');
      await change(cluster);
      const after = linesOf(cluster, id).join('\n');
      for (const text of texts) expect(after).toContain(text);
      expect(texts.filter((text) => !before?.includes(text))).not.toEqual([]);
    },
  );
}

const put =
  (prefix: string, path: string, pem: () => Promise<string>): Change =>
  async (cluster) => {
    const text = await pem();
    for (const { seen } of on(cluster, prefix)) seen.certificates.set(path, text);
  };
const each =
  (prefix: string, change: (machine: Cluster['machines'][number]) => unknown): Change =>
  (cluster) =>
    on(cluster, prefix).map(change);
const both =
  (...changes: readonly Change[]): Change =>
  async (cluster) => {
    for (const change of changes) await change(cluster);
  };
const version =
  (tag: string): Change =>
  (cluster) =>
    replaceInManifests(cluster, ':v1.36.3', `:${tag}`);

it('finds no fault in a cluster as kubeadm makes it, and claims nothing about backups', () => {
  const { healthy, topics, dropped } = reportOf(plainCluster());
  expect([healthy, dropped]).toEqual([true, []]);
  expect(topics.slice(0, 5).map(({ is, summary }) => `${is}: ${summary}`)).toEqual([
    'good: the first expires in 200 days, on 2027-06-09; no renewal job found',
    'unknown: 3 of 3 etcd members work, 1 may fail; 3 of 3 API servers ready',
    'good: no open access found',
    'warning: none found',
    'good: no setting found that it would drop',
  ]);
});

it('calls no topic good while a worker was not seen, but stays healthy', () => {
  const cluster = plainCluster();
  each('worker-1', (one) => Object.assign(one, { unseen: 'no answer' }))(cluster);
  const { healthy, topics } = reportOf(cluster);
  expect([healthy, topics.filter(({ is }) => is === 'good')]).toEqual([true, []]);
  expect(linesOf(cluster, 'adoption')).toContain(
    'warning keelson adopt would leave out worker-1, which keelson could not inspect',
  );
});

describe('The topic certificates', () => {
  const KUBELET = '/var/lib/kubelet/pki';
  const MANAGER = '/etc/kubernetes/controller-manager.conf';
  const startedAgo = (days: number) =>
    each('cp-0', ({ seen }) => Object.assign(seen.node, { serverStartedAt: Date.parse(NOW) / 1000 - days * 86_400 }));
  cases('certificates', [
    [
      'a kubeconfig',
      put('cp-1', '/etc/kubernetes/scheduler.conf', () => leafFor(60)),
      'warning scheduler.conf on cp-1 expires in 60 days',
    ],
    [
      'an expired one',
      put('cp', `${PKI}/etcd/peer.crt`, () => leafFor(-3)),
      'error etcd/peer.crt on cp-0, cp-1 and cp-2 expired 3 days ago',
    ],
    [
      'a CA a year ahead',
      put('', `${PKI}/ca.crt`, async () => (await caFor(300)).certificate),
      'warning ca.crt on cp-0',
    ],
    [
      'an embedded one',
      put('cp-0', '/etc/kubernetes/kubelet.conf', () => leafFor(300)),
      'warning kubelet.conf on cp-0 embeds a certificate that does not rotate',
    ],
    [
      'a kubelet that is late',
      put('worker-0', `${KUBELET}/kubelet-client-current.pem`, () => leafFor(10)),
      'error: the first expires in 10 days',
    ],
    [
      'a self-signed one calmly',
      put('worker', `${KUBELET}/kubelet.crt`, () => leafFor(-400)),
      'good: the first expires in 200 days',
      'info kubelet.crt on worker-0 and worker-1 expired',
    ],
    [
      'a self-signed one that API servers verify',
      both(
        put('worker', `${KUBELET}/kubelet.crt`, () => leafFor(-4)),
        (c) => setFlags(on(c, 'cp'), 'kube-apiserver', `--kubelet-certificate-authority=${PKI}/ca.crt`),
      ),
      'error kubelet.crt',
    ],
    [
      'an old one that is still served',
      async (c) => Object.assign(c, { facts: { served: [{ host: 'cp-2', server: 'etcd', pem: await leafFor(5) }] } }),
      'error: the first expires in 5 days',
      'etcd on cp-2 presents a certificate that none of its files has',
    ],
    [
      'a renewal without a restart',
      startedAgo(300),
      'warning the certificates on cp-0 were renewed after the API server had started',
    ],
    [
      'a renewal without a restart, which kubeadm has dated like the CA',
      both(
        startedAgo(20),
        put('cp-0', MANAGER, () => datedLikeCa(10)),
      ),
      'warning the certificates on cp-0 were renewed after the API server had started',
    ],
    [
      'a new short-lived kubeconfig calmly',
      both(
        (c) => Object.assign(c.config, { certificateValidityPeriod: '480h0m0s' }),
        put('cp-0', MANAGER, () => datedLikeCa(1, 20)),
      ),
      'good: the first expires in 19 days',
    ],
    [
      'KubeKey’s timer',
      each('cp', ({ seen }) => Object.assign(seen, { jobs: [{ does: 'renewal', name: 'k8s-certs-renew.timer' }] })),
      'a renewal job was found',
      'info the cron job or timer k8s-certs-renew.timer on cp-0, cp-1 and cp-2',
    ],
  ]);

  it('sees no renewal in a kubeconfig that lasts longer than kubeadm’s ConfigMap says', async () => {
    const cluster = plainCluster();
    await both(
      startedAgo(20),
      put('cp-0', MANAGER, () => datedLikeCa(30, 1000)),
    )(cluster);
    expect(linesOf(cluster, 'certificates').join()).not.toContain('were renewed');
  });

  it('does not advise kubeadm for the certificates of an external CA', async () => {
    const cluster = plainCluster();
    await put('cp', `${PKI}/apiserver.crt`, () => leafFor(20))(cluster);
    const advice = () => reportOf(cluster).topics[0]?.findings[0]?.action;
    expect(advice()).toContain('kubeadm certs renew all');
    version('v1.19.16')(cluster);
    expect(advice()).toContain('kubeadm alpha certs renew all');
    each('cp', ({ seen }) => seen.files.delete(`${PKI}/ca.key`))(cluster);
    expect(advice()).toContain('kubeadm cannot renew these');
  });

  it('ignores an old copy of admin.conf on a worker', async () => {
    const cluster = plainCluster();
    await put('worker', '/etc/kubernetes/admin.conf', () => leafFor(-100))(cluster);
    expect(reportOf(cluster).healthy).toBe(true);
  });
});

describe('The topic availability', () => {
  const member = (prefix: string, fields: object) => each(prefix, (one) => Object.assign(one.member ?? {}, fields));
  const down = (prefix: string) => each(prefix, (one) => Object.assign(one, { member: null }));
  const listed =
    (fields: object): Change =>
    (cluster) => {
      cluster.survey = ({ members }) => Object.assign(members[0]?.members[2] ?? {}, fields);
    };
  cases('availability', [
    [
      'a member that is down',
      down('cp-2'),
      'error: 2 of 3 etcd members work, none may fail',
      'the loss of any of cp-0 and cp-1 stops etcd',
    ],
    [
      'a lost quorum',
      both(down('cp-1'), down('cp-2'), member('cp-0', { leaderId: null }), (c) =>
        Object.assign(c, { apiDown: 'timeout' }),
      ),
      'error: etcd has no quorum',
    ],
    [
      'members that refuse the certificate as not checked',
      (c) => {
        c.survey = ({ members }) =>
          members.map((one) =>
            Object.assign(one, { members: [], status: { is: 'failed', reason: 'tls', message: 'bad certificate' } }),
          );
      },
      'unknown: etcd was not checked',
    ],
    [
      'a split',
      member('cp-2', { clusterId: 'c2' }),
      'error etcd has split into separate clusters: c1 on cp-0 and cp-1; c2 on cp-2',
    ],
    ['an alarm', member('cp-1', { errors: ['memberID:161 alarm:NOSPACE '] }), 'error alarm NOSPACE raised by cp-1'],
    [
      'a database near the default quota',
      member('cp-0', { dbSizeBytes: 1.8 * 2 ** 30 }),
      'warning the database of cp-0 is 1.8 GiB of 2 GiB',
    ],
    [
      'a database near its own quota',
      (c) => setFlags(on(c, 'cp'), 'etcd', `--quota-backend-bytes=${2 ** 25}`),
      'error the database of cp-0',
    ],
    [
      'members without a state',
      (c) => setFlags(on(c, 'cp'), 'etcd', '--initial-cluster-state'),
      'etcd on cp-0, cp-1 and cp-2 has the initial cluster state new',
    ],
    ['a learner', listed({ isLearner: true }), '2 of 2 etcd members work, none may fail', 'cp-2 is a learner'],
    ['a peer URL of loopback', listed({ peerUrls: ['https://127.0.0.1:2380'] }), 'so no other member can join'],
    ['a missing endpoint', (c) => delete c.config.controlPlaneEndpoint, 'the cluster has no controlPlaneEndpoint'],
    [
      'workers that name one machine',
      each('worker', ({ seen }) => seen.servers.set('kubelet', 'https://10.0.0.11:6443')),
      'the loss of cp-0 cuts worker-0 and worker-1 off',
    ],
    [
      'a copy of a manifest',
      each('cp-1', ({ seen }) =>
        seen.manifests.set(`${paths.manifest}.backup`, seen.manifests.get(paths.manifest) ?? ''),
      ),
      'cp-1 has 2 manifests of etcd, and the kubelet may run any of them: etcd.yaml, etcd.yaml.backup',
    ],
    [
      'a broken manifest',
      each('cp-1', ({ seen }) => seen.manifests.set(paths.apiServerManifest, 'a: [')),
      'error /etc/kubernetes/manifests on cp-1 has no valid kube-apiserver.yaml',
    ],
    [
      'a manifest that is not in effect',
      each('cp-1', ({ seen }) =>
        Object.assign(seen.node, { componentArguments: new Map([['kube-scheduler', ['other']]]) }),
      ),
      'kube-scheduler on cp-1 runs with other arguments',
    ],
    [
      'a control plane that was not seen',
      each('cp-2', (one) => Object.assign(one, { unseen: 'no answer' })),
      'error cp-2 was not seen',
      '2 of 3 API servers ready',
    ],
    [
      'a Node that is not Ready',
      each('worker-0', ({ node }) => Object.assign(node.status, { conditions: [] })),
      'warning node worker-0 is not Ready: the kubelet has not reported yet',
    ],
    [
      'a Node under pressure',
      each('worker-0', ({ node }) => node.status.conditions.push({ type: 'DiskPressure', status: 'True' })),
      'warning node worker-0 is evicting pods, and accepts no new ones: DiskPressure',
    ],
  ]);

  it('names the only control plane of an external etcd', () => {
    const cluster = plainCluster();
    for (const one of on(cluster, 'cp').slice(1)) one.role = 'etcd';
    expect(linesOf(cluster, 'availability')).toContain(
      'warning cp-0 is the only control plane: if it fails, the API is down',
    );
  });

  it('says that a single control plane is all there is', () => {
    expect(linesOf(plainCluster(1), 'availability')).toContain('warning the loss of cp-0 stops etcd and the API');
  });
});

describe('The topic backups', () => {
  const cronJob =
    (name: string, command: string, more: object = {}): Change =>
    (cluster) => {
      const spec = { jobTemplate: { command }, ...more };
      const object = { apiVersion: 'batch/v1', kind: 'CronJob', metadata: { namespace: 'ops', name }, spec };
      cluster.facts = { cronJobs: { is: 'known', value: backupCronJob(object), at: NOW } };
    };
  cases('backups', [
    [
      'a timer, without calling it good',
      each('cp', ({ seen }) => Object.assign(seen, { jobs: [{ does: 'backup', name: 'backup-etcd.timer' }] })),
      'unknown: found backup-etcd.timer',
    ],
    ['a CronJob', cronJob('nightly', 'etcdctl snapshot save /b'), 'unknown: found ops/nightly', 'reports no success'],
    ['a suspended CronJob', cronJob('etcd-backup', 'run', { suspend: true }), 'warning: none found', 'is suspended'],
  ]);

  it('does not count the backup of a database', () => {
    const cluster = plainCluster();
    cronJob('postgres-backup', 'pg_dump')(cluster);
    expect(linesOf(cluster, 'backups')[0]).toBe('warning: none found');
  });
});

describe('The topic dropped', () => {
  const server =
    (change: Parameters<typeof edit>[2]): Change =>
    (cluster) =>
      edit(on(cluster, 'cp'), 'kube-apiserver', change);
  cases('dropped', [
    [
      'an encryption flag as an error',
      (c) => setFlags(on(c, 'cp-1'), 'kube-apiserver', '--encryption-provider-config=/e.yaml'),
      'error kube-apiserver on cp-1 would lose this setting, and then could not read its encrypted Secrets\n--encryption-provider-config=/e.yaml',
    ],
    [
      'another value of kubeadm’s flag',
      (c) => setFlags(on(c, 'cp'), 'etcd', '--listen-metrics-urls=http://0.0.0.0:2381'),
      'etcd on cp-0, cp-1 and cp-2',
      '--listen-metrics-urls=http://0.0.0.0:2381 would become http://127.0.0.1:2381',
    ],
    [
      'a flag that only kubeadm-config has',
      (c) => Object.assign(c.config.apiServer, { extraArgs: [{ name: 'profiling', value: 'false' }] }),
      '--profiling=false would be added',
    ],
    [
      'a pod subnet that kubeadm-config lacks',
      (c) => delete c.config.networking.podSubnet,
      '--cluster-cidr=10.244.0.0/16',
    ],
    [
      'a variable',
      server((own) =>
        Object.assign(own, {
          env: [
            { name: 'GOGC', value: '50' },
            { name: 'https_proxy', value: 'x' },
          ],
        }),
      ),
      'env GOGC\nenv https_proxy, unless kubeadm itself runs with it',
    ],
    [
      'resources',
      server((own) => Object.assign(own.resources, { requests: { cpu: 1 }, limits: { memory: '4Gi' } })),
      'resources requests.cpu: 1 would become 250m\nresources limits.memory: 4Gi',
    ],
    [
      'probes',
      server((own) =>
        Object.assign(own, {
          livenessProbe: { tcpSocket: {} },
          readinessProbe: { ...own.readinessProbe, timeoutSeconds: 60 },
        }),
      ),
      'the changes to livenessProbe\nthe changes to readinessProbe',
    ],
    [
      'a sidecar before the container',
      server((_own, pod) => pod.spec.containers.unshift({ name: 'kms', command: ['kms'] })),
      'this setting\ncontainer kms',
    ],
    [
      'a field of the pod',
      server((_own, pod) => Object.assign(pod.spec, { hostAliases: [] })),
      'this setting\nhostAliases',
    ],
    [
      'another registry',
      (c) => replaceInManifests(c, 'registry.k8s.io/kube-scheduler', 'mirror.example.com/kube-scheduler'),
      'image repository: mirror.example.com would become registry.k8s.io',
    ],
    [
      'one node’s kubelet settings',
      (c) => setKubelet(on(c, 'worker-1'), { failSwapOn: false, cgroupDriver: 'cgroupfs' }),
      'kubelet on worker-1',
      'cgroupDriver: cgroupfs would become systemd\nfailSwapOn: false',
    ],
    [
      'a SAN',
      put('cp', `${PKI}/apiserver.crt`, () => leafFor(200, ['api.example.com', 'old.example.com'])),
      'good: no setting',
      'have the SANs old.example.com. Renewals and upgrades keep them',
    ],
    ['a missing kubeadm-config', (c) => Object.assign(c, { config: null }), 'unknown: not checked'],
  ]);

  it.each(['v1beta1', 'v1beta2', 'v1beta3', 'v1beta4'])('accepts what a kubeadm-config of %s has', (name) => {
    const cluster = plainCluster();
    const [flag, value] = ['audit-log-maxage', '30'];
    const extraArgs = name === 'v1beta4' ? [{ name: flag, value }] : { [flag]: value };
    const extraVolumes = [{ name: 'all', hostPath: '/etc/kubernetes/', mountPath: '/etc/kubernetes' }];
    Object.assign(cluster.config, { apiVersion: `kubeadm.k8s.io/${name}`, apiServer: { extraArgs, extraVolumes } });
    setFlags(on(cluster, 'cp'), 'kube-apiserver', `--${flag}=${value}`);
    server((own, pod) => {
      own.volumeMounts.push({ name: 'all', mountPath: '/etc/kubernetes' });
      pod.spec.volumes.push({ name: 'all', hostPath: { path: '/etc/kubernetes/' } });
    })(cluster);
    expect(reportOf(cluster).dropped).toEqual([]);
  });

  it('accepts what an old kubeadm, or kubeadm on one node, has written', () => {
    const cluster = plainCluster();
    setFlags(on(cluster, 'cp'), 'kube-apiserver', '--insecure-port=0');
    setFlags(on(cluster, 'cp'), 'kube-scheduler', '--port=0');
    setFlags(on(cluster, 'cp'), 'etcd', '--experimental-initial-corrupt-check=true', '--feature-gates');
    replaceInManifests(cluster, 'registry.k8s.io', 'k8s.gcr.io');
    const own = { resolvConf: '/run/systemd/resolve/resolv.conf', containerRuntimeEndpoint: 'unix:///run/crio.sock' };
    setKubelet(on(cluster, 'worker'), { ...own, syncFrequency: '0s', logging: {} });
    expect(reportOf(cluster).dropped).toEqual([]);
  });
});

describe('The topic upgrade', () => {
  cases('upgrade', [
    [
      'a kubeadm-config of v1beta3',
      (c) => Object.assign(c.config, { apiVersion: 'kubeadm.k8s.io/v1beta3' }),
      'error: 1 blocker for 1.37',
      'older than v1beta4',
    ],
    [
      'KubeOne’s flags of etcd',
      (c) =>
        Object.assign(c.config.etcd.local, {
          extraArgs: [{ name: 'experimental-compact-hash-check-enabled', value: 'true' }],
        }),
      'which etcd 3.7 no longer knows',
    ],
    [
      'a removed flag',
      both(version('v1.33.4'), (c) =>
        setFlags(
          on(c, 'cp'),
          'kube-apiserver',
          '--feature-gates=AppArmor=true,PDBUnhealthyPodEvictionPolicy=true,DevicePluginCDIDevices=true',
        ),
      ),
      'error kube-apiserver.yaml on cp-0, cp-1 and cp-2 has the feature gate',
    ],
    [
      'cgroup v1',
      each('worker-0', ({ seen }) => Object.assign(seen.machine, { cgroup: 1 })),
      'error the kubelet 1.37 does not start with the cgroup v1 of worker-0',
    ],
    [
      'an old kubelet',
      each('worker-0', ({ node }) => Object.assign(node.status.nodeInfo, { kubeletVersion: 'v1.33.1' })),
      'error the kubelet on worker-0 is older than 1.34',
    ],
    [
      'half an upgrade',
      (c) => replaceInManifests({ ...c, machines: on(c, 'cp-2') }, ':v1.36.3', ':v1.35.2'),
      'for 1.36',
      'the control planes run different versions of Kubernetes: v1.35.2 and v1.36.3',
    ],
    [
      'what it cannot know of an old version',
      version('v1.19.16'),
      'unknown: no blocker found for 1.20',
      'unchecked removed flags and feature gates',
    ],
    [
      'a note about a setting',
      (c) => setKubelet(on(c, 'worker-0'), { eventRecordQPS: 0 }),
      'eventRecordQPS: 0 now means no limit',
    ],
  ]);
});

describe('The layout', () => {
  const mark = (cluster: Cluster, name: keyof typeof installerMarks) =>
    each('cp', ({ seen }) => seen.files.set(installerMarks[name], file()))(cluster);

  it('of Kubespray has other paths, etcd as a service, and one machine as its endpoint', async () => {
    const cluster = plainCluster();
    const [ssl, client] = ['/etc/ssl/etcd/ssl', await leafFor(40)];
    const external = { caFile: `${ssl}/ca.pem`, certFile: `${ssl}/node.pem`, keyFile: `${ssl}/node-key.pem` };
    const endpoints = on(cluster, 'cp').map(({ address }) => `https://${address}:2379`);
    mark(cluster, 'Kubespray');
    replaceInManifests(cluster, PKI, '/etc/kubernetes/ssl');
    Object.assign(cluster.config, {
      certificatesDir: '/etc/kubernetes/ssl',
      controlPlaneEndpoint: '10.0.0.11:6443',
      etcd: { external: { ...external, endpoints } },
    });
    const flags = Object.entries(external).map(([name, path]) => `--etcd-${name.toLowerCase()}=${path}`);
    setFlags(on(cluster, 'cp'), 'kube-apiserver', ...flags, `--etcd-servers=${endpoints.join()}`);
    edit(on(cluster, 'cp'), 'kube-apiserver', (own, pod) => {
      own.volumeMounts.push({ name: 'etcd-certs-0', mountPath: ssl });
      pod.spec.volumes.push({ name: 'etcd-certs-0', hostPath: { path: ssl } });
    });
    for (const { seen, role } of cluster.machines) {
      seen.kubeletConfig = { path: '/etc/kubernetes/kubelet-config.yaml', text: 'maxPods: 200' };
      seen.servers.set('kubelet', 'https://localhost:6443');
      if (role === 'worker') continue;
      seen.etcd = { argv: [], flags: flagsOn(seen, 'etcd'), unit: 'etcd.service' };
      seen.manifests.delete(paths.manifest);
      seen.files.set(PKI, file({ is: 'symlink' })).set('/etc/kubernetes/ssl', file({ is: 'directory' }));
      seen.certificates.set('/etc/kubernetes/ssl/apiserver.crt', seen.certificates.get(`${PKI}/apiserver.crt`) ?? '');
      seen.certificates.set(external.certFile, client);
      seen.certificates.set('/etc/kubernetes/ssl/etcd/ca.crt', seen.certificates.get(`${PKI}/ca.crt`) ?? '');
    }
    const { installer, dropped, certificates, topics } = reportOf(cluster);
    expect([installer, dropped]).toEqual(['Kubespray', []]);
    expect(certificates.filter(({ host, path }) => host === 'cp-0' && path.endsWith('apiserver.crt'))).toHaveLength(1);
    expect(topics[0]?.findings).toMatchObject([
      { message: /node\.pem/, action: expect.stringContaining('cannot renew') },
    ]);
    expect(linesOf(cluster, 'availability')).toEqual([
      'warning: 3 of 3 etcd members work, 1 may fail; 3 of 3 API servers ready',
      'warning the endpoint 10.0.0.11 is the machine cp-0: without it, no node can join, and kubeconfigs with that address stop working',
      'unchecked disks, clocks, services, DNS and new pods: this survey was made by hand',
    ]);
    expect(linesOf(cluster, 'adoption').slice(1)).toEqual([
      expect.stringContaining('no machine has the key of etcd’s CA'),
    ]);
    const [, old, without] = on(cluster, 'cp');
    Object.assign(old?.member ?? {}, { version: '3.5.9' });
    Object.assign(without?.seen ?? {}, { etcd: null });
    expect(linesOf(cluster, 'adoption').slice(1)).toEqual([
      expect.stringContaining('no machine has the key of etcd’s CA'),
      'warning the etcd member cp-2 runs on none of the machines that were seen',
      'warning etcd on cp-1 is 3.5.9, and would fail the probes of kubeadm’s pod',
      'warning no etcd runs on cp-2',
    ]);
    for (const { seen } of on(cluster, 'cp')) seen.etcd &&= { ...seen.etcd, unit: 'a container' };
    expect(linesOf(cluster, 'adoption')[1]).toContain('etcd on cp-0 runs as a container');
  });

  it.each(['KubeKey', 'sealos', 'KubeOne'] as const)('of %s is named, because that tool may keep settings', (name) => {
    const cluster = plainCluster();
    if (name === 'KubeOne') cluster.system.push({ metadata: { name: 'machine-controller' } });
    else mark(cluster, name);
    setKubelet(on(cluster, 'worker'), { maxPods: 200 });
    expect(linesOf(cluster, 'dropped').at(-1)).toContain(`--patches, nor the settings that ${name} gives it`);
  });

  cases('adoption', [
    [
      'Cluster API',
      each('', ({ node, id }) => Object.assign(node.metadata.annotations, { 'cluster.x-k8s.io/machine': id })),
      'warning Cluster API manages cp-0',
    ],
    [
      'KubeOne’s workers',
      each('worker', ({ node }) => Object.assign(node.metadata.annotations, { 'cluster.k8s.io/machine': 'm' })),
      'take over 3 machines',
      'leave out worker-0 and worker-1, which machine-controller manages',
    ],
    ['an old version', version('v1.19.16'), 'warning: it would refuse', 'runs Kubernetes v1.19.16'],
  ]);

  it('may have Nodes with dots in their names', () => {
    const cluster = plainCluster();
    each('worker-0', (one) => Object.assign(one, { id: hostId('w0.example.com') }))(cluster);
    setKubelet(on(cluster, 'w0'), { maxPods: 200 });
    expect(reportOf(cluster).dropped).toEqual([
      { component: 'kubelet', kind: 'field', name: 'maxPods', value: '200', hosts: ['w0.example.com'] },
    ]);
  });
});

it('does not call API servers that are ready but slow not ready', () => {
  const cluster = plainCluster();
  const ready = { is: 'ok', ready: true, failing: [], version: 'v1.36.3' } as const;
  cluster.apiDown = 'the request has timed out';
  cluster.facts = { servers: new Map(on(cluster, 'cp').map(({ id }) => [id, ready])) };
  const report = JSON.stringify(reportOf(cluster));
  expect(report).toContain('3 of 3 API servers ready');
  expect(report).toContain('keelson cannot read the API: the request has timed out');
  expect(report).not.toContain('no API server is ready');
});
