import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { get, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { expect } from 'vitest';
import { fieldOf, LAST_CA, type Signed, sign } from '../company.ts';
import { operatorAccess } from './api-client.ts';
import type { TestCluster } from './harness.ts';
import { kubectl } from './nodes.ts';

const PKI = '/etc/kubernetes/pki';
const CLIENT = ['basicConstraints = CA:FALSE', 'keyUsage = digitalSignature', 'extendedKeyUsage = clientAuth'];

/** Rotates all three CAs of a cluster with a stacked etcd to intermediates of one root, and checks whom its servers accept. */
export async function changeToCompanyCas(cluster: TestCluster): Promise<void> {
  const folder = join(cluster.folder, 'pki');
  const root = sign(folder, 'root', { rsa: true });
  const policy = sign(folder, 'policy', { by: root });
  // The CAs expire before a usual leaf would.
  const until = new Date(Date.now() + 300 * 86_400_000);
  const below = (name: string) => sign(folder, name, { by: policy, extensions: [LAST_CA], until });
  const [own, proxy, etcd] = [below('kubernetes'), below('front-proxy'), below('etcd')];
  cluster.editConfig(({ spec }) => {
    spec.pki = { ...spec.pki, ca: fieldOf(etcd), kubernetesCa: fieldOf(own), frontProxyCa: fieldOf(proxy) };
  });
  await cluster.keelsonEnds(0, ['validate']);
  const rotate = (...more: string[]) =>
    cluster.keelsonEnds(0, ['rotate', ...more, 'kubernetes-ca', 'front-proxy-ca', '--yes'], { timeoutMs: 900_000 });
  if ((await rotate('etcd-ca')).stderr.includes('is paused')) await rotate();

  await expectServed(cluster, root, own);
  const { address: host } = cluster.machine('cp-0');
  const answersTo = (by: Signed) => {
    const client = sign(folder, 'client', { by, subject: '/O=system:masters/CN=admin', extensions: CLIENT });
    const options = {
      host,
      cert: readFileSync(client.certificate),
      key: readFileSync(client.key),
      rejectUnauthorized: false,
    };
    return Promise.all([
      answer({ ...options, port: 6443, path: '/api/v1/nodes' }),
      answer({ ...options, port: 10_250, path: '/pods' }),
      answer({ ...options, port: 2379, path: '/version' }),
    ]);
  };
  const refused = expect.stringMatching(/ALERT_(UNKNOWN_CA|BAD_CERTIFICATE)|ECONNRESET/);
  expect(await answersTo(own)).toEqual([200, 200, refused]);
  expect(await answersTo(etcd)).toEqual([401, 401, 200]);
  for (const by of [root, policy, below('sibling'), proxy])
    expect(await answersTo(by), by.key).toEqual([401, 401, refused]);

  for (const { key } of [own, proxy, etcd]) rmSync(key);
  expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  await cluster.keelsonEnds(0, ['status']);
}

/** Expects that the root, the pods' CA and a user's kubeconfig each verify the API server, and that no leaf outlives the CA. */
async function expectServed(cluster: TestCluster, root: Signed, own: Signed): Promise<void> {
  const first = cluster.machine('cp-0');
  const ofPods = await kubectl(first, 'get', 'configmap', 'kube-root-ca.crt', '-o', 'jsonpath={.data.ca\\.crt}');
  for (const ca of [root.pem, ofPods, (await operatorAccess(cluster)).ca])
    expect(await answer({ host: first.address, port: 6443, path: '/livez', ca })).toBe(200);
  expect(await first.readFile(`${PKI}/ca.crt`)).toBe(own.pem);
  const { stdout } = await first.exec(['kubeadm', 'certs', 'check-expiration', '-o', 'json']);
  const leaves: readonly { name: string; expirationDate: string }[] = JSON.parse(stdout).certificates;
  const end = Date.parse(new X509Certificate(own.pem).validTo);
  expect(
    leaves.filter(({ name, expirationDate }) => !name.includes('etcd') && Date.parse(expirationDate) > end),
  ).toEqual([]);
}

/** Returns the HTTP status, or the code of the error. */
function answer(options: RequestOptions): Promise<number | string | undefined> {
  return new Promise((resolve) => {
    get({ ...options, agent: false, signal: AbortSignal.timeout(20_000) }, (response) =>
      resolve(response.resume().statusCode),
    ).on('error', ({ code }: NodeJS.ErrnoException) => resolve(code));
  });
}
