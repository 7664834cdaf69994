import { expect, it } from 'vitest';
import { rotations } from '../../../src/checks/status/rotations.ts';
import { hostId } from '../../../src/model/ids.ts';
import { rotate as replaceCa } from '../../../src/operations/rotate.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, codeOf, describeApplied } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { targetOf } from '../sim/target.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const DAY_MS = 86_400_000;
const three = shapeOf('3', 'preinstalled');

async function keep(sim: SimCluster, shape: Shape, options = {}): Promise<string> {
  return describeApplied(await sim.clock.drive(apply(sim.process(), shape, options)));
}

it('a rotation goes on when the old CA has expired meanwhile, and cannot be undone any more', async () => {
  const sim = await runningCluster(three, 21);
  const { config, ...rest } = subjectOf(three);
  const pki = { ...config.spec.pki, caValidity: '48h' };
  const short = { ...rest, config: { ...config, spec: { ...config.spec, pki } } };
  for (let pass = 0; pass < 3; pass += 1)
    expect(describeApplied(await onePass(sim, three, { subject: short }))).toBe('done');
  for (let pass = 0; pass < 2; pass += 1) expect(describeApplied(await onePass(sim, three))).toBe('done');
  sim.stopClients();
  await sim.clock.advance(3 * DAY_MS);
  sim.startClients();
  expect(await keep(sim, three)).toBe('nothing-to-do');
  expect(codeOf(await onePass(sim, three, { undo: true }))).toBe('rotate.direction');
  expect(describeApplied(await rotate(sim, three))).toBe('done');
  expect(sim.vault.rotation).toBeNull();
  expect(await keep(sim, three)).toBe('nothing-to-do');
});

it('status says when the old CA expires', async () => {
  const sim = await runningCluster(three, 22);
  await onePass(sim, three);
  const { ports, exit } = sim.process();
  const never = new AbortController().signal;
  const { view } = await sim.clock.drive(makePlan(subjectOf(three), ports, { kind: 'apply' }, never));
  exit();
  expect(rotations({ view, locks: [] } as never)).toMatchObject([
    {
      code: 'status.rotation',
      message: expect.stringMatching(/pass 1 of 3 has begun; the old CA expires on 20\d\d-/),
    },
  ]);
});

it('a machine that was away during a whole rotation joins again', async () => {
  const four = shapeOf('4', 'preinstalled');
  const away = hostId('etcd-3');
  const sim = await runningCluster(four, 23);
  sim.powerOff(away);
  const without = { ...four, withoutMembers: ['etcd-3'] };
  expect(await keep(sim, without)).toBe('done');
  expect(describeApplied(await rotate(sim, without))).toBe('done');
  sim.powerOn(away);
  await sim.clock.advance(30_000);
  expect(await keep(sim, four)).toBe('done');
  await sim.clock.advance(20_000);
  expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
});

it('a copy of the vault without the rotation’s record is refused', async () => {
  const sim = await runningCluster(three, 25);
  // Only a rotation without cross-signing leaves the new key in the vault's other files.
  await onePass(sim, three, { stolen: true });
  await onePass(sim, three);
  sim.vault = { ...sim.vault, rotation: null };
  expect(await keep(sim, three)).toMatch(/^vault\.unreadable: .*rotation\.age .* is missing/);
});

it.each([
  { stolen: false, texts: ['nothing restarts before the last pass', 'they need the new ca.crt, a new certificate'] },
  { stolen: true, texts: ['need the new ca.crt and a restart', 'unless they trust both CAs'] },
])(
  'the plans of the first two passes say what other clients of etcd need, stolen: $stolen',
  async ({ stolen, texts }) => {
    const flags = stolen ? { stolen } : {};
    const sim = await runningCluster(three, 27);
    for (const text of texts) {
      const { ports, exit } = sim.process();
      const never = new AbortController().signal;
      const { result } = await sim.clock.drive(makePlan(subjectOf(three), ports, { kind: 'rotate', ...flags }, never));
      exit();
      expect(JSON.stringify(result)).toContain(text);
      await onePass(sim, three, flags);
    }
  },
);

it.each([
  { text: '3', passes: 3, why: 'others use this etcd, and need new files between two passes' },
  { text: 'stacked-1+1', passes: 1, why: 'keelson manages all clients' },
])('without questions, $text takes $passes commands: $why', async ({ text, passes }) => {
  const shape = shapeOf(text, 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const notes: string[] = [];
  for (let run = 1; run <= passes; run += 1) {
    const request = { confirm: async () => true, unasked: true, note: (line: string) => notes.push(line) };
    const ended = await sim.clock.drive(replaceCa(targetOf(sim, shape), request), 12 * 3_600_000);
    expect(ended?.outcome).toBe('done');
    expect(sim.vault.rotation === undefined || sim.vault.rotation === null).toBe(run === passes);
  }
  expect(notes.filter((line) => line.startsWith('The rotation is paused'))).toHaveLength(passes - 1);
});
