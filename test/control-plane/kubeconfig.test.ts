import { randomBytes, randomUUID } from 'node:crypto';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { administratorsGroup, type GroupSources } from '../../src/operations/credentials/kubeconfig-group.ts';
import { KUBECONFIG_BINDING } from '../../src/render/kubeconfig-binding.ts';
import { configOf } from '../scenarios/sim/world.ts';
import { ok } from './control-plane.ts';
import { createProcesses } from './processes.ts';
import { clientOf, issue, startApiServer } from './servers.ts';

const processes = createProcesses();
afterAll(processes.stop);
const plane = await startApiServer(processes);
afterAll(plane.api.close);
const { api, call } = plane;

const sources: GroupSources = {
  config: configOf({ members: 1, source: 'bundle', nodes: { topology: 'stacked', controlPlanes: 1, workers: 0 } }),
  identity: { etcd: { phase: 'handed-over', clusterId: 'cdf818194e3a8c32' } },
  kube: api,
  connect: async () => {},
  random: { uuid: randomUUID, hex: (bytes) => randomBytes(bytes).toString('hex') },
};

/** Returns a function that says how the API server answers a new administrator who lists Secrets. */
async function administrator(revoke = false) {
  const organizations = [await administratorsGroup(sources, revoke, call.signal)];
  const admin = await issue(plane.ca, { commonName: 'kubernetes-admin', organizations, ekus: ['clientAuth'] });
  const client = clientOf({ ...plane, admin });
  onTestFinished(client.close);
  return async () => {
    const listed = await client.list(call, { apiVersion: 'v1', kind: 'Secret' }, { limit: 1 });
    return listed.is === 'refused' ? listed.reason : listed.is;
  };
}

it('kubeconfigs work side by side until they are revoked, and a revoked one never works again', async () => {
  const first = await Promise.all([administrator(), administrator()]);
  for (const asks of first) await expect.poll(asks).toBe('ok');

  const second = await administrator(true);
  await expect.poll(second).toBe('ok');
  for (const asks of first) await expect.poll(asks).toBe('Forbidden');

  ok(await api.remove(call, KUBECONFIG_BINDING));
  await expect.poll(await administrator()).toBe('ok');
  for (const asks of [...first, second]) await expect.poll(asks).toBe('Forbidden');
});
