import { type HostId, hostId } from '../../../src/model/ids.ts';
import { type Applied, codeOf } from '../sim/apply.ts';
import { runOne } from '../sim/commands.ts';
import { checkConverged } from '../sim/converge.ts';
import { deleteNode } from '../sim/fault.ts';
import { rotate } from '../sim/rotation.ts';
import { otherVersions, present } from '../sim/versions.ts';
import { allListed, corrected } from './edits.ts';
import { isAnotherCluster } from './events.ts';
import { follow, newestCheckout, toldBy } from './follow.ts';
import { checkThefts, replaceStolenKeys } from './keys.ts';
import type { Life } from './life.ts';
import { checkStatus, statusOf } from './status.ts';
import { beginTakingAway } from './take-away.ts';
import { checkPatches, checkUpkeep } from './use-watch.ts';
import { removeNamed, repairAgents } from './workloads.ts';
import { setRight } from './world.ts';

const HOURS = 12 * 3_600_000;
const MOST_COMMANDS = 20;
/** An operator gives up after the same error has come so often. */
const MOST_FAILURES = 7;

/**
 * Ends all faults, and does what keelson advises until `apply` has nothing left to do. A cluster for which that leads nowhere is in a dead end.
 */
export async function heal(life: Life): Promise<void> {
  const { sim } = life;
  sim.note('the faults end');
  life.watch.seeForgotten();
  setRight(life);
  if (isAnotherCluster(life)) newestCheckout(life);
  life.applied = corrected(life.applied);
  if (corrected(life.shape) !== life.shape) life.write(corrected(life.shape));
  await sim.rest();
  life.watch.bringBackForgotten();
  let last: Applied = { is: 'died' };
  const seen = new Map<string, number>();
  for (let n = 0; n < MOST_COMMANDS && sim.violations.length === 0; n += 1) {
    const before = { ...sim.vault };
    life.watch.seeCommand();
    const { shape, mutation } = life;
    const process = await life.start();
    last = await life.use.during(shape, () => sim.clock.drive(runOne(sim, process, shape, mutation), HOURS));
    checkUpkeep(sim, shape, last);
    life.compare(before);
    if (last.is === 'done' || last.is === 'nothing-to-do') {
      life.applies();
      if ((await replaceStolenKeys(life)) || (await endsRotation(life))) continue;
      if (life.dead.length === 0 && !(await removeStrangers(life))) break;
    }
    const code = codeOf(last) ?? 'dead';
    seen.set(code, (seen.get(code) ?? 0) + 1);
    if (seen.get(code) === MOST_FAILURES) break;
    await sim.clock.advance(30_000);
    if (await tendsWorkloads(life, last)) {
      seen.delete(code);
      continue;
    }
    // A command that failed is given again first, as its message says.
    if ((seen.get(code) ?? 0) < 2 && !/^(?:lock|change|safety|vault|dead)/.test(code)) continue;
    const told = toldBy(last);
    const cannotFound = code === 'safety.founding-members' && (seen.get(code) ?? 0) > 1;
    const isLost = code === 'safety.all-data-gone' && !life.restores.hasBackup;
    if (isLost || (told.action.includes('run keelson reset') && (cannotFound || told.action.includes('start over'))))
      return beginTakingAway(life);
    const untouched = { ...sim.vault };
    await follow(life, told);
    life.compare(untouched);
  }
  if (sim.violations.length > 0) return;
  await sim.clock.advance(60_000);
  await checkConverged(sim, life.shape, last, life.mutation);
  for (const what of sim.violations.length === 0 ? sim.kube.staleClients() : []) sim.violate('one-authority', what);
  if (sim.violations.length === 0) checkThefts(life);
  if (sim.violations.length === 0) checkPatches(sim, life.shape);
  if (sim.violations.length === 0) life.restores.check();
  if (sim.violations.length === 0) await checkStatus(life, true);
}

/** Workers stay behind while a rotation of Kubernetes' keys is paused, so the operator finishes it. Returns whether there was one. */
async function endsRotation(life: Life): Promise<boolean> {
  const { sim, shape } = life;
  const { keyRotation } = sim.vault;
  if (!keyRotation || shape.version === undefined || otherVersions(sim).length === 0) return false;
  const before = { ...sim.vault };
  await rotate(sim, shape, { keys: [...keyRotation.keys.keys()], ...(keyRotation.back ? { undo: true } : {}) });
  life.compare(before);
  return true;
}

/** Repairs or deletes the workloads for which a drain was refused or has stopped. Returns whether there were any. */
async function tendsWorkloads(life: Life, ended: Applied): Promise<boolean> {
  if (ended.is !== 'failed' || !/^(?:drain\.|upgrade\.webhook)/.test(ended.error.code)) return false;
  const { code, message, details } = ended.error;
  if (code === 'drain.worse-off' && (await repairAgents(life))) return true;
  return removeNamed(life, [message, ...(details.findings ?? []).map((found) => found.message)].join('\n'));
}

/**
 * Removes the Nodes that `status` calls unknown. A backup has brought them back, or keelson was told to forget their machines. Returns whether there were any.
 */
async function removeStrangers(life: Life): Promise<boolean> {
  const { sim, shape, hasRestored, watch } = life;
  // Any other Node is one that keelson should have removed.
  const isExpected = (name: HostId): boolean => hasRestored || watch.hasForgotten(name);
  const unlisted = (present(sim)?.all('Node') ?? [])
    .map(({ metadata }) => hostId(metadata.name))
    .filter((name) => !allListed(shape).includes(name) && isExpected(name));
  const advised = unlisted.length === 0 ? [] : (await statusOf(life)).findings;
  const named = unlisted.filter((name) =>
    advised.some(({ message, action }) => message.includes(name) && action.includes('kubectl delete node')),
  );
  for (const name of named) deleteNode(sim, name);
  return named.length > 0;
}
