import { setTimeout as sleep } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { type ApiLoad, startLoad } from './api-load.ts';

/** Returns an API in memory, and the state with which a test makes it fail. */
function api() {
  const store = new Map<string, { uid: string; value: string }>();
  const state = { up: true, forgets: (_name: string) => false };
  const ask = async <T>(answer: () => T): Promise<T> => {
    await Promise.resolve();
    if (!state.up) throw Object.assign(new Error('no way'), { code: 'ECONNREFUSED' });
    return answer();
  };
  const client = {
    create: (name: string, value: string) =>
      ask(() => {
        if (!state.forgets(name)) store.set(name, { uid: `uid of ${name}`, value });
      }),
    read: (name: string) => ask(() => store.get(name) ?? null),
    list: () => ask(() => new Map([...store].map(([name, { value }]) => [name, value]))),
    close: () => {},
  };
  return { store, state, client };
}

const GAP_MS = 1_000;
/** Far more than the time after which the load asks again: a busy computer makes that longer. */
const LATE_MS = 4_500;

async function written(load: ApiLoad, count: number): Promise<void> {
  while (load.acknowledged.size < count) await sleep(1);
}

it('finds nothing wrong with an API that keeps what it acknowledges', async () => {
  const { client } = api();
  const load = await startLoad(client, client, { name: 'x', pauseMs: 1 });
  await written(load, 20);
  await load.stop();
  expect([load.wrong, await load.lost(client), [...load.failures]]).toEqual([[], [], []]);
});

it('finds what was acknowledged and is gone, changed, or nobody’s', async () => {
  const { client, store, state } = api();
  state.forgets = (name) => name === 'x-3';
  const load = await startLoad(client, client, { name: 'x', pauseMs: 1 });
  await written(load, 20);
  await load.stop();
  store.set('x-5', { uid: 'u', value: 'other' });
  store.set('y', { uid: 'u', value: '' });
  expect(await load.lost(client)).toEqual(['lost: x-3', 'changed: x-5 is other, not 5', 'made up: y']);
});

it('sees at once that somebody answers from empty data, or from another cluster’s', async () => {
  const { client, store } = api();
  const load = await startLoad(client, client, { name: 'x', pauseMs: 1 });
  await written(load, 5);
  const kept = new Map(store);
  store.clear();
  await expect.poll(() => load.wrong.join()).toContain('x-marker is not there');
  for (const [name, { value }] of kept) store.set(name, { uid: 'another', value });
  await expect.poll(() => load.wrong.join()).toContain('x-marker is another one');
  await load.stop();
});

it('measures the longest gap, one that goes on included', async () => {
  const { client, state } = api();
  const load = await startLoad(client, client, { name: 'x', pauseMs: 1 });
  await written(load, 5);
  state.up = false;
  await sleep(GAP_MS + 20);
  const open = load.longest();
  expect(Math.min(open.reads, open.writes)).toBeGreaterThan(GAP_MS);
  state.up = true;
  await written(load, load.acknowledged.size + 5);
  await expect.poll(() => load.longest().writes).toBeGreaterThan(GAP_MS);
  load.begin();
  expect(load.longest().writes).toBeLessThan(GAP_MS);
  await load.stop();
  expect(load.failures.get('write: ECONNREFUSED')).toBeGreaterThan(0);
  expect(await load.lost(client)).toEqual([]);
});

it('says when the longest gap began', async () => {
  const { client, state } = api();
  const started = Date.now();
  const load = await startLoad(client, client, { name: 'x', pauseMs: 1 });
  await written(load, 5);
  state.up = false;
  const failed = Date.now();
  while (load.longest().writes < GAP_MS) await sleep(10);
  await load.stop();
  expect(load.longestAt().writes).toBeGreaterThan(started - GAP_MS / 2);
  expect(load.longestAt().writes).toBeLessThan(failed + GAP_MS / 2);
});

it('calls no gap what is answered late', async () => {
  const { client } = api();
  const late = { ...client, read: (name: string) => sleep(LATE_MS).then(() => client.read(name)) };
  const load = await startLoad(client, late, { name: 'x', pauseMs: 1 }, client);
  await sleep(LATE_MS + 100);
  load.begin();
  await sleep(LATE_MS + 100);
  expect(load.longest().reads).toBeLessThan(LATE_MS);
  await load.stop();
  expect([load.wrong, [...load.failures]]).toEqual([[], []]);
});
