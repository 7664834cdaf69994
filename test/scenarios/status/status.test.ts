import { describe, expect, it } from 'vitest';
import type { Ports } from '../../../src/engine/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { EtcdAdmin } from '../../../src/ports/etcd-admin.ts';
import type { ReadHost } from '../../../src/ports/host.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { machineOf } from '../busy/behind.ts';
import { apply } from '../sim/apply.ts';
import { type Drift, type NodeDrift, spoil } from '../sim/drift.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// Tests what `keelson status` says of the simulated cluster.
const shape: Shape = { members: 3, source: 'preinstalled' };

async function statusOf(sim: SimCluster, change: (ports: Ports) => Ports = (ports) => ports, of = shape) {
  const process = sim.process();
  const ports = change(process.ports);
  const begin = sim.clock.monotonicMs();
  const report = await sim.clock.drive(readStatus({ subject: subjectOf(of), ports }, new AbortController().signal));
  process.exit();
  return { ...report, codes: report.findings.map((f) => f.code), tookMs: sim.clock.monotonicMs() - begin };
}

/** Lets linearizable reads fail this many times, as they do when an election comes between. */
function losingItsLeader(times: number): (ports: Ports) => Ports {
  let left = times;
  const get: EtcdAdmin['get'] = () => {
    left -= 1;
    return Promise.resolve({ is: 'failed', reason: 'no-leader', message: 'etcdserver: leader changed' });
  };
  return (ports) => ({
    ...ports,
    etcd: { ...ports.etcd, get: (...asked) => (left > 0 ? get(...asked) : ports.etcd.get(...asked)) },
  });
}

/** Lets the API server of cp-2 say this many times that its etcd was late. */
function missingEtcd(times: number): (ports: Ports) => Ports {
  let left = times;
  return (ports) => ({
    ...ports,
    kube: {
      ...ports.kube,
      readyz: async (call) => {
        const readiness = await ports.kube.readyz(call);
        if (call.on !== 'cp-2' || readiness.is !== 'ok' || left === 0) return readiness;
        left -= 1;
        return { ...readiness, ready: false, failing: [{ name: 'etcd', said: 'reason withheld' }] };
      },
    },
  });
}

/** Lets the endpoint lead cp-1 this many times to an API server that is not ready. */
const misled = (times: number) => answering('probe-endpoint', 'not-ready\n', times);

/** Lets cp-1 give this answer to a command so many times. */
function answering(command: string, stdout: string, times: number): (ports: Ports) => Ports {
  let left = times;
  return (ports) => {
    const machine = ports.machines.get(hostId('cp-1'));
    if (machine === undefined) throw new Error('no cp-1');
    const runAll: ReadHost['runAll'] = async (commands, signal) => {
      const results = await machine.read.runAll(commands, signal);
      const asked = commands.findIndex(({ builder }) => builder === command);
      if (asked < 0 || left === 0) return results;
      left -= 1;
      return results.with(asked, { exitCode: 0, stdout, stderr: '' });
    };
    const machines = new Map(ports.machines).set(machine.read.id, { ...machine, read: { ...machine.read, runAll } });
    return { ...ports, machines };
  };
}

describe('status', () => {
  it.each([
    ['cp-0', 'cp-1'],
    ['cp-1', 'cp-0'],
  ])('names both members and quotes etcd if large packets from %s to %s are lost', async (from, to) => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    machineOf(sim, from).narrowTo = [machineOf(sim, to).address];
    const line = '{"level":"warn","msg":"prober detected unhealthy status","remote-peer-id":"7d4b","error":"EOF"}';
    const logging = answering('node-words', `runs|etcd\nlog|etcd|0|2026-01-01T00:00:00Z stderr F ${line}\n`, 1);
    const late = { is: 'failed', reason: 'timeout', message: 'no answer' } as const;
    const behind = (ports: Ports): Ports => ({
      ...logging(ports),
      etcd: { ...ports.etcd, get: async (at, ...rest) => (at.host === 'cp-1' ? late : ports.etcd.get(at, ...rest)) },
    });
    expect((await statusOf(sim, behind, of)).findings[0]).toMatchObject({
      message:
        'member cp-1 is not healthy: large packets are lost between it and cp-0 (TCP port 2380); etcd logs: prober detected unhealthy status: EOF',
      action: expect.stringMatching(/^Let the network between these machines carry packets/),
    });
  });

  it.each(['stacked-1+1', 'stacked-3+1', 'external-3+2+1'] as const)(
    'finds nothing in a %s that is well',
    async (text) => {
      const of = shapeOf(text, 'preinstalled');
      expect(await statusOf(await runningCluster(of, 1), undefined, of)).toMatchObject({ healthy: true, findings: [] });
    },
  );

  it.each([
    [1, []],
    [1000, ['status.virtual-ip']],
  ])('reports the virtual IP on two machines only if it stays there: %i readings', async (times, codes) => {
    const of = shapeOf('stacked-3+1@services', 'preinstalled');
    const holds = answering('load-balancer-state', 'address=eth0|10.77.0.11/24\naddress=eth0|10.77.0.100/32\n', times);
    expect((await statusOf(await runningCluster(of, 1), holds, of)).codes).toEqual(codes);
  });

  it('asks once more when an election came between', async () => {
    const report = await statusOf(await runningCluster(shape, 1), losingItsLeader(3));
    expect(report).toMatchObject({ healthy: true, findings: [] });
    expect(report.tookMs).toBeGreaterThanOrEqual(1000);
  });

  it('does not wait where there is nothing to wait for, and not for ever', async () => {
    expect((await statusOf(await runningCluster(shape, 1))).tookMs).toBeLessThan(1000);
    const report = await statusOf(await runningCluster(shape, 1), losingItsLeader(1000));
    expect(report.codes).toContain('status.no-leader');
    expect(report.codes).not.toContain('status.quorum-lost');
    expect(report.tookMs).toBeLessThan(3000);
  });

  it('gives an API server a moment that says that its etcd was late', async () => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    expect((await statusOf(sim, missingEtcd(2), of)).codes).not.toContain('status.api-server');
    expect((await statusOf(sim, missingEtcd(1000), of)).codes).toContain('status.api-server');
  });

  it('waits for none that lacks the member beside it', async () => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    spoil(sim, hostId('cp-2'), 'remove manifest');
    await sim.clock.advance(20_000);
    const without = await statusOf(sim, undefined, of);
    expect(without.codes).toContain('status.api-server');
    expect(without.tookMs).toBeLessThan(1000);
  });

  it('says that the quorum is lost, and by whose silence', async () => {
    const sim = await runningCluster(shape, 1);
    for (const host of ['etcd-0', 'etcd-1']) spoil(sim, hostId(host), 'remove manifest');
    await sim.clock.advance(20_000);
    const report = await statusOf(sim);
    expect(report.codes).toContain('status.quorum-lost');
    expect(report.etcd.leader).toBeNull();
  });

  it.each<{ drift: Drift; path: string }>([
    { drift: 'spoil peer.crt', path: 'peer.crt' },
    { drift: 'remove peer.key', path: 'peer.crt' },
    { drift: 'spoil server.crt', path: 'server.crt' },
    { drift: 'remove ca.crt', path: 'ca.crt' },
  ])('is not healthy with a damaged file under a member that goes on: $drift', async ({ drift, path }) => {
    const sim = await runningCluster(shape, 1);
    spoil(sim, hostId('etcd-1'), drift);
    await sim.clock.advance(5_000);
    expect(sim.etcd.serving()).toHaveLength(3);
    const report = await statusOf(sim);
    expect(report.healthy).toBe(false);
    const damaged = report.findings.filter((f) => f.code === 'status.certificate-damaged');
    expect(damaged).toMatchObject([{ severity: 'error', host: 'etcd-1' }]);
    expect(damaged[0]?.message).toContain(`${path} on etcd-1 cannot be used`);
  });

  it.each<{ drift: Drift | NodeDrift; severity: string; path: string }>([
    { drift: 'remove peer.crt', severity: 'error', path: 'peer.crt' },
    { drift: 'spoil server.crt', severity: 'error', path: 'server.crt' },
    { drift: 'spoil healthcheck-client.crt', severity: 'error', path: 'healthcheck-client.crt' },
    { drift: 'remove apiserver-etcd-client.crt', severity: 'error', path: 'apiserver-etcd-client.crt' },
    { drift: 'remove apiserver.crt', severity: 'error', path: 'apiserver.crt' },
  ])('nor is a control plane with one, until apply has run: $drift', async (found) => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    const damaged = async () =>
      (await statusOf(sim, undefined, of)).findings.filter((f) => f.code === 'status.certificate-damaged');
    expect(await damaged()).toEqual([]);
    spoil(sim, hostId('cp-2'), found.drift);
    await sim.clock.advance(5_000);
    const [first, ...others] = await damaged();
    expect(first).toMatchObject({ severity: found.severity, host: 'cp-2' });
    expect(first?.message).toContain(`${found.path} on cp-2 cannot be used`);
    expect(others).toEqual([]);
    expect((await sim.clock.drive(apply(sim.process(), of))).is).toBe('done');
    expect(await damaged()).toEqual([]);
  });

  it('tells of a scheduler that does not run while another control plane’s is at work', async () => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    const found = async () =>
      (await statusOf(sim, undefined, of)).findings.filter((f) => f.code === 'status.component').map((f) => f.message);
    expect(await found()).toEqual([]);
    const since = new Date(sim.clock.now().getTime() - 600_000).toISOString();
    const waiting = { reason: 'CreateContainerConfigError', message: 'no such volume' };
    for (const store of sim.kube.stores())
      store.put(
        {
          apiVersion: 'v1',
          kind: 'Pod',
          metadata: {
            name: 'kube-scheduler-cp-1',
            namespace: 'kube-system',
            annotations: { 'kubernetes.io/config.mirror': 'x' },
          },
          spec: { nodeName: 'cp-1' },
          status: {
            phase: 'Running',
            conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: since }],
            containerStatuses: [{ name: 'kube-scheduler', state: { waiting } }],
          },
        },
        'kubelet',
      );
    sim.machines.get(hostId('cp-2'))?.alter('/etc/kubernetes/manifests/kube-scheduler.yaml', { content: 'spoilt' });
    expect(await found()).toEqual([
      'kube-scheduler on cp-1 is not ready: CreateContainerConfigError: no such volume',
      'kube-scheduler on cp-2 is not ready: its kubelet has not created the pod from its manifest. On cp-2, apply would change /etc/kubernetes/manifests/kube-scheduler.yaml',
    ]);
  });

  it('of a member that cannot join names the damage on another one, and no forwarding of sshd', async () => {
    const sim = await runningCluster(shape, 1);
    for (const host of ['etcd-1', 'etcd-2']) spoil(sim, hostId(host), 'spoil peer.crt');
    sim.powerOff(hostId('etcd-0'), 5_000);
    await sim.clock.advance(60_000);
    const report = await statusOf(sim);
    const of = (code: string) => report.findings.filter((f) => f.code === code);
    expect(of('status.certificate-damaged').map((f) => f.host)).toEqual(['etcd-1', 'etcd-2']);
    expect(of('status.member-unknown-health')[0]?.host).toBe('etcd-0');
    expect(of('status.member-unknown-health')[0]?.action).not.toContain('sshd');
    expect(of('status.drift').map((f) => f.host)).toContain('etcd-1');
  });
});

describe('a plan', () => {
  it('has no step for what passes within seconds', async () => {
    const of = shapeOf('stacked-3+1', 'preinstalled');
    const sim = await runningCluster(of, 1);
    const steps = async (change: (ports: Ports) => Ports) => {
      const ports = change(sim.process().ports);
      const made = makePlan(subjectOf(of), ports, { kind: 'apply' }, new AbortController().signal);
      const { result } = await sim.clock.drive(made);
      return result.ok ? result.plan.steps.map((step) => step.title) : result.refusals;
    };
    expect(await steps(missingEtcd(2))).toEqual([]);
    expect(await steps(missingEtcd(1000))).toEqual(['join the control plane cp-2']);
    expect(await steps(misled(2))).toEqual([]);
    expect(await steps(misled(1000))).toEqual(['check from cp-1 that the API answers at the endpoint']);
  });
});

it.each(['list-directories', 'etcd-process'] as const)(
  'a member whose machine cannot tell of it has lost nothing: %s fails',
  async (builder) => {
    const sim = await runningCluster(shape, 1);
    sim.machines.get(hostId('etcd-1'))?.fail(builder, 'no-fork');
    const { findings, etcd } = await statusOf(sim);
    expect(etcd.members.map(({ health, problems }) => [health, problems])).toEqual(Array(3).fill(['healthy', []]));
    const why = `${builder} ended with exit code 2: sh: 1: Cannot fork`;
    expect(findings).toMatchObject([{ code: 'check.unknown', host: 'etcd-1', message: expect.stringContaining(why) }]);
  },
);
