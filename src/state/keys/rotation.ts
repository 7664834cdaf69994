import { etcdCa, etcdClientCertificateOf } from '../../desired/certificates.ts';
import { certificatesOfVault, successorOf } from '../../desired/upkeep.ts';
import type { View } from '../../facts/types.ts';
import { hasExpired, mayCertifyCas } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import { chainsTo } from '../../model/x509.ts';
import { chainIn, type Rotation } from '../../ports/rotation.ts';
import { awaitsLastRestart } from '../etcd/cut-off-member.ts';
import { factOf, newerThan } from '../fact.ts';

/**
 * etcd's old CA may cross-sign the new CA only if it stays valid for at least this long. A CA rotation can stay unfinished for a while. If the old CA expired
 * in that time, members that trust only that CA would fail.
 */
const CROSS_SIGN_MS = 365 * 86_400_000;

/** Whether etcd's current CA can cross-sign the new one in a CA rotation. If so, members and API servers restart only in the rotation's last pass. */
export function canCrossSign({ desired, facts: { vault } }: View): boolean {
  const { caCertificate, config, hosts } = desired;
  // Cross-signing cannot work if a machine has the CA's key: kubeadm then issues leaf certificates there, without the cross-signed chain.
  if ([...hosts.values()].some(({ holdsCaKey }) => holdsCaKey)) return false;
  // A CA that the user supplies in `spec.pki.ca` is never cross-signed. The old CA's signature would bypass the constraints that a company has put on the
  // supplied CA.
  if (config.spec.pki.ca !== undefined || caCertificate === null || vault.is !== 'known') return false;
  return !hasExpired(caCertificate, new Date(Date.parse(vault.at) + CROSS_SIGN_MS)) && mayCertifyCas(caCertificate);
}

/**
 * Whether the member must restart to trust the right CAs for the current pass of a CA rotation. etcd reads its CAs only at start. A rotation has an old and a
 * new CA, and only one of them signs in each pass. keelson tests whether the member accepts a certificate from the CA that does not sign.
 */
export function memberLags(view: View, on: HostId): boolean {
  const { facts } = view;
  const { rotation } = view.desired;
  if (awaitsLastRestart(view, on)) return true;
  const endpoint = facts.etcd.is === 'known' ? facts.etcd.value.endpoints.get(on) : undefined;
  // A member that does not answer needs no extra restart for the rotation. It is unhealthy, so keelson restarts it in any case.
  if (rotation === undefined || endpoint === undefined || endpoint.status.is === 'failed') return false;
  if (facts.etcd.is === 'known' && refusesOther(rotation, new Date(facts.etcd.at))) return false;
  const trustsBoth = rotation.pass !== 'drop';
  const { acceptsOther } = endpoint;
  // keelson has not yet tested which CAs the member accepts, because the CA rotation only starts with this plan. The member still trusts only the old CA, so it
  // must restart unless the old CA cross-signs the new one.
  if (acceptsOther === undefined) return trustsBoth && rotation.cross === undefined;
  return acceptsOther.is === 'ok' && acceptsOther.value !== trustsBoth;
}

/**
 * Whether etcd members refuse keelson's test certificate regardless of which CAs they trust. This happens when the certificate or its issuer has expired. The
 * issuer is the rotation's other CA: the old or new CA that does not sign in the current pass.
 */
export function refusesOther({ other, lent, pass }: Rotation, now: Date): boolean {
  return hasExpired(other, now) || (lent !== undefined && pass !== 'trust' && hasExpired(lent, now));
}

/** Whether the API server must restart to trust etcd's current CAs, because it reads them only at start. */
export function serverLags(view: View, on: HostId): boolean {
  const { rotation, caCertificate, cluster, config, controlPlanes } = view.desired;
  if (caCertificate === null || !controlPlanes.has(on)) return false;
  // Outside a CA rotation, the API server can trust an outdated etcd CA in only one case. An external etcd was rebuilt from a backup (`seed`) with another CA,
  // while the control plane survived.
  if (rotation === undefined && (cluster.seed === null || config.spec.etcd.topology === 'stacked')) return false;
  // The pass `issue` of a CA rotation needs no restart: it only changes which of the two trusted CAs comes first.
  if (rotation?.pass === 'issue' || (rotation?.pass === 'trust' && rotation.cross !== undefined)) return false;
  // If the stacked etcd member must restart, the API server restarts with it and needs no separate restart.
  if (config.spec.etcd.topology === 'stacked' && memberLags(view, on)) return false;
  const files = factOf(view, on, 'files');
  const startedAt = factOf(view, on, 'node')?.serverStartedAt ?? 0;
  if (startedAt === 0) return false;
  return files.text.get(etcdCa.certPath) !== caCertificate || newerThan(files, etcdCa.certPath, startedAt);
}

/** Returns messages that describe what is still missing in the current rotation pass. The list is empty when every file and process is verified to be up to date. */
export function rotationWorkLeft(view: View): readonly string[] {
  const { desired, facts } = view;
  const { rotation, members, controlPlanes } = desired;
  if (rotation === undefined) return [];
  const endpoints = facts.etcd.is === 'known' ? facts.etcd.value.endpoints : new Map<HostId, never>();
  const ofMembers = members.flatMap(({ host }): string[] => {
    const acceptsOther = endpoints.get(host)?.acceptsOther;
    if (acceptsOther?.is !== 'ok') return [`etcd on ${host} does not report which CAs it trusts`];
    if (!memberLags(view, host)) return [];
    return [
      rotation.pass === 'drop'
        ? `etcd on ${host} still accepts certificates of the CA that is dropped`
        : `etcd on ${host} does not trust both CAs yet`,
    ];
  });
  const hosts = [...new Set([...members.map(({ host }) => host), ...controlPlanes.keys()])];
  return [...ofMembers, ...hosts.flatMap((host) => lackingFiles(view, host))];
}

function lackingFiles(view: View, on: HostId): string[] {
  const { desired, facts } = view;
  const { caCertificate, controlPlanes } = desired;
  const { files, node } = facts.hosts.get(on) ?? {};
  if (files?.is !== 'known' || (controlPlanes.has(on) && node?.is !== 'known') || caCertificate === null)
    return [`${on} does not report which certificates it has`];
  const { text } = files.value;
  const found: string[] = [];
  if (text.get(etcdCa.certPath) !== caCertificate)
    found.push(`${etcdCa.certPath} on ${on} has not been updated for this pass`);
  const own = desired.nodes.find(({ host }) => host === on);
  const leaves = desired.hosts.get(on)?.certificates ?? (own === undefined ? [] : [etcdClientCertificateOf(own)]);
  const next = certificatesOfVault(desired, on).map(successorOf);
  for (const { certPath } of [...leaves, ...next]) {
    const pem = text.get(certPath);
    if (pem === undefined) continue;
    if (!chainsTo(pem, caCertificate)) found.push(`another CA has signed ${certPath} on ${on}`);
    else if (!pem.includes(chainIn(desired.rotation))) found.push(`${certPath} on ${on} lacks the chain to the old CA`);
  }
  if (serverLags(view, on)) found.push(`the API server on ${on} has not started again since etcd’s CA changed`);
  return found;
}
