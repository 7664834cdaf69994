import { parseEndpoint } from '../../../config/fields/address.ts';
import { controlPlaneCertificateFiles } from '../../../desired/cluster-keys.ts';
import { servedChain } from '../../../desired/company-ca.ts';
import { controlPlaneEndpoint, kubeadmClusterOf } from '../../../desired/kubeadm-cluster.ts';
import { API_SERVER_CERTIFICATE } from '../../../desired/node-certificates.ts';
import { serviceAddresses } from '../../../desired/service-addresses.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { tryParseCertificate } from '../../../model/x509.ts';
import { ISSUED, kubeadmCertificates } from '../../../ports/commands/kubeadm/kubeadm.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import type { ClusterKeyName } from '../../../ports/vault.ts';
import { withFields } from '../../../render/fields.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { factOf } from '../../../state/fact.ts';
import { readAt } from '../../../state/keys/certificates.ts';
import { leafLacks } from '../../../state/keys/key-files.ts';
import { expiryIfRenewalDue } from '../../../state/keys/renewal.ts';
import { lastApplied } from '../../../state/last-applied.ts';
import { certifiedNames, endpointChange } from '../../../state/network/endpoint-change.ts';
import { formerNames } from '../../../state/network/former-endpoint.ts';
import { verdictFor } from '../../lib/compare.ts';
import { type FormerParams, formerParams } from '../../lib/params.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { runPhase } from '../kubeadm/run-kubeadm.ts';
import { issuingConfig } from './company-ca.ts';

/**
 * Issues the API server's certificate for kubeadm's own names and addresses, and for those in cluster.yaml. Also issues the API server's client certificates
 * that are missing or about to expire. The API server loads new certificates without a restart.
 */
export const apiServerCertificate = defineStep<FormerParams, FormerParams>({
  kind: 'api-server-certificate',
  risk: 'safe',
  attempts: 2,
  parse: formerParams,
  title: ({ former }, on) =>
    former === 'drop'
      ? `remove the old endpoint from the API server’s certificate on ${on}`
      : `issue the API server’s certificates on ${on} for the names in cluster.yaml`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: ({ former }, view, on) =>
    verdictFor(
      former === 'drop' ? keptNames(view, on).map(without) : toIssue(view, on).flatMap(({ changes }) => changes),
    ),
  apply: ({ former }, ctx, view, on) =>
    former === 'drop'
      ? issueCertificates(ctx, view, on, ['apiserver'], [])
      : issueCertificates(
          ctx,
          view,
          on,
          toIssue(view, on).map(({ name }) => name),
        ),
});

/** Runs kubeadm to issue certificates. `names` has kubeadm's name for each certificate, such as `apiserver`. */
export async function issueCertificates(
  ctx: StepContext,
  view: View,
  on: HostId,
  names: readonly string[],
  kept = keptNames(view, on),
): Promise<void> {
  const { desired } = view;
  const byConfig = Map.groupBy(names, (name) =>
    issuingConfig(ctx, desired, on, name === 'front-proxy-client' ? 'front-proxy-ca' : 'kubernetes-ca'),
  );
  for (const [text, some] of byConfig) {
    const config = withNames(view, text, kept).replace(
      'kind: ClusterConfiguration\n',
      `$&certificatesDir: ${ISSUED}\n`,
    );
    await runPhase(ctx, 'init phase certs', kubeadmCertificates(some, config, servedChain(desired)));
  }
}

/** Returns the SANs that the machine's certificate has only for the clients of an old endpoint. */
function keptNames(view: View, on: HostId): readonly string[] {
  const lasting = [...kubeadmsOwn(view, on), ...kubeadmClusterOf(view.desired.config).apiServer.certSANs];
  return formerNames(view).filter((name) => !lasting.includes(name) && certifiedNames(view, on)?.includes(name));
}

/** Adds SANs to the ClusterConfiguration among kubeadm's documents. */
function withNames({ desired }: View, config: string, names: readonly string[]): string {
  if (names.length === 0) return config;
  const wanted = [...kubeadmClusterOf(desired.config).apiServer.certSANs, ...names];
  const change = (text: string): string =>
    /^kind: ClusterConfiguration$/m.test(text) ? withFields(text, [{ path: ['apiServer', 'certSANs'], wanted }]) : text;
  return config
    .split(/^---\n/m)
    .map(change)
    .join('---\n');
}

function without(name: string): Change {
  return { summary: `issue ${API_SERVER_CERTIFICATE} anew, without ${name}` };
}

/** Returns the certificates to issue, each with its name in kubeadm and the reasons. */
function toIssue(view: View, on: HostId): { name: string; changes: readonly Change[] }[] {
  if (!isControlPlane(view, on)) return [];
  const { text, entries } = factOf(view, on, 'files');
  return controlPlaneCertificateFiles
    .map(({ certPath, keyPath, issuer }) => {
      const found = text.get(certPath);
      const name = certPath.slice(certPath.lastIndexOf('/') + 1, -'.crt'.length);
      const hasKey = entries.some(({ path }) => path === keyPath);
      if (found === undefined || !hasKey) return { name, changes: [{ summary: `issue ${certPath}` }] };
      const ended =
        endOf(view, on, found, issuer) ?? leafLacks(view, on, found, issuer, certPath === API_SERVER_CERTIFICATE);
      if (ended !== null) return { name, changes: [{ summary: `issue ${certPath} anew: ${ended}` }] };
      return { name, changes: certPath === API_SERVER_CERTIFICATE ? nameChanges(view, on, found) : [] };
    })
    .filter(({ changes }) => changes.length > 0);
}

/**
 * Returns why a certificate has to be renewed; null when no renewal is needed. With expired certificates, clients cannot connect to the API server, and the API
 * server cannot connect to kubelets. The cluster does not recover without new certificates.
 */
function endOf(view: View, on: HostId, text: string, issuer: ClusterKeyName): string | null {
  const certificate = tryParseCertificate(text);
  if (certificate === null) return null;
  if (Date.parse(certificate.notAfter) <= readAt(view, on)) return `it expired at ${certificate.notAfter}`;
  const ends = expiryIfRenewalDue(
    view,
    on,
    certificate,
    view.desired.clusterKeys.get(issuer) ?? null,
    readAt(view, on),
  );
  return ends === null ? null : `it expires on ${ends}`;
}

function nameChanges(view: View, on: HostId, text: string): Change[] {
  const certificate = tryParseCertificate(text);
  // A file that is damaged or contains a CA certificate is not replaced, because keelson does not know who put it there. `status` reports the file.
  if (certificate === null || certificate.isCa) return [];
  const names = new Set([...certificate.dns, ...certificate.ips]);
  const wanted = new Set(kubeadmClusterOf(view.desired.config).apiServer.certSANs);
  const { endpoint } = view.desired;
  if (endpoint !== null && endpointChange(view) !== null) wanted.add(endpoint.host);
  const own = new Set([...kubeadmsOwn(view, on), ...keptNames(view, on)]);
  const former = (lastApplied(view)?.certSANs ?? []).filter((name) => !wanted.has(name) && !own.has(name));
  return [
    ...[...wanted]
      .filter((name) => !names.has(name))
      .map((name) => ({ summary: `issue ${API_SERVER_CERTIFICATE} anew, for ${name} too` })),
    ...former.filter((name) => names.has(name)).map(without),
  ];
}

/** Returns the names and addresses that kubeadm always adds to the API server's certificate. cluster.yaml may list them as well. */
function kubeadmsOwn(view: View, on: HostId): ReadonlySet<string> {
  const { name, address } = desiredNode(view, on);
  const { dnsDomain } = view.desired.config.spec.network;
  const service = ['kubernetes', 'kubernetes.default', 'kubernetes.default.svc', `kubernetes.default.svc.${dnsDomain}`];
  const endpoint = parseEndpoint(controlPlaneEndpoint(view.desired.config))?.host ?? '';
  return new Set([name, address, endpoint, ...service, serviceAddresses(view.desired.config).api]);
}
