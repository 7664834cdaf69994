import { createHash } from 'node:crypto';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { rng } from '../../../src/testing/sim/random.ts';
import { edited, membersOf } from '../life/edits.ts';
import { happens } from '../life/events.ts';
import { keepingData } from '../life/kept-data.ts';
import { type Born, Life } from '../life/life.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import type { Mutation } from '../sim/commands.ts';
import { checkConverged } from '../sim/converge.ts';
import type { Shape } from '../sim/world.ts';
import { byDesign } from './by-design.ts';
import { complaints, keelson } from './commands.ts';
import { lineOf, Operator, type Outcome, type Told } from './operator.ts';
import {
  bornFor,
  type Change,
  type ChangeName,
  commandOf,
  faults,
  nameOf,
  type Pair,
  RESTORE,
  rowOf,
} from './tables.ts';

const RESTORING = ['restore', 'FILE'];
/** A client writes this key after the backup. */
const LATE_KEY = 'after the backup';

/** `status` reports an unfinished upgrade and an unfinished replacement of the pod network with these codes. */
const HALF_DONE = ['status.kubernetes-skew', 'node.network'];

export interface Played {
  violations: readonly string[];
  trace: readonly string[];
  /** The list holds what the operator was told, in order. */
  told: readonly Told[];
}

/** Plays a pair. The seed decides the simulation's delays, and the step at which a fault strikes during the change. */
export function playPair(pair: Pair, seed: number, mutation: Mutation = {}): Promise<Played> {
  return playing({ ...bornFor(pair), seed }, mutation, async (life, operator) => {
    const { cluster, trouble } = pair;
    await meet(pair, seed, life, operator);
    await keepingData(life.sim, () => recover(pair, life, operator));
    const isGone = cluster === 'single' && (trouble.is === 'is permanently lost' || trouble.is === 'is reinstalled');
    if (life.sim.check().length === 0) await checkEnd(life, trouble.is === RESTORE || isGone);
  });
}

/** Plays a story in a cluster that has a backup, and a later write. Bare machines have neither. */
export async function playing(
  born: Born,
  mutation: Mutation,
  story: (life: Life, operator: Operator) => Promise<void>,
): Promise<Played> {
  const life = await Life.begin(born, mutation);
  const { sim } = life;
  const operator = new Operator(life);
  try {
    if (born.isNew !== true) {
      if (!(await life.restores.save(await life.start(), life.shape))) throw new Error('there is no backup');
      if (!sim.etcd.serving().some((host) => sim.etcd.clientPut(host, LATE_KEY, 'there'))) throw new Error('no write');
    }
    await story(life, operator);
  } catch (error) {
    sim.violate('comes-to-its-end', `the simulation ended: ${error instanceof Error ? error.stack : String(error)}`);
  }
  sim.stopClients();
  life.watch.end();
  return { violations: sim.check(), trace: sim.trace, told: operator.told };
}

/** Lets the change and the trouble come in their order. The operator's commands are pending afterwards. */
async function meet(pair: Pair, seed: number, life: Life, operator: Operator): Promise<void> {
  const { sim } = life;
  const { trouble, order } = pair;
  const change = rowOf(pair.change);
  const command = commandOf(pair.change);
  const strike = (): void => {
    if (trouble.is === RESTORE) return;
    const before = stateOf(life, trouble.host);
    faults[trouble.is](sim, trouble.host);
    if (stateOf(life, trouble.host) === before) throw new Error(`“${trouble.is}” has changed nothing`);
  };
  if (order === 'before' && trouble.is === RESTORE) await succeeds(life, RESTORING);
  // A machine that joins exists only once cluster.yaml lists it.
  const isEarly = order === 'before' && trouble.host !== undefined && sim.machines.has(trouble.host);
  if (isEarly) strike();
  await prepare(life, change, pair);
  if (order === 'before' && !isEarly) strike();
  if (order === 'after') {
    await succeeds(life, command);
    strike();
  }
  if (order === 'during')
    await cutAtStep(life, { ...pair, ...bornFor(pair), name: nameOf(pair) }, seed, () => {
      if (trouble.is === RESTORE) sim.killOperators();
      strike();
    });
  await sim.clock.advance(60_000);
  if (order !== 'before' && trouble.is === RESTORE) operator.wants(RESTORING);
  // After a change, the next `apply` meets the fault.
  operator.wants(order === 'after' ? ['apply'] : command);
}

/** A change, and the cluster before it. */
interface Changing {
  change: ChangeName;
  shape: Shape;
}

/** Runs the change's command. The trouble comes when one of its steps begins, which the seed and the pair's name choose. */
export async function cutAtStep(
  life: Life,
  changing: Changing & { name: string },
  seed: number,
  trouble: () => void,
): Promise<void> {
  let left = 1 + rng(seed + hashOf(changing.name)).below(await stepsOf(changing));
  await keelson(life, commandOf(changing.change), ({ type }) => {
    if (type === 'step.started' && --left === 0) trouble();
  });
  if (left > 0) throw new Error('the change has ended before the trouble');
}

function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE();
}

function stateOf({ sim }: Life, host: HostId): string {
  const { up, machineId, readOnly, unmounted } = sim.machines.get(host) ?? {};
  return [up, machineId, readOnly, unmounted, sim.destroyed.has(host)].join();
}

/** Edits cluster.yaml. Machines get their new addresses with a reboot, which neither starts a machine that is down nor mounts a disk. */
export async function prepare(life: Life, { edit, afterDays }: Change, pair?: Pair): Promise<void> {
  const { sim } = life;
  if (afterDays !== undefined) await happens(life, { is: 'age', days: afterDays });
  if (edit !== undefined) {
    const shape = edited(life.shape, typeof edit === 'function' ? edit(life.shape) : edit);
    if (shape === null) throw new Error('the edit has changed nothing');
    const before = new Map([...sim.machines].map(([id, { address }]) => [id, address]));
    life.write(shape);
    for (const [id, address] of before)
      if (sim.machines.get(id)?.address !== address && !(id === pair?.trouble.host && sim.isUnmounted(id)))
        sim.powerOff(id, 5_000);
  }
  await sim.clock.advance(60_000);
}

/** Runs a command that meets no trouble. Returns the number of its steps, and throws if it has none or fails. */
export async function succeeds(life: Life, args: readonly string[]): Promise<number> {
  let steps = 0;
  const ended = await keelson(life, args, ({ type }) => {
    if (type === 'step.started') steps += 1;
  });
  if (ended.is !== 'done') throw new Error(`keelson ${args.join(' ')} alone ends with ${describeApplied(ended)}`);
  life.restores.over();
  await life.sim.clock.advance(60_000);
  return steps;
}

const counted = new Map<string, number>();

/** Returns the number of steps that the change takes without any trouble. */
async function stepsOf({ shape, change }: Changing): Promise<number> {
  const key = change + JSON.stringify(shape);
  const known = counted.get(key);
  if (known !== undefined) return known;
  const life = await Life.begin({ shape, seed: 1 }, {});
  if (commandOf(change)[0] === 'restore') await life.restores.save(await life.start(), shape);
  await prepare(life, rowOf(change));
  const steps = await succeeds(life, commandOf(change));
  life.sim.stopClients();
  life.watch.end();
  counted.set(key, steps);
  return steps;
}

/** Lets the operator work while the fault lasts, and again when machines can be repaired. */
async function recover(pair: Pair, life: Life, operator: Operator): Promise<void> {
  const { sim } = life;
  const mayLast = !([RESTORE, 'is permanently lost', 'is reinstalled'] as string[]).includes(pair.trouble.is);
  let outcome: Outcome | undefined;
  if (mayLast) {
    const runs = sim.journals.size;
    outcome = await operator.works({ lasts: true });
    if (outcome.is === 'stuck') await checkMeanwhile(pair, life, outcome.told, sim.journals.size > runs);
    sim.note('the machine can be repaired now');
  }
  if (outcome === undefined || outcome.is === 'stuck') outcome = await operator.works({ lasts: false });
  checkOutcome(life, outcome);
}

/** Lets the operator work, with machines that can be repaired. */
export async function worksToEnd(life: Life, operator: Operator): Promise<void> {
  checkOutcome(life, await keepingData(life.sim, () => operator.works({ lasts: false })));
}

function checkOutcome({ sim }: Life, outcome: Outcome): void {
  if (outcome.is === 'in-circles') sim.violate('no-dead-end', `the advice goes in circles, ${outcome.why}`);
  if (outcome.is === 'stuck')
    sim.violate('no-dead-end', `no advice can be followed: ${outcome.told.map(lineOf).join(' | ')}`);
}

/** Checks the cluster while the fault lasts: a worker blocks nothing else, and one of three other machines does not keep the cluster down. */
async function checkMeanwhile(pair: Pair, life: Life, told: readonly Told[], hasRun: boolean): Promise<void> {
  const { sim, shape } = life;
  const { host = hostId('') } = pair.trouble;
  const exception = byDesign.find(({ applies, codes }) => applies(pair) && codes.includes(told[0]?.code ?? ''));
  if (exception !== undefined) {
    if (hasRun && pair.order === 'before')
      sim.violate('no-dead-end', `the refusal comes after a run: ${exception.why}`);
    return;
  }
  if (host.startsWith('worker')) {
    const planned = await planOf(sim, shape);
    const left =
      'plan' in planned ? planned.plan.steps.map(({ title }) => title) : planned.refusals.map(({ code }) => code);
    if (left.length > 0 || told.some((one) => one.host !== host))
      sim.violate(
        'no-dead-end',
        `${host} blocks others (${left.slice(0, 3).join('; ')}): ${told.map(lineOf).join(' | ')}`,
      );
  } else if (membersOf(shape).length < 3) return;
  const [other] = (await complaints(life)).filter(
    (one) => one.severity === 'error' && one.host !== host && one.cause?.host !== host,
  );
  // A change that the fault has interrupted stays half done until the machine is back.
  if (pair.order === 'during' && HALF_DONE.includes(other?.code ?? '')) return;
  if (other !== undefined) sim.violate('no-dead-end', `${host} keeps the cluster ill: ${lineOf(other)}`);
}

/** Checks that nothing is left to do. The write after the backup must be there, unless the cluster `lacksWrite` rightly. */
export async function checkEnd(life: Life, lacksWrite: boolean): Promise<void> {
  const { sim, shape, restores, mutation } = life;
  // keelson has said that it cannot clean up a removed machine that is down.
  for (const { id, up } of sim.machines.values()) if (!up && !sim.lists(id)) sim.destroy(id);
  await checkConverged(sim, shape, { is: 'done' }, mutation);
  for (const what of sim.kube.staleClients()) sim.violate('one-authority', what);
  restores.check();
  if (lacksWrite) return;
  for (const host of sim.etcd.serving())
    if (sim.etcd.data(host)?.log.some(({ key }) => key === LATE_KEY) !== true)
      sim.violate('no-write-lost', `${host} lacks a write that could have been kept`);
}
