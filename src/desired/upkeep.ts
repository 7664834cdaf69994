import { memberRole } from '../config/members.ts';
import type { HostId } from '../model/ids.ts';
import type { CertificateSpec } from './certificates.ts';
import { etcdClientCertificateOf } from './certificates.ts';
import type { OwnTimer } from './own-timers.ts';
import { paths } from './paths.ts';
import { roleOf } from './role-of.ts';
import type { Desired, DesiredMachine } from './types.ts';

type Duty = Exclude<OwnTimer['name'], 'backup'>;
interface Machines {
  machines: readonly Pick<DesiredMachine, 'id' | 'role'>[];
  config: {
    spec: { etcd: { topology: string; maintenance?: unknown }; pki: { autoRenew?: boolean | undefined } };
  };
}

/** Returns the scheduled work that a machine does by itself. */
export function dutiesOf({ config, machines }: Machines, on: HostId): readonly Duty[] {
  const { etcd, pki } = config.spec;
  const role = roleOf(machines, on);
  const isMember = role === memberRole(etcd);
  return [
    ...(etcd.maintenance !== undefined && isMember ? (['maintenance'] as const) : []),
    ...(pki.autoRenew === true && (isMember || role === 'control-plane') ? (['renewal'] as const) : []),
  ];
}

/**
 * Returns the certificates that a machine cannot renew by itself, because only the vault has their CA's key. These are the certificates from the CA of an
 * external etcd. `apply` puts their replacements on the machine in advance.
 */
export function certificatesOfVault(desired: Desired, on: HostId): readonly CertificateSpec[] {
  if (desired.config.spec.etcd.topology === 'stacked' || !dutiesOf(desired, on).includes('renewal')) return [];
  const member = desired.hosts.get(on);
  if (member !== undefined) return member.certificates;
  const node = desired.nodes.find(({ host }) => host === on);
  return node === undefined ? [] : [etcdClientCertificateOf(node)];
}

/**
 * Returns `spec` with its paths moved to `paths.nextCertificates`. The certificate's successor is issued in advance, and is stored in that directory until the
 * renewal.
 */
export function successorOf<T extends Pick<CertificateSpec, 'certPath' | 'keyPath'>>(spec: T): T {
  const waiting = (path: string): string => path.replace(paths.pkiDirectory, paths.nextCertificates);
  return { ...spec, certPath: waiting(spec.certPath), keyPath: waiting(spec.keyPath) };
}
