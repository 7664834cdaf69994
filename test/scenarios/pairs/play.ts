import { createHash } from 'node:crypto';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import { rng } from '../../../src/testing/sim/random.ts';
import { edited, membersOf } from '../life/edits.ts';
import { happens } from '../life/events.ts';
import { keepingData } from '../life/kept-data.ts';
import { Life } from '../life/life.ts';
import { describeApplied, planOf } from '../sim/apply.ts';
import { fresh, type Mutation } from '../sim/commands.ts';
import { checkConverged } from '../sim/converge.ts';
import { byDesign } from './by-design.ts';
import { complaints, keelson } from './commands.ts';
import { lineOf, Operator, type Outcome, type Told } from './operator.ts';
import { type Change, changes, clusters, faults, nameOf, type Pair, RESTORE } from './tables.ts';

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
export async function playPair(pair: Pair, seed: number, mutation: Mutation = {}): Promise<Played> {
  const life = await Life.begin({ shape: clusters[pair.cluster], seed }, mutation);
  const { sim } = life;
  const operator = new Operator(life);
  try {
    if (!(await life.restores.save(fresh(sim, sim.desk, mutation), life.shape))) throw new Error('there is no backup');
    if (!sim.etcd.serving().some((host) => sim.etcd.clientPut(host, LATE_KEY, 'there'))) throw new Error('no write');
    await meet(pair, seed, life, operator);
    await keepingData(sim, () => recover(pair, life, operator));
    if (sim.check().length === 0) await checkEnd(pair, life);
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
  const change: Change = changes[pair.change];
  const command = change.command ?? ['apply'];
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
  if (order === 'during') {
    let left = 1 + rng(seed + hashOf(nameOf(pair))).below(await stepsOf(pair));
    await keelson(life, command, ({ type }) => {
      if (type !== 'step.started' || --left !== 0) return;
      if (trouble.is === RESTORE) sim.killOperators();
      strike();
    });
    if (left > 0) throw new Error('the change has ended before the trouble');
  }
  await sim.clock.advance(60_000);
  if (order !== 'before' && trouble.is === RESTORE) operator.wants(RESTORING);
  // After a change, the next `apply` meets the fault.
  operator.wants(order === 'after' ? ['apply'] : command);
}

function hashOf(text: string): number {
  return createHash('sha256').update(text).digest().readUInt32BE();
}

function stateOf({ sim }: Life, host: HostId): string {
  const { up, machineId, readOnly, unmounted } = sim.machines.get(host) ?? {};
  return [up, machineId, readOnly, unmounted, sim.destroyed.has(host)].join();
}

/** Edits cluster.yaml. Machines get their new addresses with a reboot, which neither starts a machine that is down nor mounts a disk. */
async function prepare(life: Life, { edit, afterDays }: Change, pair?: Pair): Promise<void> {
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
async function succeeds(life: Life, args: readonly string[]): Promise<number> {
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
async function stepsOf({ cluster, change }: Pair): Promise<number> {
  const known = counted.get(cluster + change);
  if (known !== undefined) return known;
  const life = await Life.begin({ shape: clusters[cluster], seed: 1 }, {});
  const row: Change = changes[change];
  await prepare(life, row);
  const steps = await succeeds(life, row.command ?? ['apply']);
  life.sim.stopClients();
  life.watch.end();
  counted.set(cluster + change, steps);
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

async function checkEnd({ trouble, cluster }: Pair, life: Life): Promise<void> {
  const { sim, shape, restores, mutation } = life;
  // keelson has said that it cannot clean up a removed machine that is down.
  for (const { id, up } of sim.machines.values()) if (!up && !sim.lists(id)) sim.destroy(id);
  await checkConverged(sim, shape, { is: 'done' }, mutation);
  for (const what of sim.kube.staleClients()) sim.violate('one-authority', what);
  restores.check();
  const isGone = cluster === 'single' && (trouble.is === 'is permanently lost' || trouble.is === 'is reinstalled');
  if (trouble.is === RESTORE || isGone) return;
  for (const host of sim.etcd.serving())
    if (sim.etcd.data(host)?.log.some(({ key }) => key === LATE_KEY) !== true)
      sim.violate('no-write-lost', `${host} lacks a write that could have been kept`);
}
