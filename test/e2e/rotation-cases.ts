import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

/** The names of Kubernetes' keys on the command line. */
export const KEYS = ['kubernetes-ca', 'front-proxy-ca', 'service-account-key'];

/** Returns the public halves of Kubernetes' keys in the vault. */
export function halvesIn({ vault }: TestCluster): readonly string[] {
  const files = ['kubernetes-ca.crt', 'front-proxy-ca.crt', 'service-account.pub'];
  return files.map((name) => readFileSync(join(vault, name), 'utf8'));
}

/** Returns what the API server of cp-0 answers to a token: 200, or 401. */
export async function answerTo(cluster: TestCluster, token: string): Promise<string> {
  const machine = cluster.machine('cp-0');
  const ask = ['-sk', '-o', '/dev/null', '-w', '%{http_code}', '-H', `Authorization: Bearer ${token}`];
  return (await machine.exec(['curl', ...ask, `https://${machine.address}:6443/api`])).stdout;
}

/** Expects that the rotation is over, that the cluster's objects hold only the vault's CAs, and that the cluster is well. */
export async function expectRotationOver(cluster: TestCluster, nodes = cluster.machines()): Promise<void> {
  const [ca, proxy] = halvesIn(cluster);
  const dataOf = async (name: string) =>
    JSON.parse(await kubectl(cluster.machine('cp-0'), '-n', 'kube-system', 'get', 'configmap', name, '-o', 'json'))
      .data;
  expect(await cluster.document(0, ['rotate', '--status'])).not.toHaveProperty('keyRotation');
  expect(await dataOf('kube-root-ca.crt')).toEqual({ 'ca.crt': ca });
  await expect
    .poll(() => dataOf('extension-apiserver-authentication').catch(() => ({})), { timeout: 90_000 })
    .toMatchObject({ 'client-ca-file': ca, 'requestheader-client-ca-file': proxy });
  for (const machine of nodes)
    expect((await machine.exec(['cat', '/etc/kubernetes/pki/ca.crt'])).stdout, machine.name).toBe(ca);
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  await cluster.keelsonEnds(0, ['status']);
}
