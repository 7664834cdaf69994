import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { hasHardwareVirtualisation } from '../../lab/index.ts';
import { shellOn } from './certificate-reader.ts';
import { tell } from './ha-cluster.ts';
import type { TestCluster } from './harness.ts';
import { configureForUse } from './in-use/index.ts';
import { expectWorkloads, startWorkloads } from './in-use/workloads.ts';
import { createNodes, kubectl } from './nodes.ts';

const KEELSON_MS = 2_400_000;
const LONG = { timeout: 2 * KEELSON_MS };
const PATIENT = { timeout: 900_000, interval: 3_000 };

// An emulated processor is too slow for a control plane, and for the limit that `survives` sets on failed requests.
// The cases follow one another in one cluster.
describe('a worker with its own kernel, cgroup v2, AppArmor, systemd-resolved and a user with sudo, in use', () => {
  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const worker = () => cluster.machine('worker-0');
  const onWorker = (command: string) => shellOn(worker())(command);
  /** The pod `debug` runs on the worker. */
  const inPod = (...argv: string[]) => kubectl(cp(), '-n', 'in-use', 'exec', 'debug', '--', ...argv);
  const keelson = (...args: string[]) => cluster.keelsonEnds(0, args, { timeoutMs: KEELSON_MS, onLine: tell });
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
        { name: 'worker-0', kernel: 'own' },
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
        }
        configureForUse(file);
      },
    });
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
});
