import { expect, it } from 'vitest';
import { podsOn } from '../../src/facts/kube-pods.ts';
import type { HostId } from '../../src/model/ids.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../src/ports/kube-api.ts';
import { listAll } from '../../src/ports/kube-list.ts';

/** A cluster whose API must do what a drain needs. */
export interface EvictionSubject {
  api: KubeApi;
  /** A control plane. */
  on: HostId;
  /** The image of a container that runs until it is ended. */
  image: string;
  /** Lets a while pass. */
  pause: () => Promise<void>;
}

const NAME = 'contract-evict';
const labels = { app: NAME };
const LIMIT = 60;

const set: KubeObject = {
  apiVersion: 'apps/v1',
  kind: 'ReplicaSet',
  metadata: { name: NAME, namespace: 'default' },
  spec: { replicas: 2, selector: { matchLabels: labels } },
};

const budget = (minAvailable: number): KubeObject => ({
  apiVersion: 'policy/v1',
  kind: 'PodDisruptionBudget',
  metadata: { name: NAME, namespace: 'default' },
  spec: { minAvailable, selector: { matchLabels: labels } },
});

/** Tests the answers to evictions. They must be the same from an API server and from the simulation. */
export function evictionContract(subject: () => Promise<EvictionSubject>): void {
  it(
    'an eviction is forbidden as long as a budget needs the pod, begins when it does not, and the pod is created again',
    { timeout: 180_000 },
    async () => expectEvictions(await subject()),
  );
}

export async function expectEvictions({ api, on, image, pause }: EvictionSubject): Promise<void> {
  const call: KubeCall = { on, signal: new AbortController().signal };
  const template = {
    metadata: { labels },
    spec: {
      terminationGracePeriodSeconds: 1,
      containers: [{ name: 'c', image, command: ['sleep', '3600'] }],
    },
  };
  const mine = async () => {
    const listed = await listAll(api, call, { apiVersion: 'v1', kind: 'Pod' }, { labels: `app=${NAME}` });
    if (listed.is !== 'ok') throw new Error(`pods are not listed: ${listed.is}`);
    return listed.objects as readonly (KubeObject & { spec?: { nodeName?: string }; status?: { phase?: string } })[];
  };
  const until = async (what: string, so: () => Promise<boolean>): Promise<void> => {
    for (let n = 0; !(await so()); n += 1) {
      if (n === LIMIT) throw new Error(`never: ${what}`);
      await pause();
    }
  };
  const running = async () => {
    const pods = await mine();
    return pods.length === 2 && pods.every(({ status }) => status?.phase === 'Running');
  };

  await api.apply(call, { ...set, spec: { ...(set.spec as object), template } });
  await until('both pods run', running);
  const [first] = await mine();
  const { name = '', uid = '' } = first?.metadata ?? {};
  const pod = { namespace: 'default', name };
  const node = first?.spec?.nodeName ?? '';
  const there = (await podsOn(api, call, node))?.find((one) => one.uid === uid);
  expect(there).toEqual({
    ...pod,
    uid,
    controller: 'ReplicaSet',
    mirror: false,
    ended: false,
    endsBy: null,
  });

  expect((await api.evict(call, pod, { uid: 'another' })).is).toBe('conflict');
  expect(await api.evict(call, { namespace: 'default', name: 'nobody' })).toEqual({ is: 'absent' });

  await api.apply(call, budget(2));
  await until('the budget holds', async () => {
    const answer = await api.evict(call, pod, { uid });
    return answer.is === 'blocked' && answer.message.includes(`${NAME} needs 2 healthy pods and has 2 currently`);
  });
  expect((await mine()).map(({ metadata }) => metadata.deletionTimestamp)).toEqual([undefined, undefined]);

  await api.apply(call, budget(1));
  await until('the eviction is allowed', async () => (await api.evict(call, pod, { uid })).is === 'ok');
  await until('it is gone, and another in its place', async () => {
    const pods = await mine();
    return (await running()) && !pods.some(({ metadata }) => metadata.uid === uid);
  });
  expect(await api.evict(call, pod, { uid })).toEqual({ is: 'absent' });

  await api.remove(call, { ...set, name: NAME, namespace: 'default' });
  await api.remove(call, { ...budget(1), name: NAME, namespace: 'default' });
  await until('all are gone', async () => (await mine()).length === 0);
}
