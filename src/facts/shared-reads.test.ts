import { expect, it, vi } from 'vitest';
import { hostId } from '../model/ids.ts';
import type { KubeApi, KubePage } from '../ports/kube-api.ts';
import { sharingReads } from './shared-reads.ts';

const call = { on: hostId('cp-0'), signal: new AbortController().signal };
const NODE = { apiVersion: 'v1', kind: 'Node' };

/** Returns a function that lists the Nodes of a server. Its result is the number of the request that the server has answered. */
async function server(nodes: number, fails = 0) {
  let requests = 0;
  const list = async (): Promise<KubePage> => {
    const request = ++requests;
    await new Promise((resolve) => setImmediate(resolve));
    if (request === fails) throw new Error('lost');
    const objects = Array.from({ length: nodes }, (_, n) => ({ ...NODE, metadata: { name: `node-${n}` } }));
    return { is: 'ok', objects, resourceVersion: String(request), continue: null };
  };
  const kube = sharingReads({ list } as unknown as KubeApi);
  const ask = (asked = call) =>
    kube.list(asked, NODE, { limit: 500 }).then((page) => (page.is === 'ok' ? page.resourceVersion : ''), String);
  await ask();
  return ask;
}

it('those who ask during a reading of a long list share the next reading', async () => {
  const ask = await server(200);
  expect(await Promise.all([ask(), ask(), ask(), ask()])).toEqual(['2', '3', '3', '3']);
  expect(await ask()).toBe('4');
});

it('a failed reading fails nobody who has waited for it', async () => {
  const ask = await server(200, 2);
  expect(await Promise.all([ask(), ask(), ask()])).toEqual(['Error: lost', '3', '3']);
});

it('nobody waits for a short list, for another server, or for a reading that another signal can end', async () => {
  const [short, long] = [await server(5), await server(200)];
  expect(await Promise.all([short(), short(), short()])).toEqual(['2', '3', '4']);
  const others = [
    { ...call, on: hostId('cp-1') },
    { ...call, signal: new AbortController().signal },
  ];
  expect(await Promise.all([call, ...others].map(long))).toEqual(['2', '3', '4']);
});

it.each([
  [5, 100],
  [200, 2],
])('with %i nodes, 100 steps that ask for one object send %i requests', async (nodes, wanted) => {
  const objects = Array.from({ length: nodes }, (_, n) => ({ ...NODE, metadata: { name: `node-${n}` } }));
  const get = vi.fn(async (_call, { name }) => ({ is: 'ok', object: { metadata: { name } } }));
  const kube = sharingReads({ get, list: async () => ({ is: 'ok', objects }) } as unknown as KubeApi);
  await kube.list(call, NODE, { limit: 500 });
  const names = [...Array.from({ length: 100 }, () => 'node-1'), 'node-2'];
  const answers = await Promise.all(names.map((name) => kube.get(call, { ...NODE, name })));
  expect(answers).toEqual(names.map((name) => ({ is: 'ok', object: { metadata: { name } } })));
  expect(get).toHaveBeenCalledTimes(wanted + 1);
});
