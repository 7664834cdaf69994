import type { Machine } from '../../lab/index.ts';
import { reveal } from '../../src/model/reveal.ts';
import { Secret } from '../../src/model/secret.ts';
import { parseCertificate } from '../../src/model/x509.ts';
import { createIssuer } from '../../src/pki/issuer.ts';
import type { CertificatePair, LeafSpec } from '../../src/ports/issuer.ts';

const PKI = '/etc/kubernetes/pki';
const KUBELET = '/var/lib/kubelet/pki/kubelet-client-current.pem';
const issuer = createIssuer({ clock: { now: () => new Date(), monotonicMs: () => 0, sleep: async () => {} } });

const authority = async (machine: Machine, name: string): Promise<CertificatePair> => ({
  certificate: await machine.readFile(`${PKI}/${name}.crt`),
  key: new Secret(await machine.readFile(`${PKI}/${name}.key`)),
});

type Times = Pick<LeafSpec, 'validitySeconds' | 'backdateSeconds'>;

/** Issues a certificate like another one, but for the times. */
async function issued(times: Times, ca: CertificatePair, former: string) {
  const { subject, ekus, dns, ips } = parseCertificate(former);
  const spec: LeafSpec = {
    commonName: subject.commonName,
    organizations: subject.organizations,
    ekus: ekus as LeafSpec['ekus'],
    dns,
    ips,
    algorithm: 'ecdsa-p256',
    ...times,
  };
  const { certificate, key } = await issuer.issue(spec, ca);
  return { certificate, key: reveal(key) };
}

/** Puts another certificate in the place of each named one. */
async function exchange(times: Times, machine: Machine, ca: CertificatePair, names: readonly string[]): Promise<void> {
  for (const name of names) {
    const { certificate, key } = await issued(times, ca, await machine.readFile(`${PKI}/${name}.crt`));
    await machine.writeFile(`${PKI}/${name}.key`, key, 0o600);
    await machine.writeFile(`${PKI}/${name}.crt`, certificate);
  }
}

/** Puts another certificate in the place of each one that a control plane, its workers and the members of an external etcd have. */
export async function exchangeAll(
  times: Times,
  controlPlane: Machine,
  workers: readonly Machine[],
  external?: { ca: CertificatePair; members: readonly Machine[] },
): Promise<void> {
  const kubernetes = await authority(controlPlane, 'ca');
  const etcd = external?.ca ?? (await authority(controlPlane, 'etcd/ca'));
  await exchange(times, controlPlane, kubernetes, ['apiserver', 'apiserver-kubelet-client']);
  await exchange(times, controlPlane, await authority(controlPlane, 'front-proxy-ca'), ['front-proxy-client']);
  await exchange(times, controlPlane, etcd, ['apiserver-etcd-client']);
  for (const member of external?.members ?? [controlPlane])
    await exchange(times, member, etcd, ['etcd/server', 'etcd/peer', 'etcd/healthcheck-client']);
  for (const name of ['admin', 'controller-manager', 'scheduler']) {
    const path = `/etc/kubernetes/${name}.conf`;
    const data = (text: string): string => Buffer.from(text).toString('base64');
    const before = await controlPlane.readFile(path);
    const former = Buffer.from(/client-certificate-data: (.*)/.exec(before)?.[1] ?? '', 'base64').toString();
    const { certificate, key } = await issued(times, kubernetes, former);
    const text = before
      .replace(/(client-certificate-data: ).*/, `$1${data(certificate)}`)
      .replace(/(client-key-data: ).*/, `$1${data(key)}`);
    await controlPlane.writeFile(path, text, 0o600);
  }
  for (const machine of [controlPlane, ...workers]) {
    const { certificate, key } = await issued(times, kubernetes, await machine.readFile(KUBELET));
    await machine.exec(['sh', '-c', `cat >"$(readlink -f ${KUBELET})"`], { stdin: certificate + key });
  }
}
