import { controlPlaneCertificateFiles } from '../../../src/desired/cluster-keys.ts';
import { componentKubeconfigs } from '../../../src/desired/components.ts';
import { paths } from '../../../src/desired/paths.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { memoize } from '../../../src/model/memoize.ts';
import { Secret } from '../../../src/model/secret.ts';
import { tryParseCertificate } from '../../../src/model/x509.ts';
import type { CertificatePair, LeafSpec } from '../../../src/ports/issuer.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { issuer } from './world.ts';

// The commands below `kubeadm certs`, which timers and people run. keelson's own commands have their handlers in the simulation.

const PKI = paths.pkiDirectory;
const YEAR = { algorithm: 'ecdsa-p256', validitySeconds: 365 * 86_400 } as const;
const DATA = /^ *client-certificate-data: *(\S+)\n/m;

/** The files that `kubeadm certs renew` writes, by kubeadm's names, each with the CA that signs it. */
const renewable = new Map<string, { path: string; ca: string }>([
  ...controlPlaneCertificateFiles.map(({ certPath: path, issuer: by }) => {
    const ca = `${PKI}/${by === 'front-proxy-ca' ? by : 'ca'}`;
    return [path.slice(PKI.length + 1, -'.crt'.length), { path, ca }] as const;
  }),
  ...componentKubeconfigs.map(
    (name) => [`${name}.conf`, { path: `/etc/kubernetes/${name}.conf`, ca: `${PKI}/ca` }] as const,
  ),
  ...['etcd/server', 'etcd/peer', 'etcd/healthcheck-client', 'apiserver-etcd-client'].map(
    (base) => [base.replace('/', '-'), { path: `${PKI}/${base}.crt`, ca: `${PKI}/etcd/ca` }] as const,
  ),
]);

/** Returns when the certificate in a file or in a kubeconfig ends; infinity when the text has none. */
export const endOf = memoize((content): number => {
  const data = DATA.exec(content)?.[1];
  const certificate = tryParseCertificate(data === undefined ? content : Buffer.from(data, 'base64').toString());
  return certificate === null ? Number.POSITIVE_INFINITY : Date.parse(certificate.notAfter);
});

/** Returns what `kubeadm certs check-expiration -o json` prints. */
export function kubeadmExpiration({ files, clockSkewMs }: SimMachine, nowMs: number): string {
  const certificates = [...renewable].map(([name, { path, ca }]) => {
    const end = endOf(files.get(path)?.content ?? '');
    const missing = end === Number.POSITIVE_INFINITY;
    const residualTime = missing ? 0 : Math.floor((end - nowMs - clockSkewMs) / 1000);
    return { name, residualTime, externallyManaged: !files.has(`${ca}.key`), missing };
  });
  return JSON.stringify({ certificates, certificateAuthorities: [] }, null, 2);
}

/** Does what `kubeadm certs renew NAME` does. */
export async function kubeadmRenews(sim: SimCluster, machine: SimMachine, name: string): Promise<void> {
  const { path = '', ca = '' } = renewable.get(name) ?? {};
  const now = sim.clock.wallMs();
  if (!name.includes('etcd')) return putDated(machine, path, ca, now);
  const old = tryParseCertificate(machine.files.get(path)?.content ?? '');
  const authority = authorityOn(machine, ca);
  if (old === null || authority === null) return;
  const { ports, exit } = sim.process();
  const names = { commonName: old.subject.commonName, dns: old.dns, ips: old.ips };
  const pair = await sim.clock.drive(
    ports.pki.issue({ ...names, ekus: old.ekus as LeafSpec['ekus'], ...YEAR }, authority),
  );
  exit();
  machine.putFile(path, pair.certificate, '644', now / 1000);
  machine.putFile(path.replace(/crt$/, 'key'), Secret.valueOf(pair.key), '600', now / 1000);
}

/** `kubeadm certs renew all`, and a reboot. */
export async function renewAll(sim: SimCluster, id: HostId): Promise<void> {
  const machine = sim.machines.get(id);
  if (machine === undefined) return;
  for (const [name, { path }] of renewable)
    if (endOf(machine.files.get(path)?.content ?? '') <= sim.clock.wallMs()) await kubeadmRenews(sim, machine, name);
  sim.powerOff(id, 5_000);
  await sim.clock.advance(60_000);
}

const made = new Map<string, Promise<CertificatePair>>();

async function putDated(machine: SimMachine, path: string, ca: string, atMs: number): Promise<void> {
  const authority = authorityOn(machine, ca);
  if (authority === null) return;
  const issuedOn = new Date(atMs).toISOString().slice(0, 10);
  const spec = { commonName: 'kubernetes-admin', ekus: ['clientAuth'], dns: [], ips: [], ...YEAR, issuedOn } as const;
  const key = `${issuedOn} ${authority.certificate}`;
  const pair = made.get(key) ?? issuer.issue(spec, authority);
  made.set(key, pair);
  const { certificate } = await pair;
  const rest = machine.files.get(path)?.content.replace(DATA, '');
  const data = Buffer.from(certificate).toString('base64');
  machine.alter(path, {
    content: path.endsWith('.crt') ? certificate : `${rest}    client-certificate-data: ${data}\n`,
  });
}

function authorityOn({ files }: SimMachine, base: string): CertificatePair | null {
  const [certificate = '', key = ''] = ['crt', 'key'].map((half) => files.get(`${base}.${half}`)?.content);
  return tryParseCertificate(certificate) !== null && key.includes('PRIVATE KEY')
    ? { certificate, key: new Secret(key) }
    : null;
}
