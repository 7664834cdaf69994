import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy } from '../settled.ts';
import { applyToKubelets, reported, setKubelets, shOn, statusOf, unwrapped } from './fixture.ts';

const NODES = ['cp-0', 'worker-0'];
/** The advice for lost routes in a dual-stack cluster. */
const RESTART_FLANNEL = ['-n', 'kube-flannel', 'delete', 'pod', '-l', 'app=flannel'];
const UNREACHED = / does not reach the pods on /;

export const podFaultCases: readonly Case[] = [
  {
    name: 'test pods start on a cordoned node and under Pod Security, and those that a quota refuses fail no apply',
    run: async (cluster) => {
      await expectStartDespiteRestrictions(cluster);
      await expectQuotaTolerated(cluster);
    },
  },
  {
    name: 'test pods find what only a pod meets: a broken CNI plug-in, and a firewall for forwarded UDP',
    run: async (cluster) => {
      await expectBrokenPluginFound(cluster);
      await using _rule = await firewall(cluster, 'PREROUTING -t mangle -i cni0 -p udp --dport 53 -j DROP');
      expect((await statusOf(cluster)).healthy).toBe(true);
      const { nodes } = await podTest(cluster, 3, 'worker-0');
      expect(nodes).toMatchObject([{ host: 'worker-0', starts: true, dns: false }]);
    },
  },
  {
    name: 'status names lost routes, and a firewall that drops the overlay’s packets, each with its repair',
    run: async (cluster) => {
      await expectLostRoutesNamed(cluster);
      await becomesHealthy(cluster);
      await expectClosedPortNamed(cluster);
      await becomesHealthy(cluster);
    },
  },
  {
    name: 'status names a DNS address that nobody serves, and a resolver file that is gone',
    run: async (cluster) => {
      try {
        const clusterDNS = await adviceOnSilentDns(cluster);
        for (const name of NODES) await shOn(cluster, name, 'cp /etc/resolv.conf /run/resolv.conf');
        await applyToKubelets(cluster, { clusterDNS, resolvConf: '/run/resolv.conf' });
        await becomesHealthy(cluster);
        await shOn(cluster, 'worker-0', 'rm /run/resolv.conf');
        const missing = await reported(cluster, /resolvConf \/run\/resolv\.conf is missing/);
        expect(missing).toMatchObject({ code: 'node.network', host: 'worker-0' });
      } finally {
        setKubelets(cluster, { clusterDNS: ['10.96.0.10'], resolvConf: '/etc/resolv.conf' });
      }
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await becomesHealthy(cluster);
    },
  },
];

/** Runs `keelson test`, and expects that it leaves no pod behind. */
async function podTest(cluster: TestCluster, exitCode: number, ...hosts: readonly string[]): Promise<ClusterYaml> {
  const report = await cluster.document(exitCode, ['test', ...hosts]);
  expect(await ctl(cluster, 'get', 'pods', '-A', '-l', 'keelson.dev/test', '-o', 'name')).toBe('');
  return report;
}

/** Gives the worker a rule of iptables, until the result is disposed of. */
async function firewall(cluster: TestCluster, rule: string): Promise<AsyncDisposable> {
  await shOn(cluster, 'worker-0', `iptables -I ${rule}`);
  return {
    [Symbol.asyncDispose]: async () => {
      await shOn(cluster, 'worker-0', `iptables -D ${rule}`);
    },
  };
}

async function expectStartDespiteRestrictions(cluster: TestCluster): Promise<void> {
  await ctl(cluster, 'cordon', 'worker-0');
  await ctl(cluster, 'label', 'namespace', 'kube-system', 'pod-security.kubernetes.io/enforce=restricted');
  try {
    const { nodes } = await podTest(cluster, 0);
    expect(nodes).toMatchObject(NODES.map((host) => ({ host, starts: true, dns: true })));
    expect(nodes).toContainEqual(expect.objectContaining({ otherNodes: true }));
  } finally {
    await ctl(cluster, 'label', 'namespace', 'kube-system', 'pod-security.kubernetes.io/enforce-');
    await ctl(cluster, 'uncordon', 'worker-0');
  }
}

async function expectQuotaTolerated(cluster: TestCluster): Promise<void> {
  await ctl(cluster, '-n', 'kube-system', 'create', 'quota', 'full', '--hard=pods=1');
  try {
    const quota = () => ctl(cluster, '-n', 'kube-system', 'get', 'quota');
    await expect.poll(quota, { timeout: 60_000 }).toMatch(/pods: \d+\/1/);
    const refused = { code: 'node.untested', message: expect.stringContaining('quota') };
    expect((await podTest(cluster, 3)).findings).toMatchObject([refused, refused]);
    cluster.editConfig(({ spec }) => Object.assign(spec.hosts[1], { labels: { tested: 'no' } }));
    const { stderr } = await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(unwrapped(stderr)).toContain('The pod test has not passed');
  } finally {
    await ctl(cluster, '-n', 'kube-system', 'delete', 'quota', 'full');
  }
}

/** Also expects that `apply` puts the plug-in back. */
async function expectBrokenPluginFound(cluster: TestCluster): Promise<void> {
  await shOn(cluster, 'worker-0', 'rm /opt/cni/bin/bridge');
  try {
    expect((await statusOf(cluster)).healthy).toBe(true);
    expect((await podTest(cluster, 3, 'worker-0')).findings).toMatchObject([
      { code: 'node.no-pod', host: 'worker-0', message: expect.stringContaining('failed to find plugin "bridge"') },
    ]);
  } finally {
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  }
}

async function expectLostRoutesNamed(cluster: TestCluster): Promise<void> {
  await shOn(cluster, 'worker-0', 'ip route flush dev flannel.1');
  try {
    expect((await reported(cluster, UNREACHED)).action).toContain(`kubectl ${RESTART_FLANNEL.join(' ')}`);
    expect((await statusOf(cluster)).healthy).toBe(false);
  } finally {
    await ctl(cluster, ...RESTART_FLANNEL);
  }
}

async function expectClosedPortNamed(cluster: TestCluster): Promise<void> {
  await using _rule = await firewall(cluster, 'INPUT -p udp --dport 8472 -j DROP');
  expect((await reported(cluster, UNREACHED)).action).toContain('allows UDP port 8472');
}

/** Gives pods a DNS address that nobody serves. Returns the `clusterDNS` that `status` advises. */
async function adviceOnSilentDns(cluster: TestCluster): Promise<readonly unknown[]> {
  setKubelets(cluster, { clusterDNS: ['10.96.0.3'] });
  const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes'], { timeoutMs: 600_000 });
  expect(unwrapped(stderr)).toContain('all steps are done, but pods on cp-0 and worker-0 cannot resolve names');
  const { action } = await reported(cluster, /their DNS address 10\.96\.0\.3 does not answer/);
  return [/clusterDNS to \[(.*?)\]/.exec(action)?.[1]];
}
