import { hostId } from '../../../src/model/ids.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import type { Checkout } from '../life/desks.ts';
import { happens } from '../life/events.ts';
import type { Life } from '../life/life.ts';
import { planOf } from '../sim/apply.ts';
import type { Mutation } from '../sim/commands.ts';
import type { Shape } from '../sim/world.ts';
import { keelson } from './commands.ts';
import { byHand, sitDown } from './moves.ts';
import type { Operator } from './operator.ts';
import { checkEnd, cutAtStep, type Played, playing, prepare, succeeds, worksToEnd } from './play.ts';
import { bornFor, commandOf, rowOf } from './tables.ts';
import { afterKill, checkKept, checkRotated, OTHER_DESK } from './team.ts';
import { type ColleaguePair, teamNameOf } from './team-tables.ts';

/** Plays a change that meets a second operator with an old checkout. */
export function playColleague(pair: ColleaguePair, seed: number, mutation: Mutation = {}): Promise<Played> {
  const args = pair.command.split(' ');
  const shape = withNeeds(bornFor(pair).shape, pair);
  return playing({ shape, seed }, mutation, async (life, operator) => {
    const first = life.checkout;
    const old = pair.vault === 'no vault' ? { ...first, vault: emptyVault() } : first;
    // Certificates of the same day are not renewed.
    if (args[0] === 'certificates') await happens(life, { is: 'age', days: 2 });
    const meet = pair.order === 'before' ? comesFirst : comesLater;
    await meet({ pair, seed, life, operator, args, first, old });
    if (life.sim.check().length > 0) return;
    for (const command of [args, commandOf(pair.change)]) checkRotated(life, command, first.vault);
    await checkEnd(
      life,
      [args, commandOf(pair.change)].some(([name]) => name === 'restore'),
    );
  });
}

/** Adds the settings without which the colleague's command has nothing to do. */
function withNeeds(shape: Shape, { command }: ColleaguePair): Shape {
  return command === 'rotate encryption-key' ? { ...shape, encryption: ['configmaps'] } : shape;
}

interface Meeting {
  pair: ColleaguePair;
  seed: number;
  life: Life;
  operator: Operator;
  args: readonly string[];
  /** The checkouts of both operators before the change. */
  first: Checkout;
  old: Checkout;
}

function reinstallFor({ life, args }: Meeting): void {
  if (args[0] === 'hosts') life.sim.reinstall(hostId(args.at(-1) ?? ''));
}

/** The colleague's command comes first, so the change is made with an old vault. */
async function comesFirst(meeting: Meeting): Promise<void> {
  const { pair, life, operator, args, first, old } = meeting;
  sitDown(life, OTHER_DESK, old);
  reinstallFor(meeting);
  operator.wants(args);
  await worksToEnd(life, operator);
  const left = { ...life.sim.vault };
  sitDown(life, 'desk', first);
  await prepare(life, rowOf(pair.change));
  const wanted = life.shape;
  operator.wants(commandOf(pair.change));
  await worksToEnd(life, operator);
  checkKept(life, wanted, left);
}

/** The colleague comes after the change, or after a kill in its middle. */
async function comesLater(meeting: Meeting): Promise<void> {
  const { pair, seed, life, operator, args, old } = meeting;
  const { sim } = life;
  const command = commandOf(pair.change);
  const change = rowOf(pair.change);
  await prepare(life, change);
  if (pair.order === 'after') await succeeds(life, command);
  else {
    await cutAtStep(life, { ...pair, name: teamNameOf(pair), shape: old.shape }, seed, () => sim.killOperators());
    await afterKill(life);
  }
  reinstallFor(meeting);
  const left = life.checkout;
  const before = await stepsLeft(life);
  sitDown(life, OTHER_DESK, old);
  if (change.edit !== undefined && args[0] !== 'hosts') {
    // The operator below meets the same refusal again, and follows its advice.
    await keelson(life, args);
    await sim.clock.advance(60_000);
    const own = life.checkout;
    sitDown(life, 'desk', left);
    const more = (await stepsLeft(life)).filter((step) => !before.includes(step));
    if (more.length > 0) sim.violate('no-dead-end', `the first operator’s plan now has: ${more.join('; ')}`);
    sitDown(life, OTHER_DESK, own);
  }
  // No machine can tell an operator who reaches none that they have moved.
  if (![...sim.machines.keys()].some((id) => sim.answers(id))) byHand(life, { is: 'get-newest-file' }, false)?.();
  operator.wants(args);
  // Nobody else finishes the change. Only the person who has begun a rotation or a restore knows that it is wanted.
  const isUnfinished = pair.order === 'during' && change.command !== undefined;
  if (isUnfinished && args.join() !== command.join()) operator.wants(command);
  operator.wants(['apply']);
  await worksToEnd(life, operator);
  checkKept(life, left.shape, left.vault);
}

/** Returns the steps of `keelson plan`, or its refusals. */
async function stepsLeft(life: Life): Promise<readonly string[]> {
  (await life.start()).exit();
  const planned = await planOf(life.sim, life.shape);
  return 'plan' in planned ? planned.plan.steps.map(({ title }) => title) : planned.refusals.map(({ code }) => code);
}
