import { expect, it } from 'vitest';
import { lackOf, startsWatch } from './awaited-pods.ts';

const shop = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  namespace: 'default',
  name: 'shop',
  uid: 'u',
  pods: ['x'],
  ready: 3,
};

/** Each look lists the pods, with capital letters for those that are ready. */
function cameUp(...looks: readonly string[]): readonly boolean[] {
  const watch = startsWatch(shop);
  const podsIn = (look: string) =>
    look.split('').map((name) => ({ name: name.toLowerCase(), problem: /[A-Z]/.test(name) ? null : 'starts' }));
  return looks.map((look) => watch({ wanted: 3, pods: podsIn(look) }));
}

it('replacements have come up although other nodes keep evicting pods of the workload', () => {
  expect(cameUp('ABc', 'Acd', 'Cde')).toEqual([false, false, true]);
});

it('one pod that is stuck is not hidden by others that start', () => {
  expect(cameUp('ABc', 'Acd', 'DcE')).toEqual([false, false, false]);
});

it('pods that fail and are created again, or are never created, have not come up', () => {
  expect(cameUp('AB', 'AB', 'ABc', 'ABd', 'ABe', 'ABE')).toEqual([false, false, false, false, false, true]);
});

it('a quota that has long refused some pods does not hide why a replacement is not ready', () => {
  const pods = [null, null, 'c is not scheduled'].map((problem, n) => ({ name: `pod-${n}`, problem }));
  expect(lackOf(shop, { wanted: 5, pods, refusal: 'exceeded quota' })).toBe(
    'ReplicaSet default/shop has 2 of 3 ready pods: c is not scheduled, and a further pod was not created (exceeded quota)',
  );
});
