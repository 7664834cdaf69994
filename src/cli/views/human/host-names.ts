import { joinAllWords, pluralize } from './text.ts';

/** Up to this many machines are named one by one. Longer lists are abbreviated to ranges. */
export const MOST_TWINS = 5;

/** Names a few machines one by one, and many as ranges. */
export function names(hosts: readonly string[]): string {
  return hosts.length > MOST_TWINS ? namesOf(hosts) : joinAllWords(hosts);
}

/** Abbreviates consecutive host names to ranges, for example `worker-1 to worker-996, db-0 (997 machines)`. */
export function namesOf(hosts: readonly string[]): string {
  const runs: { first: string; last: string; next: string }[] = [];
  for (const host of hosts) {
    const [, name = '', digits] = /^(.*?)([1-9]\d*|0)$/.exec(host) ?? [];
    const next = digits === undefined ? '' : `${name}${Number(digits) + 1}`;
    const run = runs.at(-1);
    if (run?.next === host) Object.assign(run, { last: host, next });
    else runs.push({ first: host, last: host, next });
  }
  const ranges = runs.map(({ first, last }) => (first === last ? first : `${first} to ${last}`));
  return `${ranges.join(', ')} (${pluralize(hosts.length, 'machine')})`;
}

/**
 * Whether so many machines have identical disruptive steps that the plan shows them as one entry. The threshold is at least `voters`, so etcd members are never
 * merged: each of their steps takes a voter down.
 */
export function areMany(machines: number, voters: number): boolean {
  return machines > Math.max(MOST_TWINS + 1, voters);
}
