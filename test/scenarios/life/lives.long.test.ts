import { expect, it } from 'vitest';
import { lineOf } from './events.ts';
import { liveSeed } from './play.ts';
import { shrink } from './shrink.ts';

// Whole lives of clusters. `node tools/soak.ts --life` plays new ones.
const SEEDS = { first: 2, last: 38 };
const WITH_OUTAGE = 112;
const WITH_MOVE = 247;

it('clusters live as keelson promises', async () => {
  const first = Array.from({ length: SEEDS.last - SEEDS.first + 1 }, (_, n) => SEEDS.first + n);
  for (const seed of [...first, WITH_OUTAGE, WITH_MOVE]) {
    const lived = await liveSeed(seed);
    if (seed === WITH_OUTAGE) expect(lived.events.map(({ is }) => is)).toContain('goes-down');
    if (seed === WITH_MOVE) expect(lived.events.map(lineOf).join()).toContain('the network of all machines');
    if (lived.violations.length === 0) continue;
    const { events, violations } = await shrink(lived);
    expect([`node tools/soak.ts --life --seed ${seed}`, ...events.map(lineOf), ...violations]).toEqual([]);
  }
});

it('one seed decides everything', async () => {
  for (const seed of [SEEDS.first, SEEDS.first + 1])
    expect((await liveSeed(seed)).trace).toEqual((await liveSeed(seed)).trace);
});
