import type { Socket } from 'node:net';
import { expect, it, vi } from 'vitest';
import { kubeServer } from '../../../test/contract/kube-server.ts';
import { createIssuer } from '../../pki/issuer.ts';
import type { CertificatePair } from '../../ports/issuer.ts';
import { systemClock } from '../open/local.ts';
import { openKubeconfig } from './kubeconfig.ts';

const given = vi.hoisted(() => ({ endpoint: '', key: {} }));
// cluster.yaml accepts no loopback address as the endpoint.
vi.mock('../../desired/kubeadm-cluster.ts', async (original) => ({
  ...(await original<object>()),
  controlPlaneEndpoint: () => given.endpoint,
}));
vi.mock('../open/ports.ts', () => ({
  openVault: () => ({ read: async () => ({ is: 'absent' }), clusterKey: async () => given.key }),
}));

const text = `apiVersion: keelson.dev/v1alpha1
kind: Cluster
metadata: { name: lab }
spec:
  kubernetesVersion: v1.36.3
  software: { source: preinstalled }
  etcd: { topology: stacked }
  access: { viewers: [alice] }
  hosts: [{ name: cp-0, address: 192.0.2.10, roles: [control-plane] }]
`;

async function warningsWith(ca: CertificatePair): Promise<readonly string[]> {
  given.key = { public: ca.certificate, key: ca.key };
  const warnings: string[] = [];
  await openKubeconfig(
    { cached: true, file: 'cluster.yaml', text },
    { user: 'alice', superAdmin: false, to: { is: 'output', write: () => {} }, warn: (one) => warnings.push(one) },
  );
  return warnings;
}

it('warns only if the endpoint answers, and refuses the vault’s CA', async () => {
  const issuer = createIssuer({ clock: systemClock });
  const spec = { commonName: 'kubernetes', algorithm: 'ecdsa-p256', validitySeconds: 800 * 86_400 } as const;
  const [present, old] = [await issuer.createCa(spec), await issuer.createCa(spec)];
  const leaf = { ...spec, commonName: 'kube-apiserver', dns: ['kubernetes'], ips: [], validitySeconds: 3_600 };
  const serving = await issuer.issue({ ...leaf, ekus: ['serverAuth'] }, present);
  const server = await kubeServer({ ca: present.certificate, serving });
  try {
    const socket = (await server.dial()) as Socket;
    given.endpoint = `127.0.0.1:${socket.remotePort}`;
    socket.destroy();
    expect(await warningsWith(old)).toEqual([expect.stringContaining('The vault may be an old copy')]);
    server.answer({ status: 403 }, 'reset', 'silent');
    for (const _answer of ['403', 'reset', 'silent']) expect(await warningsWith(present)).toEqual([]);
  } finally {
    await server.close();
  }
});
