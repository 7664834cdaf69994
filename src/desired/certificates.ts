import { formatIp, parseIp } from '../model/ip.ts';
import type { ExtendedKeyUsage } from '../model/x509.ts';

const PKI = '/etc/kubernetes/pki';

/** The file modes that kubeadm gives certificates and keys, independent of the umask. */
export const CERTIFICATE_MODE = '644';
export const KEY_MODE = '600';

export type CertificateName = 'etcd-server' | 'etcd-peer' | 'etcd-healthcheck-client' | 'apiserver-etcd-client';

/** The desired state of a leaf certificate on a machine. etcd's certificates have no organization in their subject. */
export interface CertificateSpec {
  name: CertificateName;
  certPath: string;
  keyPath: string;
  commonName: string;
  ekus: readonly ExtendedKeyUsage[];
  /** The DNS names among the SANs, sorted and without duplicates. */
  dns: readonly string[];
  /** The IP addresses among the SANs: in kubeadm's order, without duplicates, in Go's notation. */
  ips: readonly string[];
}

/** The CA of etcd. `keyPath` is used with `pki.caKeyPlacement: first-host`. By default no machine has the CA's key. */
export const etcdCa = {
  name: 'etcd-ca',
  certPath: `${PKI}/etcd/ca.crt`,
  keyPath: `${PKI}/etcd/ca.key`,
  commonName: 'etcd-ca',
} as const;

interface TableRow {
  name: CertificateName;
  base: string;
  ekus: readonly ExtendedKeyUsage[];
  /** The certificate's common name: a fixed name, or `node` for the name of the machine. */
  commonName: string;
  /** Which list of configured SANs is added to the machine's own names. */
  sans: 'server' | 'peer' | 'none';
}

// The certificates are the same as in kubeadm: https://github.com/kubernetes/kubernetes/blob/v1.36.3/cmd/kubeadm/app/phases/certs/certlist.go
// etcd's server certificate is also a client certificate, because etcd's gRPC gateway uses it to connect to etcd's own client port.
const table: readonly TableRow[] = [
  { name: 'etcd-server', base: 'etcd/server', commonName: 'node', ekus: ['serverAuth', 'clientAuth'], sans: 'server' },
  { name: 'etcd-peer', base: 'etcd/peer', commonName: 'node', ekus: ['serverAuth', 'clientAuth'], sans: 'peer' },
  {
    name: 'etcd-healthcheck-client',
    base: 'etcd/healthcheck-client',
    commonName: 'kube-etcd-healthcheck-client',
    ekus: ['clientAuth'],
    sans: 'none',
  },
  {
    name: 'apiserver-etcd-client',
    base: 'apiserver-etcd-client',
    commonName: 'kube-apiserver-etcd-client',
    ekus: ['clientAuth'],
    sans: 'none',
  },
];

/** The paths of an etcd machine's leaf certificates and their keys. They are the same on every machine. */
export const certificateFiles: readonly { name: CertificateName; certPath: string; keyPath: string }[] = table.map(
  (row) => ({ name: row.name, ...filesOf(row) }),
);

function filesOf(row: TableRow): { certPath: string; keyPath: string } {
  return { certPath: `${PKI}/${row.base}.crt`, keyPath: `${PKI}/${row.base}.key` };
}

/** Returns the leaf certificates of one etcd machine. `sans` are additional names and addresses, like kubeadm's serverCertSANs and peerCertSANs. */
export function certificatesFor(
  host: { name: string; address: string },
  sans: { server: readonly string[]; peer: readonly string[] },
): CertificateSpec[] {
  return table.map((row) => ({
    name: row.name,
    ...filesOf(row),
    commonName: row.commonName === 'node' ? host.name : row.commonName,
    ekus: row.ekus,
    ...(row.sans === 'none' ? { dns: [], ips: [] } : subjectAltNames(host, sans[row.sans])),
  }));
}

/**
 * Returns the certificate with which the API server of a control plane connects to an external etcd. It has the same fields as the client certificates on
 * etcd's own machines.
 */
export function etcdClientCertificateOf(host: { name: string; address: string }): CertificateSpec {
  const spec = certificatesFor(host, { server: [], peer: [] }).find(({ name }) => name === 'apiserver-etcd-client');
  if (spec === undefined) throw new Error('the table has no client certificate');
  return spec;
}

function subjectAltNames(
  host: { name: string; address: string },
  extra: readonly string[],
): { dns: string[]; ips: string[] } {
  const dns = [host.name, 'localhost'];
  const ips = [host.address, '127.0.0.1', '::1'];
  for (const san of extra) (parseIp(san) === null ? dns : ips).push(san);
  // kubeadm sorts the names, but not the addresses (RemoveDuplicateAltNames in pkiutil).
  return { dns: [...new Set(dns)].sort(byteOrder), ips: [...new Set(ips.map(canonicalIp))] };
}

function canonicalIp(text: string): string {
  const bytes = parseIp(text);
  return bytes === null ? text : formatIp(bytes);
}

function byteOrder(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
