import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import type { Machine } from '../../lab/index.ts';
import { ownEtcd, stopOnTheWayTo } from '../../src/desired/etcd-versions.ts';
import { apiClient, operatorAccess } from './api-client.ts';
import { startApiLoad } from './api-load.ts';
import type { EtcdGateway } from './etcd-gateway.ts';
import { seconds, tell } from './ha-cluster.ts';
import { createTestCluster, type TestCluster } from './harness.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { KILLED } from './keelson-process.ts';
import { applyKilledAt } from './killed-apply.ts';
import { createNodes, kubectl, withVirtualIp } from './nodes.ts';
import { longestSilences, silenceText, startWatchers, stopWatchers } from './pod-watch.ts';
import { type QuorumReport, watchQuorum } from './quorum-watch.ts';
import { NEWEST as TO, wantNewest } from './upgrade-cases.ts';
import { expectNothingLost, watchCluster } from './watched-cluster.ts';

const FROM = olderKubernetesVersion;
/** A fault that lasts for the whole upgrade of a machine. */
const OUTAGE_S = 60;
const MEMBERS = ['etcd-0', 'etcd-1', 'etcd-2'];
const etcd = (version: string) => ({ image: `registry.k8s.io/etcd:${version}-0`, version });
const NEW_ETCD = etcd(ownEtcd(TO));
const OLD_ETCD = etcd(ownEtcd(FROM));
const STOP = stopOnTheWayTo(TO);
/** The members get the patch version that etcd requires before any control plane changes. */
const PATCHED_ETCD = STOP === null ? OLD_ETCD : { image: `registry.k8s.io/etcd:v${STOP}`, version: STOP };

/** Returns what each member runs: the image in its manifest, and the version with which it answers. */
function etcdOf(cluster: TestCluster, members: readonly EtcdGateway[]) {
  return Promise.all(
    members.map(async (member) => {
      const manifest = await cluster.machine(member.name).readFile('/etc/kubernetes/manifests/etcd.yaml');
      return { image: /^ +image: (\S+)$/m.exec(manifest)?.[1], version: (await member.status()).version };
    }),
  );
}

/** Returns the version of the program that runs as the kubelet, also when its file has been replaced since. */
async function runningKubelet(machine: Machine): Promise<string> {
  const { stdout } = await machine.exec(['sh', '-c', '/proc/$(pidof kubelet)/exe --version']);
  return stdout.trim().replace('Kubernetes ', '');
}

function tellOutages({ outages }: QuorumReport): void {
  for (const { member, from, to } of outages) tell(`${member} did not answer for ${seconds(to - from)}`);
}

describe('three etcd machines, two control planes and a worker of an older version', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'upgrade-ext',
      source: 'bundle',
      kubernetesVersion: FROM,
      machines: [...MEMBERS, 'cp-0', 'cp-1', 'worker-0'].map((name) => ({ name })),
      config: (file, lab) => {
        withVirtualIp(file, lab);
        configureForUse(file);
      },
    });
    await cluster.install();
    await putToUse(cluster);
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('rehearse with the new etcd, and drill with the old one although cluster.yaml names the new bundle', async () => {
    await wantNewest(cluster);
    const { rehearsal } = await cluster.document(0, ['prepare', '--yes']);
    expect(rehearsal).toMatchObject({
      drill: { passed: true, copy: { images: expect.arrayContaining([NEW_ETCD.image]) } },
    });
    await cluster.keelsonEnds(0, ['backup', 'create', '--out', 'prepared.backup']);
    const drill = await cluster.document(0, ['backup', 'drill', 'prepared.backup']);
    expect(drill.copy.images).toContain(STOP === null ? NEW_ETCD.image : PATCHED_ETCD.image);
  }, 900_000);

  it('stop before the last control plane if the user declines at the terminal', async () => {
    await wantNewest(cluster);
    const answers = [
      { when: /Apply this plan/, type: 'y\r' },
      { when: /Upgrade the last control plane/, type: 'n\r' },
    ];
    const { exitCode, stdout } = await cluster.atTerminal(['apply'], answers, 900_000);
    expect(stdout).toContain('stopped before the last control plane');
    expect(exitCode).toBe(130);
    const kubelets = await Promise.all(['cp-0', 'cp-1', 'worker-0'].map(cluster.machine).map(runningKubelet));
    expect(kubelets.sort()).toEqual([FROM, FROM, TO]);
  }, 1_000_000);

  it('get the new one by the next apply, members of etcd last, and no write is lost', async () => {
    const members = await cluster.gateways(MEMBERS);
    expect(await etcdOf(cluster, members)).toEqual(MEMBERS.map(() => PATCHED_ETCD));
    const access = await operatorAccess(cluster);
    await startWatchers(cluster.machine('cp-0'));
    const load = await startApiLoad(access, { name: 'upgrade' });
    const watch = watchQuorum(members);
    load.begin();
    const ran = await survives(cluster, () => cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 900_000 }));
    const { reads, writes } = load.longest();
    const quorum = await watch.stop();
    tell(ran.stderr);
    tell(`apply took ${seconds(ran.ms)}; no answer to a read for ${seconds(reads)}, to a write for ${seconds(writes)}`);
    const { dns, service } = await longestSilences(cluster.machine('cp-0'));
    tell(
      `pods: longest time without an answer from DNS ${silenceText(dns)}, from the API’s Service ${silenceText(service)}`,
    );
    expect(Math.max(dns.seconds, service.seconds)).toBeLessThan(OUTAGE_S);
    await stopWatchers(cluster.machine('cp-0'));
    tellOutages(quorum);
    expect(quorum.overlaps).toEqual([]);
    expect(await etcdOf(cluster, members)).toEqual(MEMBERS.map(() => NEW_ETCD));
    const kubelets = await Promise.all(cluster.machines().map(runningKubelet));
    expect(kubelets).toEqual(cluster.machines().map(() => TO));
    const versions = '{.items[*].status.nodeInfo.kubeletVersion}';
    const told = await kubectl(cluster.machine('cp-0'), 'get', 'nodes', '-o', `jsonpath=${versions}`);
    expect(told).toBe([TO, TO, TO].join(' '));
    expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
    const status = await cluster.document(0, ['status']);
    expect(status).toMatchObject({ healthy: true, etcd: { quorum: { voters: 3, healthy: 3 } } });
    await load.stop();
    expect(load.wrong).toEqual([]);
    expect(load.acknowledged.size).toBeGreaterThan(300);
    const server = apiClient(access, { label: 'upgrade' });
    expect(await load.lost(server)).toEqual([]);
    server.close();
  }, 1_800_000);
});

describe('three etcd machines of an older version, without Kubernetes', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({
      name: 'upgrade-etcd',
      source: 'bundle',
      content: 'cluster',
      kubernetesVersion: FROM,
    });
    await cluster.install();
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('get the new one, although keelson is killed while the second member is restarted', async () => {
    const members = await cluster.gateways(MEMBERS);
    expect(await etcdOf(cluster, members)).toEqual(MEMBERS.map(() => OLD_ETCD));
    const watched = watchCluster(members, 'upgrade');
    await wantNewest(cluster);
    const restarts = new Set<string>();
    let begun = 0;
    const killed = await applyKilledAt(cluster, ({ type, step = '', plan }) => {
      for (const { id, kind } of plan?.steps ?? []) if (kind === 'etcd-member-run') restarts.add(id);
      if (type === 'step.started' && restarts.has(step)) begun += 1;
      return begun === 2;
    }).done;
    expect(killed.exitCode).toBe(KILLED);
    tell(`killed after ${seconds(killed.ms)}`);
    const last = await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 600_000 });
    tell(last.stderr);
    tell(`the rest took ${seconds(last.ms)}`);
    const { load, quorum } = await watched.stop();
    tellOutages(quorum);
    tell(`no write was acknowledged for ${seconds(load.longestSilenceMs)}`);
    expect(quorum.overlaps).toEqual([]);
    await expectNothingLost(members, load);
    expect(await etcdOf(cluster, members)).toEqual(MEMBERS.map(() => NEW_ETCD));
    const kubelets = await Promise.all(cluster.machines().map(runningKubelet));
    expect(kubelets).toEqual(cluster.machines().map(() => TO));
    expect(await cluster.document(0, ['plan'])).toMatchObject({ steps: [] });
    const status = await cluster.document(0, ['status']);
    expect(status).toMatchObject({ healthy: true, etcd: { quorum: { voters: 3, healthy: 3 } } });
  }, 1_200_000);
});
