import { asWritten } from '../../../config/defaults.ts';
import { goDurationSeconds } from '../../../config/fields/duration.ts';
import { CERTIFICATE_MODE, KEY_MODE } from '../../../desired/certificates.ts';
import { chainOf, signerOf } from '../../../desired/key-rotation.ts';
import { KUBELET_SERVING } from '../../../desired/kubelet-serving.ts';
import { paths } from '../../../desired/paths.ts';
import { KUBELET } from '../../../desired/units.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { certificatesIn } from '../../../model/trusted.ts';
import { minorOf } from '../../../model/version.ts';
import { chainsTo, tryParseCertificate } from '../../../model/x509.ts';
import type { LeafSpec } from '../../../ports/issuer.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { desiredNode } from '../../../state/cluster-view.ts';
import { factIfKnown, factOf, isUp, newerThan } from '../../../state/fact.ts';
import { readAt } from '../../../state/keys/certificates.ts';
import { expiryIfRenewalDue } from '../../../state/keys/renewal.ts';
import { restartReplacesPods } from '../../../state/nodes/pod-cgroup.ts';
import { workersBehind } from '../../../state/software/workers-behind.ts';
import { blockedRestart, mustKeepPods } from '../../drain/displaced-pods.ts';
import { restartRisk, verdictFor } from '../../lib/compare.ts';
import { placeFiles } from '../../lib/place-files.ts';
import { defineStep, WRITES } from '../../lib/types.ts';
import { restartKubelet } from './restart-kubelet.ts';

const { certPath, keyPath } = KUBELET_SERVING;

/**
 * Signs a kubelet's serving certificate with the Kubernetes CA, so that API servers, metrics-server and Prometheus can verify it.
 * An existing private key is normally kept, so that only one file changes. It is replaced in two cases: during a rotation of stolen keys, and when the user
 * runs `certificates renew`.
 */
export const kubeletServing = defineStep({
  kind: 'kubelet-serving',
  traits: { mayWait: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  stops: (_params, view, on) =>
    view.desired.controlPlanes.has(on) && replacesPods(view, on) ? ['kube-apiserver'] : [],
  title: (_params, on) => `sign the serving certificate of ${on}’s kubelet`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'units' }, 'vault'],
  judge: (_params, view, on) => {
    const why = problemOf(view, on);
    const issued = why === null ? [] : [{ summary: `issue ${certPath}: ${why}`, [WRITES]: certPath }];
    const unit = factOf(view, on, 'units').get(KUBELET);
    const isUnread = unit !== undefined && isUp(unit) && newerThan(factOf(view, on, 'files'), certPath, unit.startedAt);
    if (!needsRestart(view, on) || (why === null && !isUnread)) return verdictFor(issued);
    const summary = `restart ${KUBELET}, which reads its serving certificate only when it starts`;
    return (
      blockedRestart(view, on) ??
      verdictFor([...issued, { summary }], replacesPods(view, on) ? restartRisk(view, on) : 'safe')
    );
  },
  apply: async (_params, ctx, view, on) => {
    if (problemOf(view, on) !== null) await issue(ctx, view, on);
    if (!needsRestart(view, on) || !isUp(factOf(view, on, 'units').get(KUBELET))) return;
    await mustKeepPods(ctx, view, on);
    await restartKubelet(ctx, view, on, configOn(view, on));
  },
});

/**
 * Whether the kubelet serves a new certificate without a restart. Before v1.36, it keeps the old one for clients that dial its IP address, as API servers do:
 * https://github.com/kubernetes/kubernetes/pull/133654
 */
export function reloadsCertificate({ desired, facts }: View, on: HostId): boolean {
  const installed = factIfKnown(facts, on, 'tools')?.get('kubelet')?.version;
  return minorOf(installed ? `v${installed}` : desired.config.spec.kubernetesVersion) >= 36;
}

/** A worker that is behind restarts only in its upgrade, after its drain. */
function needsRestart(view: View, on: HostId): boolean {
  return !reloadsCertificate(view, on) && !workersBehind(view).has(on);
}

function configOn(view: View, on: HostId): string {
  return factOf(view, on, 'files').text.get(paths.nodeKubeletConfig) ?? '';
}

function replacesPods(view: View, on: HostId): boolean {
  return configOn(view, on) !== '' && restartReplacesPods(view, on, configOn(view, on));
}

async function issue(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { public: certificate, key } = await ctx.vault.clusterKey('kubernetes-ca');
  const [ca, spec] = [{ certificate, key }, specOf(view, on)];
  const present = factOf(view, on, 'files').text.get(certPath) ?? '';
  const chain = chainOf(view.desired);
  const { keyRotation, renewal } = view.desired;
  if (tryParseCertificate(present) !== null && keyRotation?.stolen !== true && renewal === undefined) {
    const content = `${await ctx.pki.certify(spec, present, ca)}${chain}`;
    return placeFiles(ctx, view, on, [{ path: certPath, content, mode: CERTIFICATE_MODE }]);
  }
  const leaf = await ctx.pki.issue(spec, ca);
  await placeFiles(ctx, view, on, [
    { path: keyPath, content: leaf.key, mode: KEY_MODE },
    { path: certPath, content: `${leaf.certificate}${chain}`, mode: CERTIFICATE_MODE },
  ]);
}

function specOf(view: View, on: HostId): LeafSpec {
  const { name, address } = desiredNode(view, on);
  const { algorithm, autoRenew, leafValidity, caValidity } = view.desired.config.spec.pki;
  // `autoRenew` promises that no certificate expires between two runs of keelson. A worker cannot renew this certificate itself, so the certificate is valid as
  // long as the CA.
  const validitySeconds = goDurationSeconds(autoRenew === true ? caValidity : leafValidity);
  return { commonName: name, ekus: ['serverAuth'], dns: [name], ips: [address], algorithm, validitySeconds };
}

/** Returns why the certificate must be issued; null when it is right. */
function problemOf(view: View, on: HostId): string | null {
  const pem = factOf(view, on, 'files').text.get(certPath) ?? '';
  const [certificate, ca] = [tryParseCertificate(pem), signerOf(view.desired, 'kubernetes-ca')];
  if (certificate === null || !chainsTo(pem, ca)) return 'the current Kubernetes CA has not signed it';
  if (!pem.includes(chainOf(view.desired))) return 'clients of the old CA would refuse it';
  if (chainOf(view.desired) === '' && certificatesIn(pem).length > 1)
    return 'it no longer needs the chain to the old CA';
  const { name, address } = desiredNode(view, on);
  if (!certificate.dns.includes(name) || !certificate.ips.includes(address))
    return `it is not for ${name} at ${address}`;
  const ends = expiryIfRenewalDue(view, on, certificate, ca, readAt(view, on));
  if (ends !== null) return `it expires on ${ends}`;
  const caEnd = Date.parse(tryParseCertificate(ca)?.notAfter ?? '');
  const { autoRenew, caValidity } = view.desired.config.spec.pki;
  const lasts = Math.min(caEnd, Date.parse(certificate.notBefore) + goDurationSeconds(caValidity) * 1000);
  // A default restarts nothing. Such a kubelet gets its lasting certificate when the present one is due.
  if (needsRestart(view, on) && asWritten(view.desired.config).spec.pki.autoRenew !== true) return null;
  return autoRenew === true && Date.parse(certificate.notAfter) < lasts - DAY_MS ? 'no machine can renew it' : null;
}

const DAY_MS = 86_400_000;
