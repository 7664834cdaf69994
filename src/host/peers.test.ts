import { setImmediate as turn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { hostId } from '../model/ids.ts';
import { createPeers } from './peers.ts';

const never = new AbortController().signal;

/** Returns machines that pass files on without any process. */
function fleet() {
  const peers = createPeers();
  const uploaded: string[] = [];
  const tried: string[] = [];
  const holding = new Set<string>();
  function deliver(name: string, file: string, isWalled = false): Promise<void> {
    return peers(
      {
        host: hostId(name),
        address: '',
        present: 0,
        artefact: { source: file, path: `/${file}`, mode: '600', sha256: file, sizeBytes: 1 },
        ask: async (_script, args) => {
          await turn();
          if (args[0] === `/${file}`) holding.add(name);
          return { exitCode: 0, stdout: '1 2:3:4', stderr: '' };
        },
        receive: async (send) => {
          tried.push(name);
          return (await send(0)) && !isWalled;
        },
        upload: async () => {
          uploaded.push(name);
          return true;
        },
      },
      never,
    );
  }
  return { deliver, uploaded, tried, holding };
}

test('eight machines keep a file, however many get it at the same time', async () => {
  const { deliver, uploaded, holding } = fleet();
  await Promise.all(Array.from({ length: 40 }, (_, n) => deliver(`m${n}`, 'file')));
  expect([uploaded, holding.size]).toEqual([['m0'], 8]);
});

test('machines that have failed to send a file make way for others', async () => {
  const { deliver, uploaded } = fleet();
  for (const name of ['first', 'second']) await deliver(name, 'other');
  for (let n = 0; n < 12; n++) await deliver(`walled${n}`, 'file', true);
  uploaded.length = 0;
  for (let n = 0; n < 12; n++) await deliver(`open${n}`, 'file');
  expect(uploaded).toEqual([]);
});

test('machines pass a file on although the first ones are behind a firewall', async () => {
  const { deliver, uploaded } = fleet();
  for (let n = 0; n < 12; n++) await deliver(`walled${n}`, 'file', true);
  uploaded.length = 0;
  for (let n = 0; n < 100; n++) await deliver(`open${n}`, 'file');
  expect(uploaded.length).toBeLessThanOrEqual(8);
});

test('few machines wait in vain if all are behind a firewall', async () => {
  const { deliver, uploaded, tried } = fleet();
  for (let n = 0; n < 100; n++) await deliver(`walled${n}`, 'file', true);
  expect(uploaded).toHaveLength(100);
  expect(tried.length).toBeLessThanOrEqual(20);
});
