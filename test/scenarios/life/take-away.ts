import { type HostId, hostId } from '../../../src/model/ids.ts';
import { recordedIn } from '../../../src/testing/sim/vault.ts';
import { type Applied, codeOf, describeApplied } from '../sim/apply.ts';
import { noted, releaseLock } from '../sim/commands.ts';
import { reset } from '../sim/reset.ts';
import { subjectOf } from '../sim/world.ts';
import type { Checkout } from './desks.ts';
import { allListed } from './edits.ts';
import type { Life } from './life.ts';
import { setRight } from './world.ts';

const HOURS = 12 * 3_600_000;
const MOST_COMMANDS = 8;

/** Returns the machines that a checkout's cluster.yaml lists, or that its vault has recorded. */
function knownMachines({ shape, vault }: Checkout): readonly HostId[] {
  return [...new Set([...allListed(shape).map(hostId), ...recordedIn(vault).map(({ name }) => name)])];
}

/** Returns what `keelson reset` of the whole cluster leaves out: the machines that are permanently lost. */
export function goneMachines({ sim, checkout }: Life): readonly HostId[] {
  return knownMachines(checkout).filter((id) => sim.destroyed.has(id));
}

/** Says that the operator is going to reset the whole cluster, with which the life ends. */
export function beginTakingAway(life: Life): void {
  // keelson knows no machine as its own while the vault is empty.
  life.knownAtReset = life.sim.vault.identity === null ? [] : knownMachines(life.checkout);
  life.sim.ending = true;
}

/** Ends all faults, and resets the cluster until nothing of it is left on any machine. */
export async function takeAway(life: Life): Promise<void> {
  const { sim, newest } = life;
  sim.note('the faults end');
  life.watch.seeForgotten();
  setRight(life);
  await sim.rest();
  life.watch.bringBackForgotten();
  let last = await resetAll(life);
  // An old checkout does not know of a restore, and cannot reach the machines that were added since. The colleague with the newest one goes on.
  if (
    /^(?:safety|vault)\./.test(codeOf(last) ?? '') ||
    knownMachines(newest).some((id) => !life.knownAtReset?.includes(id))
  ) {
    life.take(newest);
    last = await resetAll(life);
  }
  if (sim.vault.identity !== null && last.is !== 'nothing-to-do')
    sim.violate('comes-to-its-end', `the cluster is not taken away: ${describeApplied(last)}`);
  for (const { id, files } of sim.machines.values()) {
    if (sim.destroyed.has(id)) continue;
    const left = [...files].filter(
      ([path, { content }]) => path === '/etc/keelson/host.json' || content.includes('PRIVATE KEY'),
    );
    for (const [path] of left) sim.violate('keys-in-place', `the reset has left ${path} on ${id}`);
    if (sim.etcd.process(id) !== null) sim.violate('comes-to-its-end', `the reset has left etcd on ${id}`);
  }
}

async function resetAll(life: Life): Promise<Applied> {
  const { sim, shape } = life;
  if (goneMachines(life).length === knownMachines(life.checkout).length) return { is: 'nothing-to-do' };
  let last: Applied = { is: 'died' };
  for (let n = 0; n < MOST_COMMANDS && last.is !== 'nothing-to-do' && sim.vault.identity !== null; n += 1) {
    const process = await life.start();
    const work = reset(process, subjectOf(shape), { hosts: [], except: goneMachines(life) });
    last = await sim.clock.drive(noted(sim, process, 'reset', work), HOURS);
    if (codeOf(last) === 'lock.held') await sim.clock.drive(releaseLock(sim, sim.desk));
    await sim.clock.advance(30_000);
  }
  return last;
}
