import { expect, it } from 'vitest';
import type { HostId } from '../../src/model/ids.ts';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { KubeApi, KubeCall } from '../../src/ports/kube-api.ts';

/** A cluster whose kubelets must treat their own nodes as real kubelets do. */
export interface RegistrationSubject {
  api: KubeApi;
  /** A control plane, and a worker whose Node may be deleted. */
  controlPlane: HostId;
  worker: HostId;
  restartKubelet: (on: HostId) => Promise<void>;
  /** Lets a while pass. */
  pause: () => Promise<void>;
}

const HOSTNAME = 'kubernetes.io/hostname';
const ROLE = 'node-role.kubernetes.io/control-plane';
const LIMIT = 60;
/** More pauses than a kubelet needs to report a change: it does so every 10 s. */
const LONG_ENOUGH = 15;

/** Tests what a kubelet does to its own node. A real kubelet and the simulation's must do the same. */
export function registrationContract(subject: () => Promise<RegistrationSubject>): void {
  it(
    'a kubelet that starts gives its node the name of the machine back, and not the role that kubeadm gave',
    { timeout: 120_000 },
    async () => expectOwnLabelsRestored(await subject()),
  );

  it('a kubelet whose Node is deleted makes it anew when it starts, and not before', { timeout: 120_000 }, async () =>
    expectRegistrationAtStart(await subject()),
  );
}

export async function expectOwnLabelsRestored(subject: RegistrationSubject): Promise<void> {
  const { api, controlPlane, restartKubelet, pause } = subject;
  const call: KubeCall = { on: controlPlane, signal: new AbortController().signal };
  const ref = { apiVersion: 'v1', kind: 'Node', name: controlPlane };
  const label = (labels: Record<string, string | null>) => api.mergePatch(call, ref, { metadata: { labels } });
  await label({ [HOSTNAME]: 'another', [ROLE]: null });
  await restartKubelet(controlPlane);
  const node = await until(pause, async () => {
    const found = await nodeOf(api, call, controlPlane);
    return found?.metadata.labels?.[HOSTNAME] === controlPlane ? found : null;
  });
  expect(node.metadata.labels).not.toHaveProperty(ROLE);
  await label({ [ROLE]: '' });
}

export async function expectRegistrationAtStart(subject: RegistrationSubject): Promise<void> {
  const { api, controlPlane, worker, restartKubelet, pause } = subject;
  const call: KubeCall = { on: controlPlane, signal: new AbortController().signal };
  await api.remove(call, { apiVersion: 'v1', kind: 'Node', name: worker });
  for (let n = 0; n < LONG_ENOUGH; n += 1) await pause();
  expect(await nodeOf(api, call, worker)).toBeNull();
  await restartKubelet(worker);
  await until(pause, () => nodeOf(api, call, worker));
}

async function nodeOf(api: KubeApi, call: KubeCall, name: string): Promise<KubeObject | null> {
  const got = await api.get(call, { apiVersion: 'v1', kind: 'Node', name });
  return got.is === 'ok' ? got.object : null;
}

async function until(pause: RegistrationSubject['pause'], look: () => Promise<KubeObject | null>): Promise<KubeObject> {
  for (let n = 0; n < LIMIT; n += 1) {
    const found = await look();
    if (found !== null) return found;
    await pause();
  }
  throw new Error('the kubelet has not registered its node');
}
