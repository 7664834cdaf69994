import { paths } from '../../../src/desired/paths.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import type { Life } from '../life/life.ts';
import { describeApplied } from '../sim/apply.ts';
import type { Mutation } from '../sim/commands.ts';
import { keelson } from './commands.ts';
import { sitDown } from './moves.ts';
import { checkEnd, type Played, playing, prepare, worksToEnd } from './play.ts';
import { bornFor, commandOf, rowOf } from './tables.ts';
import { afterKill, checkKept, checkRotated, OTHER_DESK } from './team.ts';
import type { KillPair } from './team-tables.ts';

/** Kills the change at one write of the vault after the other. Returns the first play that fails, or else the last one. */
export async function playKills(pair: KillPair, seed: number, mutation: Mutation = {}): Promise<Played> {
  let last: Played | undefined;
  for (let write = pair.write ?? 1; ; write += 1) {
    const played = await playKill({ ...pair, write }, seed, mutation);
    if (played === null && last === undefined) throw new Error(`the change has no write ${write} of the vault`);
    if (played === null) return last as Played;
    last = { ...played, violations: played.violations.map((one) => `${one} (write ${write})`) };
    if (last.violations.length > 0 || pair.write !== undefined) return last;
  }
}

/** Returns null if the change has fewer writes. */
async function playKill(pair: Required<KillPair>, seed: number, mutation: Mutation): Promise<Played | null> {
  let isReached = true;
  const played = await playing({ ...bornFor(pair), seed }, mutation, async (life, operator) => {
    const { sim } = life;
    const command = commandOf(pair.change);
    const first = { ...sim.vault };
    await prepare(life, rowOf(pair.change));
    const host = await killedAt(life, pair);
    isReached = host !== undefined;
    if (host === undefined) return;
    const left = life.checkout;
    // Until a machine belongs to the cluster, none has a key, and the next bootstrap begins a vault of its own.
    const isClaimed = [...sim.machines.values()].some(({ files }) => files.has(paths.record));
    const goesDown = pair.moment === 'one machine has it, and goes down';
    if (goesDown) sim.powerOff(host);
    await afterKill(life);
    sitDown(life, OTHER_DESK, { ...left, vault: emptyVault() });
    operator.wants(command);
    if (goesDown) {
      await operator.works({ lasts: true });
      sim.powerOn(host);
      await afterKill(life);
    }
    operator.wants(['apply']);
    await worksToEnd(life, operator);
    if (sim.check().length > 0) return;
    checkKept(life, left.shape, isClaimed ? left.vault : first);
    checkRotated(life, command, first);
    await checkEnd(life, command[0] === 'restore' || first.identity === null);
  });
  return isReached || played.violations.length > 0 ? played : null;
}

/** Runs the change until keelson is killed. Returns the machine whose turn it was; undefined if the change has ended first. */
async function killedAt(life: Life, { change, write, moment }: Required<KillPair>): Promise<HostId | undefined> {
  const { sim } = life;
  const count = sim.versions.size + write;
  let at: HostId | undefined;
  sim.onStore = (host, when) => {
    if (at !== undefined || sim.versions.size !== count || (when === 'before') !== (moment === 'no machine has it'))
      return;
    const { keepers = [] } = [...sim.versions.values()].at(-1)?.mark ?? {};
    if (moment === 'all machines have it' && host !== keepers.at(-1)?.name) return;
    at = host;
    sim.note(`write ${write} of the vault: ${moment}`);
    sim.killOperators();
  };
  const ended = await keelson(life, commandOf(change));
  sim.onStore = undefined;
  if (ended.is !== (at === undefined ? 'done' : 'died'))
    throw new Error(`the change ends with ${describeApplied(ended)}`);
  return at;
}
