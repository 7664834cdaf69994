import { describe, expect, it } from 'vitest';
import { rotations } from '../../../src/checks/status/rotations.ts';
import { hostId } from '../../../src/model/ids.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { isAccepted } from '../../../src/testing/sim/trust.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { apply, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { configOf, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const DAY_MS = 86_400_000;
const PEER = '/etc/kubernetes/pki/etcd/peer.crt';
const three = shapeOf('3', 'preinstalled');
const external = shapeOf('external-3+2+1', 'preinstalled');

type Options = NonNullable<Parameters<typeof onePass>[2]>;

function withPki(shape: Shape, pki: Partial<Subject['config']['spec']['pki']>): Subject {
  const { config, ...rest } = subjectOf(shape);
  return { ...rest, config: { ...config, spec: { ...config.spec, pki: { ...config.spec.pki, ...pki } } } };
}

async function keep(sim: SimCluster, shape: Shape, options = {}): Promise<string> {
  return describeApplied(await sim.clock.drive(apply(sim.process(), shape, options)));
}

/** Runs one pass, and returns how many members and API servers have started. Members must accept each other's certificates all the time. */
async function startsIn(sim: SimCluster, shape: Shape, options: Options = {}): Promise<readonly number[]> {
  const [members, servers, refused] = [new Set<string>(), new Set<string>(), new Set<string>()];
  const look = (): void => {
    const running = [...sim.machines.values()].filter(({ id }) => sim.etcd.process(id) !== null);
    for (const { id, files } of running) {
      members.add(`${id} ${sim.etcd.process(id)?.pid}`);
      for (const other of running)
        if (!isAccepted(files.get(PEER)?.content ?? '', sim.etcd.trustsOf(other.id))) refused.add(`${other.id} ${id}`);
    }
    for (const machine of sim.machines.values()) {
      const start = sim.kube.startOf(machine);
      if (start !== null) servers.add(`${machine.id} ${start}`);
    }
  };
  look();
  const before = [members.size, servers.size] as const;
  expect(describeApplied(await onePass(sim, shape, { ...options, onCall: look }))).toBe('done');
  look();
  expect([...refused]).toEqual([]);
  return [members.size - before[0], servers.size - before[1]];
}

async function expectOver(sim: SimCluster): Promise<void> {
  await sim.clock.advance(20_000);
  expect(sim.vault.rotation).toBeNull();
  expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
}

it.each<{ what: string; shape: Shape; options?: Options; first: number[]; last: number[] }>([
  { what: 'an etcd alone', shape: three, first: [0, 0], last: [3, 0] },
  { what: 'an external etcd', shape: external, first: [0, 0], last: [3, 2] },
  { what: 'a stolen key', shape: external, options: { stolen: true }, first: [3, 2], last: [3, 2] },
  { what: 'a stacked etcd', shape: shapeOf('stacked-3+1', 'preinstalled'), first: [3, 3], last: [3, 3] },
])('members and API servers restart no more often than they must: $what', async ({ shape, options, first, last }) => {
  const sim = await runningCluster(shape, 31);
  for (const wanted of [first, [0, 0], last]) expect(await startsIn(sim, shape, options)).toEqual(wanted);
  await expectOver(sim);
});

describe('members restart in the first pass', () => {
  it('when a machine has the CA’s key', async () => {
    const sim = await runningCluster(three, 32);
    const subject = withPki(three, { caKeyPlacement: 'first-host' });
    expect(await keep(sim, three, { subject })).toBe('done');
    expect(await startsIn(sim, three, { subject })).toEqual([3, 0]);
  });

  it('when the old CA expires within a year', async () => {
    const sim = await runningCluster(three, 33);
    const subject = withPki(three, { caValidity: '8000h' });
    for (let pass = 0; pass < 3; pass += 1) await onePass(sim, three, { subject });
    expect(await startsIn(sim, three)).toEqual([3, 0]);
  });
});

describe('while the old CA cross-signs the new one', () => {
  async function afterTwoPasses(shape: Shape, seed: number): Promise<SimCluster> {
    const sim = await runningCluster(shape, seed);
    for (let pass = 0; pass < 2; pass += 1) expect(await startsIn(sim, shape)).toEqual([0, 0]);
    return sim;
  }

  it('a member and a control plane join, and spare certificates have the chain', async () => {
    const whole: Shape = {
      ...shapeOf('external-4+2+1', 'preinstalled'),
      changed: ['renewal and maintenance by the machines'],
    };
    const fewer = { ...whole, withoutMembers: ['etcd-3'], nodes: { ...whole.nodes, without: ['cp-1'] } } as Shape;
    const sim = await runningCluster(fewer, 34);
    const former = sim.vault.ca?.certificate ?? '';
    for (let pass = 0; pass < 2; pass += 1) expect(await startsIn(sim, fewer)).toEqual([0, 0]);
    sim.reconfigure(configOf(whole));
    expect(await keep(sim, whole)).toBe('done');
    const leaves = [...sim.machines.values()].flatMap(({ id, files }) =>
      [...files].flatMap(([path, { content }]) =>
        /(server|peer|healthcheck-client|etcd-client)\.crt$/.test(path) && path.includes('etcd')
          ? [{ id, path, content }]
          : [],
      ),
    );
    // Each member has four certificates and each control plane one, and each certificate has a spare.
    expect(leaves).toHaveLength(2 * (4 * 4 + 2));
    expect(leaves.filter(({ content }) => !isAccepted(content, former))).toEqual([]);
    expect(await startsIn(sim, whole)).toEqual([4, 2]);
    await expectOver(sim);
  });

  it('apply replaces a certificate that has lost its chain', async () => {
    const sim = await afterTwoPasses(three, 35);
    const machine = sim.machines.get(hostId('etcd-1'));
    const shown = () => certificatesIn(machine?.files.get(PEER)?.content ?? '');
    machine?.alter(PEER, { content: shown()[0] ?? '' });
    expect(await keep(sim, three)).toBe('done');
    expect(shown()).toHaveLength(2);
  });

  it('the way back restarts only the member that has read the new CA', async () => {
    const sim = await afterTwoPasses(three, 36);
    sim.powerOff(hostId('etcd-1'), 5_000);
    await sim.clock.advance(60_000);
    expect(await startsIn(sim, three, { undo: true })).toEqual([0, 0]);
    expect(await startsIn(sim, three, { undo: true })).toEqual([1, 0]);
    await expectOver(sim);
  });

  it('a lost vault is recovered, and another CA takes the place of both', async () => {
    const sim = await afterTwoPasses(external, 37);
    sim.vault = emptyVault();
    expect(await recover(sim, external)).toMatchObject({ findings: [{ code: 'recover.ca-replaced' }] });
    expect(await startsIn(sim, external)).toEqual([3, 2]);
    expect(describeApplied(await rotate(sim, external))).toBe('done');
    await expectOver(sim);
  });

  it('status warns 90 days before the old CA expires', async () => {
    const sim = await runningCluster(three, 38);
    const subject = withPki(three, { caValidity: '9000h' });
    for (let pass = 0; pass < 5; pass += 1) await onePass(sim, three, pass < 3 ? { subject } : {});
    sim.stopClients();
    const severities: string[] = [];
    for (const days of [280, 10]) {
      await sim.clock.advance(days * DAY_MS);
      const { ports, exit } = sim.process();
      const never = new AbortController().signal;
      const { view } = await sim.clock.drive(makePlan(subjectOf(three), ports, { kind: 'apply' }, never));
      exit();
      severities.push(...rotations({ view, locks: [] } as never).map(({ severity }) => severity));
    }
    expect(severities).toEqual(['info', 'warning']);
  });
});
