import { certificatesOf } from '../../checks/status/certificates.ts';
import type { CertificateReport } from '../../checks/status/types.ts';
import { authorityFiles, KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import type { Ports } from '../../engine/types.ts';
import { gatherServedByMembers } from '../../facts/etcd.ts';
import { gatherNodeCertificates } from '../../facts/node-certificates.ts';
import type { Finding } from '../../model/finding.ts';
import { unreached } from '../check.ts';
import { makePlan, type Subject } from '../run/run.ts';

/** A certificate on a machine, with the programs that use it. */
export interface ListedCertificate extends CertificateReport {
  usedBy: string;
  /** How the certificate is renewed: by `keelson apply` or by the kubelet. Null if it is not renewed, as for a CA. */
  renewedBy: 'apply' | 'kubelet' | null;
}

export interface CertificatesReport {
  cluster: string;
  /** The time of the report, in ISO 8601. */
  at: string;
  /** Sorted by expiry, the earliest first. */
  certificates: readonly ListedCertificate[];
  /** Why machines could not be read. Absent when all machines have answered. */
  unread?: readonly Finding[];
}

/** Lists the certificates on all machines that can be reached. Changes nothing. */
export async function readCertificates(
  { subject, ports }: { subject: Subject; ports: Ports },
  signal: AbortSignal,
): Promise<CertificatesReport> {
  const { view } = await makePlan(subject, ports, { kind: 'apply' }, signal);
  const hosts = new Map([...ports.machines].map(([id, machine]) => [id, machine.read]));
  const [served, ofNodes] = await Promise.all([
    gatherServedByMembers(view, ports.etcd, signal),
    gatherNodeCertificates(view, { hosts, kube: ports.kube, clock: ports.clock }, signal),
  ]);
  const at = ports.clock.now();
  const found = certificatesOf(view, at.getTime(), ofNodes, served);
  const unread = [...hosts.keys()].flatMap((host) => unreached(view, host));
  return {
    cluster: view.desired.cluster.name,
    at: at.toISOString(),
    certificates: found
      .map((one) => ({ ...one, usedBy: userOf(one.path), renewedBy: renewerOf(one.path) }))
      .toSorted((a, b) => Date.parse(a.notAfter) - Date.parse(b.notAfter)),
    ...(unread.length === 0 ? {} : { unread }),
  };
}

const users: Readonly<Record<string, string>> = {
  'etcd/server.crt': 'etcd, towards its clients',
  'etcd/peer.crt': 'etcd, towards its other members',
  'etcd/healthcheck-client.crt': 'health checks of etcd',
  'pki/apiserver-etcd-client.crt': 'API server, as a client of etcd',
  'pki/apiserver.crt': 'API server, towards everybody',
  'pki/apiserver-kubelet-client.crt': 'API server, as a client of kubelets',
  'pki/front-proxy-client.crt': 'API server, as a client of extension servers',
  'pki/kubelet.crt': 'kubelet, towards its clients',
  'kubernetes/admin.conf': 'administrators on the machine',
  'kubernetes/super-admin.conf': 'administrators, bypassing RBAC',
  'kubernetes/controller-manager.conf': 'controller manager',
  'kubernetes/scheduler.conf': 'scheduler',
};

function userOf(path: string): string {
  if (authorityFiles.has(path)) return 'everybody who trusts this CA';
  if (path === KUBELET_CERTIFICATE) return 'kubelet';
  return users[path.split('/').slice(-2).join('/')] ?? 'not known';
}

function renewerOf(path: string): ListedCertificate['renewedBy'] {
  if (authorityFiles.has(path)) return null;
  return path === KUBELET_CERTIFICATE ? 'kubelet' : 'apply';
}
