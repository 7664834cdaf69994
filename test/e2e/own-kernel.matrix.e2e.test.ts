import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { hasHardwareVirtualisation } from '../../lab/index.ts';
import { shellOn } from './certificate-reader.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse } from './in-use/index.ts';
import { expectWorkloads, startWorkloads } from './in-use/workloads.ts';
import { networkOf, type Tree } from './machine-state.ts';
import { bootIdsOf, createNodes, kubectl } from './nodes.ts';
import { differences, FENCE, lookAt, stillThere } from './reset-aftermath.ts';
import { expectNewest, wantNewest } from './upgrade-cases.ts';

const KEELSON_MS = 3_600_000;
const LONG = { timeout: 2 * KEELSON_MS };
const PATIENT = { timeout: 900_000, interval: 3_000 };
/** The workloads' data stays after a reset. sudo and systemd make the other paths and mounts at a login or a boot. */
const BY_OTHERS = /^\/(?:srv\/db|var\/lib\/sudo)\b|^mount \/(?:run\/(?:credentials|user)|proc|sys)\//;

// An emulated processor is too slow for a control plane, and for the limit that `survives` sets on failed requests.
// The cases follow one another in one cluster.
describe('a worker with its own kernel, cgroup v2, AppArmor, systemd-resolved and a user with sudo, in use', () => {
  let cluster: TestCluster;
  let bare: { files: Tree; network: readonly string[] };
  const cp = () => cluster.machine('cp-0');
  const worker = () => cluster.machine('worker-0');
  const onWorker = (command: string) => shellOn(worker())(command);
  /** The pod `debug` runs on the worker. */
  const inPod = (...argv: string[]) => kubectl(cp(), '-n', 'in-use', 'exec', 'debug', '--', ...argv);
  const keelson = (...args: string[]) => cluster.keelsonEnds(0, args, { timeoutMs: KEELSON_MS, onLine: tell });
  const network = async () => (await networkOf(worker())).filter((line) => !BY_OTHERS.test(line));
  const ofNode = (path: string) => kubectl(cp(), 'get', 'node', 'worker-0', '-o', `jsonpath={${path}}`);
  const rules = () => onWorker('nft list ruleset 2>/dev/null');

  async function expectPodsAndServices(): Promise<void> {
    const page = () => inPod('curl', '-sS', '--max-time', '20', 'http://shop.in-use.svc.cluster.local.').catch(String);
    await expect.poll(page, PATIENT).toBe('open\n');
    await expectWorkloads(cp());
  }

  /** The agent's requests and a probe each second would take all that is left of an emulated processor. */
  async function spareTheWorker(): Promise<void> {
    const patch = (kind: string, name: string, spec: object) =>
      kubectl(cp(), '-n', 'in-use', 'patch', kind, name, '-p', JSON.stringify({ spec: { template: { spec } } }));
    await patch('daemonset', 'agent', { nodeSelector: { 'example.com/rack': 'a' } });
    const readinessProbe = { periodSeconds: 20, timeoutSeconds: 10 };
    for (const name of ['shop', 'policy']) await patch('deployment', name, { containers: [{ name, readinessProbe }] });
  }

  beforeAll(async () => {
    const isFast = hasHardwareVirtualisation();
    cluster = await createNodes({
      name: 'e2e-own-kernel',
      source: 'bundle',
      kubernetesVersion: olderKubernetesVersion,
      machines: [
        { name: 'cp-0', ...(isFast ? { kernel: 'own' } : {}) },
        { name: 'worker-0', kernel: 'own', ...(isFast ? {} : { oneCpu: true }) },
      ],
      config: async (file, lab) => {
        const { spec } = file;
        for (const machine of lab.machines())
          await machine.addUser({ name: 'admin', sudo: 'nopasswd', authorizedKey: lab.publicKey() });
        spec.ssh.user = 'admin';
        if (isFast) {
          delete spec.kubeProxy;
          delete spec.kubelet;
          delete spec.kubeadm;
        } else {
          // The control plane is a container, and cannot change this limit. So kube-proxy must want the present value.
          const min = Number(readFileSync('/proc/sys/net/netfilter/nf_conntrack_max', 'utf8'));
          spec.kubeProxy = { conntrack: { maxPerCore: 1, min } };
          spec.timeouts = { connect: '2m', nodeReady: '15m', hostReturn: '20m', drain: '20m' };
          // Before an upgrade, kubeadm gives a Job one minute. The emulated worker needs longer to start its pod.
          spec.kubeadm.ignorePreflightErrors.push('CreateJob');
        }
        configureForUse(file);
      },
    });
    bare = { files: await lookAt(worker()), network: await network() };
  }, LONG.timeout);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('becomes a node whose pods reach DNS and Services through iptables', LONG, async () => {
    await keelson('hosts', 'trust', '--yes');
    await keelson('apply', '--yes');
    await startWorkloads(cp(), [cp(), worker()]);
    await spareTheWorker();
    await expectPodsAndServices();
    expect(await rules()).toContain('KUBE-SERVICES');
  });

  it('uses the features of its kernel and its system', LONG, async () => {
    expect(await inPod('cat', '/sys/fs/cgroup/cgroup.controllers')).toContain('memory');
    expect(await inPod('cat', '/proc/self/attr/current')).toBe('cri-containerd.apparmor.d (enforce)\n');
    // With the resolver's stub on 127.0.0.53, CoreDNS would forward to itself.
    expect(await worker().readFile('/var/lib/kubelet/config.yaml')).toContain('/run/systemd/resolve/resolv.conf');
    expect(await onWorker('sysctl -n net.netfilter.nf_conntrack_tcp_timeout_established')).toMatch(/^86400$/m);
  });

  it('changes to nftables, and keeps no rule of the iptables mode', LONG, async () => {
    cluster.editConfig(({ spec }) => {
      spec.kubeProxy = { ...spec.kubeProxy, mode: 'nftables' };
    });
    const manifests = () => shellOn(cp())('sha256sum /etc/kubernetes/manifests/*.yaml');
    const before = await manifests();
    await keelson('apply', '--yes');
    expect(await manifests(), 'the control plane stays as it is').toBe(before);
    await expect.poll(rules, PATIENT).toContain('table ip kube-proxy');
    expect(await rules()).not.toContain('KUBE-SERVICES');
    await expectPodsAndServices();
  });

  it('gets a newer version, and keeps its settings', LONG, async () => {
    await wantNewest(cluster);
    await keelson('apply', '--yes');
    await expectNewest(cluster);
    expect(await worker().readFile('/var/lib/kubelet/config.yaml')).toContain('/run/systemd/resolve/resolv.conf');
    await expectPodsAndServices();
  });

  it('comes back from keelson reboot with the modules and settings of its kernel', LONG, async () => {
    const before = await bootIdsOf(cluster);
    await keelson('reboot', 'worker-0', '--yes');
    expect((await bootIdsOf(cluster)).map((id, n) => id === before[n])).toEqual([true, false]);
    expect(await ofNode('.spec.unschedulable')).toBe('');
    expect(await onWorker('cat /proc/sys/net/ipv4/ip_forward /proc/sys/net/bridge/bridge-nf-call-iptables')).toMatch(
      /^1\n1$/m,
    );
    await expectPodsAndServices();
  });

  it('comes back from a power cut by itself, and needs no repair', LONG, async () => {
    const before = await ofNode('.status.nodeInfo.bootID');
    await worker().powerOff();
    await worker().boot();
    await expect.poll(() => ofNode('.status.nodeInfo.bootID'), PATIENT).not.toBe(before);
    await expectPodsAndServices();
    const { steps }: { steps: readonly { kind: string }[] } = await cluster.document(0, ['plan']);
    // A drain of one of two nodes leaves both pods of CoreDNS on the other.
    expect(steps.filter(({ kind }) => kind !== 'dns-spread')).toEqual([]);
  });

  it('is as it was at the start after a reset', LONG, async () => {
    await keelson('reset', '--confirm', 'lab');
    const found = differences(bare.files, await lookAt(worker())).filter((line) => !BY_OTHERS.test(line));
    expect.soft(found).toEqual(FENCE.map((path) => `${path} is left`).sort());
    expect.soft(await network()).toEqual(bare.network);
    expect(await stillThere(worker())).toEqual([]);
  });
});
