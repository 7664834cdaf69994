import type { Mutation } from '../sim/commands.ts';
import { playColleague } from './colleague.ts';
import { playKills } from './kill.ts';
import { killedNameOf, killedRestores, playKilledRestores } from './killed-restore.ts';
import { type Played, playPair } from './play.ts';
import { nameOf, pairs } from './tables.ts';
import { teamNameOf, teamPairs } from './team-tables.ts';

type Play = (seed: number, mutation?: Mutation) => Promise<Played>;

/** All pairs by their names. */
export const allPairs: ReadonlyMap<string, Play> = new Map([
  ...pairs.map((pair): [string, Play] => [nameOf(pair), (...given) => playPair(pair, ...given)]),
  ...teamPairs.map((pair): [string, Play] => [
    teamNameOf(pair),
    (...given) => (pair.is === 'kill' ? playKills(pair, ...given) : playColleague(pair, ...given)),
  ]),
  ...killedRestores.map((pair): [string, Play] => [
    killedNameOf(pair),
    (...given) => playKilledRestores(pair, ...given),
  ]),
]);

export function playNamed(name: string, seed: number, mutation: Mutation = {}): Promise<Played> {
  const play = allPairs.get(name);
  if (play === undefined) throw new Error(`there is no pair “${name}”`);
  return play(seed, mutation);
}
