import { expect, it } from 'vitest';
import { etcdSetObjects } from '../../../src/etcd-cluster/render/index.ts';
import { apply, applyKilled, configOf, found, founded, planned, textOf, titles } from './etcd-set-cases.ts';

const plain = textOf({});
const others: readonly [string, string][] = [
  ['certificates of cert-manager', textOf({ tls: '{ clients: true, peers: true }' })],
  ['certificates of keelson', textOf({ tls: '{ issuer: keelson }' })],
  ['TLS for members alone', textOf({ tls: '{ clients: false, peers: true }' })],
];
const changes = others.flatMap(([name, text]) => [
  [`from ${name} to none`, text, plain] as const,
  [`to ${name}`, plain, text] as const,
]);

it.each(changes)(
  'a change %s that was cut off ends, although GitOps has applied the manifests of before',
  async (_what, from, to) => {
    // In the first step, and just before a restart.
    for (const at of [8, 14]) {
      const sim = await founded(from);
      await applyKilled(sim, to, at);
      sim.kubectlApply(etcdSetObjects(configOf(from)));
      sim.pass(90);
      expect([at, await apply(sim, to)]).toEqual([at, 'done']);
      // What the older manifests have brought back may be left.
      await apply(sim, to);
      expect([titles(await planned(sim, to)), await found(sim, to), sim.wrong]).toEqual([[], [], []]);
    }
  },
);
