import { afterEach, describe, expect, it, vi } from 'vitest';
import { inspectionOf } from '../../../src/checks/inspect/index.ts';
import { run } from '../../../src/cli/testing/run.ts';
import { DNS } from '../../../src/facts/kube-dns.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Inspection } from '../../../src/operations/unmanaged/inspect.ts';
import { type Reach, surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import {
  editAsUsual,
  editKubelet,
  editManifest,
  machineIn,
  madeByHand,
  putByHand,
  reachOf,
} from '../adoption/by-hand.ts';
import { editObject } from '../adoption/owner.ts';
import { budget, deploy, readyOn, replicaSet } from '../busy/workloads.ts';
import { age } from '../sim/ageing.ts';
import { binding } from '../sim/having.ts';
import { editFile } from '../sim/tuned.ts';
import { shapeOf } from '../sim/world.ts';

const fake = vi.hoisted(() => ({ reach: null as object | null }));
vi.mock('../../../src/operations/unmanaged/reach.ts', () => ({
  openReach: async () => ({ ...fake.reach, asked: () => [], [Symbol.asyncDispose]: async () => {} }),
}));
// The command is loaded now, because the simulated clock does not wait for an import.
await import('../../../src/cli/commands/inspect.ts');
const { readInspection } = await import('../../../src/operations/unmanaged/inspect.ts');

const byHand = (shape: string) => madeByHand(shapeOf(shape, 'preinstalled'));

/** The names of the commands that machines have got, and of the calls of the API's and etcd's clients. */
const used = new Set<string>();
afterEach(() => used.clear());

function watched(reach: Reach): Reach {
  const recording = <T extends object>(client: T): T =>
    new Proxy(client, { get: (target, name) => used.add(String(name)) && Reflect.get(target, name) });
  return {
    ...reach,
    kube: (...args) => recording(reach.kube(...args)),
    etcd: (...args) => recording(reach.etcd(...args)),
    logIn: async (...args) =>
      new Map(
        [...(await reach.logIn(...args))].map(([address, host]) => [
          address,
          {
            ...host,
            runAll: (commands, signal) =>
              host.runAll(
                commands.filter(({ builder }) => used.add(builder)),
                signal,
              ),
          },
        ]),
      ),
  };
}

function keelson(sim: SimCluster, ...flags: readonly string[]) {
  fake.reach = watched(reachOf(sim));
  return sim.clock.drive(run(['inspect', 'admin@10.0.0.11', ...flags]));
}

async function inspected(sim: SimCluster): Promise<Inspection & { code: number; verdicts: string[] }> {
  const { code, out } = await keelson(sim, '-o', 'json');
  const report = JSON.parse(out);
  expect(report.kind).toBe('Inspection');
  return { ...report, code, verdicts: (report as Inspection).topics.map(({ id, is }) => `${id} ${is}`) };
}

describe('keelson inspect', () => {
  it('exits with 3 without CoreDNS, unless the kubelets name another DNS address', async () => {
    const sim = await byHand('stacked-1+1');
    const [store] = sim.kube.stores();
    for (const lose of [() => store?.mergePatch(DNS, { spec: { replicas: 0 } }), () => store?.remove(DNS)]) {
      lose();
      const { code, worst } = await inspected(sim);
      expect([code, worst[0]?.message]).toEqual([3, expect.stringContaining('kube-dns has no ready endpoints')]);
    }
    for (const name of ['cp-0', 'worker-0']) await editKubelet(sim, name, { clusterDNS: ['10.0.0.53'] });
    expect((await inspected(sim)).code).toBe(0);
  });

  it('reports on a cluster that people have edited, and only reads', async () => {
    const sim = await byHand('stacked-3+1');
    await editAsUsual(sim);
    await editManifest(sim, 'cp-1', 'kube-apiserver', (own) => {
      own.env = [{ name: 'PIN', value: 's3cr3t' }];
    });
    const before = sim.fingerprint();
    const { code, out } = await keelson(sim, '--ssh-key', 'my key');
    expect([code, sim.fingerprint()]).toEqual([0, before]);
    await expect(out).toMatchFileSnapshot('__golden__/simulated.txt');
    // The list has no dry run of kubeadm, and no call that goes through etcd's log. `create` is the dry run of a pod.
    expect([...used].sort().join(' ')).toMatchInlineSnapshot(
      `"certificates-in create deprecatedUses disk-space get images inspect-files kubeletHealth list list-directories machine members missing-mounts node-fitness node-state pod-reach public-keys read-files read-texts readyz runtime servedCertificate status survey traits units version versions"`,
    );
    expect(JSON.stringify(await inspected(sim))).not.toContain('s3cr3t');
  });

  it.each(['stacked-1+1', 'external-3+2+1'])('checks everything of %s, and names no cluster.yaml', async (shape) => {
    const { code, topics, dropped } = await inspected(await byHand(shape));
    expect([code, dropped, topics.flatMap(({ unchecked }) => unchecked)]).toEqual([0, [], []]);
    expect(JSON.stringify(topics.slice(0, -1))).not.toMatch(/cluster\.yaml|spec\.|keelson apply/);
  });

  it('names a budget that blocks drains, and the holds of an adoption', async () => {
    const sim = await byHand('stacked-1+1');
    putByHand(sim, 'cp-0', '/etc/cron.d/renew', '0 3 * * 0 root kubeadm certs renew all\n');
    await deploy(sim, replicaSet('web', 1), budget('web', 0));
    expect(readyOn(sim, 'web')).toEqual(['worker-0']);
    const { code, out } = await keelson(sim);
    expect(code).toBe(0);
    expect(out).toMatch(/✖ PodDisruptionBudget default\/web allows no eviction.*\n +next: Add a replica, or change/);
    expect(out).toMatch(/hold renewal-timer on cp-0: .*\n +keelson may refuse: spec.pki.autoRenew/);
  });

  it('checks drains and production for a version and for names that keelson does not support', async () => {
    const sim = await byHand('stacked-1+1');
    const { signal } = new AbortController();
    const reach = reachOf(sim);
    const surveyed = await sim.clock.drive(surveyCluster(reach, signal));
    const [server, worker] = surveyed.survey.machines;
    const manifests = (server?.seen.is === 'known' ? server.seen.value.manifests : null) as Map<string, string>;
    for (const [path, text] of manifests) manifests.set(path, text.replace(/:v1\.\d+\.\d+/, ':v1.19.16'));
    Object.assign(worker ?? {}, { id: 'w0.example.com' });
    const facts = await sim.clock.drive(readInspection(surveyed, reach.clock, signal));
    const { topics } = inspectionOf({ ...facts, login: { hosts: [], flags: [] } });
    expect(topics[5]?.unchecked).toEqual([expect.stringContaining('removed flags and feature gates')]);
    expect(topics[6]?.findings[0]?.message).toContain('the support for v1.19.16 has ended');
  });

  it('exits with 3 when anonymous users are administrators, and names a token that never expires', async () => {
    const sim = await byHand('stacked-1+1');
    const metadata = { name: 'bootstrap-token-abcdef', namespace: 'kube-system' };
    const data = { 'token-secret': btoa('0123456789s3cr3t') };
    const token = { apiVersion: 'v1', kind: 'Secret', metadata, type: 'bootstrap.kubernetes.io/token', data };
    await deploy(sim, token, binding('open', 'cluster-admin', 'system:anonymous'));
    const { code, worst, topics } = await inspected(sim);
    expect([code, worst[0]?.message]).toEqual([3, expect.stringContaining('anybody who reaches the API is an admin')]);
    expect(topics[2]?.findings[1]?.message).toContain('the bootstrap token abcdef never expires');
  });

  it('names the control plane to which /etc/hosts maps the endpoint', async () => {
    const sim = await byHand('stacked-3+1');
    editObject(sim, 'ConfigMap', 'kubeadm-config', ({ data }) => {
      data.ClusterConfiguration = data.ClusterConfiguration.replace('10.77.0.100', 'lb.cluster.test');
    });
    putByHand(sim, 'worker-0', '/etc/hosts', `${machineIn(sim, 'cp-0').address} lb.cluster.test\n`);
    editFile(sim, 'worker-0', '/etc/kubernetes/kubelet.conf', (text) => text.replace('10.77.0.100', 'lb.cluster.test'));
    expect((await keelson(sim)).out).toContain('! the loss of cp-0 cuts worker-0 off from the API, because /etc/hosts');
  });

  it('names a stopped kubelet and a wrong flag as status does, with advice that needs no cluster.yaml', async () => {
    const sim = await byHand('stacked-1+1');
    control(machineIn(sim, 'worker-0'), 'stop', 'kubelet.service', sim.clock.wallMs());
    expect((await inspected(sim)).worst[0]).toMatchObject({
      code: 'status.kubelet',
      host: 'worker-0',
      action: expect.stringContaining('systemctl restart kubelet'),
    });
    await editManifest(sim, 'cp-0', 'etcd', (own) => own.command.push('--snapshot-cout=1'));
    const { code, worst, topics } = await inspected(sim);
    expect([code, worst[0]?.message]).toEqual([3, expect.stringContaining('not defined: -snapshot-cout')]);
    expect(JSON.stringify(topics.slice(0, -1))).not.toMatch(/cluster\.yaml|spec\.|keelson apply/);
  });

  it('exits with 3 when a control plane is down, and still checks the rest', async () => {
    const sim = await byHand('stacked-3+1');
    sim.powerOff(hostId('cp-2'));
    await sim.clock.advance(10_000);
    sim.etcd.settle();
    await sim.clock.advance(10_000);
    const { code, verdicts, topics, worst } = await inspected(sim);
    expect([code, ...verdicts.slice(0, 2)]).toEqual([3, 'certificates unknown', 'availability error']);
    expect(topics[1]?.summary).toBe('2 of 3 etcd members work, none may fail; 2 of 3 API servers ready');
    expect(worst[0]).toMatchObject({ host: 'cp-2', effects: expect.stringContaining('etcd does not work on cp-2') });
    expect(topics[1]?.findings.find((one) => one.code === 'status.member-down')?.cause?.host).toBe('cp-2');
    expect(topics[6]?.summary).toContain('requirements not met');
  });

  it('exits with 3 before the certificates expire, and reports from files afterwards', async () => {
    const sim = await byHand('stacked-1+1');
    await age(sim, 340);
    expect(await inspected(sim)).toMatchObject({ code: 3, hasAllMachines: true });
    await age(sim, 60);
    sim.stopClients();
    const { code, topics, borrowed, verdicts } = await inspected(sim);
    expect([code, borrowed, verdicts.filter((one) => one.endsWith('good'))]).toEqual([3, [], []]);
    expect(topics[0]?.summary).toContain('the first expired 35 days ago');
  });
});
