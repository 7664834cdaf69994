import { kubeadmConfigIn } from '../../adoption/draft.ts';
import { UNEMBED } from '../../adoption/refusals.ts';
import { parseGoDuration } from '../../config/fields/duration.ts';
import { KUBELET_CERTIFICATE } from '../../desired/node-certificates.ts';
import { paths } from '../../desired/paths.ts';
import { flagsOn, type Seen, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { minorOf } from '../../model/version.ts';
import { type ParsedCertificate, tryParseCertificate } from '../../model/x509.ts';
import { flagValue } from '../../render/flags.ts';
import { sinceIssue, type Validity } from '../../state/keys/renewal.ts';
import { expiryFindings, expiryText, urgencyOf } from '../common/certificates.ts';
import type { CertificateReport } from '../status/types.ts';
import { DAY_MS, fileName, hostsOf, serverVersions, unseenIn } from './common.ts';
import type { Answer, InspectInput } from './types.ts';

/** A certificate found on a machine. `path` is normally its file. If a server presents a certificate that is in no file, `path` is the server's name. */
export interface InspectedCertificate extends CertificateReport {
  /**
   * Says who renews it.
   * - `kubeadm`: `kubeadm certs renew`
   * - `kubelet`: the kubelet itself
   * - `embedded`: nobody; it is a kubelet's client certificate within kubelet.conf
   * - `unverified`: nobody; it is a kubelet's self-signed server certificate, which the API servers do not verify
   * - `served`: nobody; only the server's process still has it
   */
  kind: 'kubeadm' | 'kubelet' | 'embedded' | 'unverified' | 'served' | 'ca' | 'other';
}

type Kind = InspectedCertificate['kind'];

const KUBELET_CONF = '/etc/kubernetes/kubelet.conf';
const SELF_SIGNED = '/var/lib/kubelet/pki/kubelet.crt';
const SIGNED = '/var/lib/kubelet/pki/kubelet-server-current.pem';
const OF_KUBEADM =
  /^(?:apiserver(?:-\w+-client)?|front-proxy-client|etcd\/(?:server|peer|healthcheck-client))\.crt$|\.conf$/;

const RESTART =
  'restart kube-apiserver, kube-controller-manager, kube-scheduler and etcd there: move their manifests out of the directory for 20 seconds';
const ACTIONS: Readonly<Record<Kind, string>> = {
  kubeadm: `On one machine at a time, run kubeadm certs renew all. Then ${RESTART}.`,
  kubelet:
    'The kubelet should have renewed it by now. Check that the clocks agree, and that a controller manager runs.',
  embedded: UNEMBED,
  unverified:
    'The API servers do not verify it, so only other clients may fail. To renew it, delete kubelet.crt and kubelet.key, and restart the kubelet.',
  served: 'Restart that server, on one machine at a time, so that it loads its certificate file again.',
  ca: 'A renewal does not extend a CA, and all that it has signed stops with it. Plan a new CA now.',
  other: 'kubeadm cannot renew these. Use the tool or the CA that has issued them.',
};

/** Returns all certificates, the first to expire first. */
export function certificatesIn({ survey, served }: InspectInput): readonly InspectedCertificate[] {
  const all = seenIn(survey).flatMap((machine) => {
    const shown = served.flatMap(({ host, server, pem }) => {
      const parsed = host === machine.id ? tryParseCertificate(pem ?? '') : null;
      return parsed === null ? [] : [{ path: server, parsed }];
    });
    // Lists each certificate once, under its first path. With Kubespray, /etc/kubernetes/pki is a symbolic link, so the same file is found under two paths.
    const same = Map.groupBy([...filesOn(machine), ...shown], ({ parsed }) => parsed.fingerprint256);
    return [...same.values()].flatMap((places) =>
      places.slice(0, 1).map(({ path, parsed }): InspectedCertificate => {
        const { subject, issuer, notBefore, notAfter } = parsed;
        return {
          host: machine.id,
          path,
          kind: kindOf(path, parsed, survey),
          subject: subject.text,
          issuer: issuer.text,
          notBefore,
          notAfter,
          daysLeft: Math.floor((Date.parse(notAfter) - Date.parse(survey.at)) / DAY_MS),
          served: places.some((place) => !place.path.startsWith('/')) ? true : null,
        };
      }),
    );
  });
  return all.toSorted((a, b) => a.notAfter.localeCompare(b.notAfter));
}

/** Returns a machine's certificates without those that nothing uses, such as a copy of admin.conf on a worker. */
function filesOn({ role, seen: { certificates } }: Seen): { path: string; parsed: ParsedCertificate }[] {
  return [...certificates].flatMap(([path, pem]) => {
    const isUsed =
      path === SELF_SIGNED ? !certificates.has(SIGNED) : role !== 'worker' || /\/kubelet[./]|\/ca\.crt$/.test(path);
    const parsed = isUsed ? tryParseCertificate(pem) : null;
    return parsed === null ? [] : [{ path, parsed }];
  });
}

function kindOf(path: string, { isCa }: ParsedCertificate, survey: Survey): Kind {
  if (!path.startsWith('/')) return 'served';
  if (path === KUBELET_CONF) return 'embedded';
  if (path === KUBELET_CERTIFICATE || path === SIGNED) return 'kubelet';
  if (path === SELF_SIGNED) {
    const verifies = ({ seen }: Seen) => flagValue(flagsOn(seen, 'kube-apiserver'), 'kubelet-certificate-authority');
    return seenIn(survey, 'control-plane').some(verifies) ? 'other' : 'unverified';
  }
  if (isCa) return 'ca';
  const name = fileName(path);
  const ca = name.includes('etcd') ? 'etcd/ca' : name.startsWith('front-proxy') ? 'front-proxy-ca' : 'ca';
  const hasKey = seenIn(survey).some(({ seen }) => seen.files.has(`${paths.pkiDirectory}/${ca}.key`));
  return OF_KUBEADM.test(name) && hasKey ? 'kubeadm' : 'other';
}

/** A certificate of these kinds is reported whenever it expires. */
const FAULTS: Partial<Record<Kind, string>> = {
  embedded: 'embeds a certificate that does not rotate, and without which the kubelet does not start',
  served: 'presents a certificate that none of its files has',
};

/** Returns the validity of a certificate that kubeadm has issued, counted from its time of issue. */
function lifeOf(leaf: Validity, survey: Survey): Validity {
  const ca = seenIn(survey, 'control-plane').flatMap(({ seen }) => seen.certificates.get(paths.kubernetesCa) ?? [])[0];
  const usual = parseGoDuration(String(kubeadmConfigIn(survey).certificateValidityPeriod)) ?? (365 * DAY_MS) / 1000;
  return sinceIssue(leaf, tryParseCertificate(ca ?? ''), usual, Date.parse(survey.at));
}

/** The limits are earlier than those of `keelson status`, because these certificates are renewed by hand. */
function severityOf(one: InspectedCertificate, survey: Survey): Finding['severity'] | null {
  const [{ kind, notAfter }, now] = [one, Date.parse(survey.at)];
  if (kind === 'unverified') return Date.parse(notAfter) <= now ? 'info' : null;
  const days = kind === 'ca' ? { warning: 365, error: 90 } : { warning: 90, error: 30 };
  return (
    urgencyOf(kind === 'kubeadm' ? lifeOf(one, survey) : one, now, days, kind === 'kubelet') ??
    (kind in FAULTS ? 'warning' : null)
  );
}

/**
 * Finds control planes whose certificates were renewed without a restart. The controller manager and the scheduler read their certificates only at start-up,
 * and keelson cannot ask them which ones they use. So it checks whether the controller manager's certificate was issued after the machine's API server started.
 * `status` must not run this check: keelson's own renewal restarts these two components, and leaves the API server running.
 */
function renewedSinceStart(survey: Survey): readonly Finding[] {
  const stale = seenIn(survey, 'control-plane').filter(({ seen }) => {
    const leaf = tryParseCertificate(seen.certificates.get('/etc/kubernetes/controller-manager.conf') ?? '');
    const issued = leaf === null ? Number.NaN : Date.parse(lifeOf(leaf, survey).notBefore);
    // A certificate that seems to be from this moment lasts longer than usual, and its time of issue is unknown.
    return issued > (seen.node.serverStartedAt ?? Number.NaN) * 1000 && issued < Date.parse(survey.at);
  });
  if (stale.length === 0) return [];
  const message = `the certificates on ${hostsOf(stale)} were renewed after the API server had started, so the controller manager and the scheduler may still use the old ones`;
  const action = `If these pods have not been restarted since the renewal, ${RESTART}.`;
  return [finding('status.certificate-served', 'warning', message, { action })];
}

export function certificates(input: InspectInput): Answer {
  const { survey, served } = input;
  const [all, now] = [certificatesIn(input), Date.parse(survey.at)];
  // The summary names the first certificate to expire. Certificates that a kubelet renews itself are skipped, unless they are close to expiry.
  const first = all.find((one) => one.kind !== 'unverified' && (one.kind !== 'kubelet' || severityOf(one, survey)));
  const jobs = Map.groupBy(
    seenIn(survey).flatMap(({ id, seen }) =>
      seen.jobs.flatMap((job) => (job.does === 'renewal' ? { id, ...job } : [])),
    ),
    ({ name }) => name,
  );
  const silent = [...Map.groupBy(served, ({ server, pem }) => (pem === null ? server : ''))].filter(([name]) => name);
  const isOld = minorOf(serverVersions(survey)[0] ?? '') < 20;
  const judged = all.map((one) => ({
    ...one,
    name: fileName(one.path),
    severity: severityOf(one, survey),
    group: one.kind,
    fault: FAULTS[one.kind],
    // Up to 1.19, the command has another name.
    action: isOld ? ACTIONS[one.kind].replace('kubeadm certs', 'kubeadm alpha certs') : ACTIONS[one.kind],
  }));
  const renewal = jobs.size === 0 ? 'no renewal job found' : 'a renewal job was found';
  return {
    summary: first === undefined ? 'none could be read' : `the first ${expiryText(first, now)}; ${renewal}`,
    findings: [
      ...expiryFindings(judged, now),
      ...renewedSinceStart(survey),
      ...[...jobs].map(([name, on]) =>
        finding('inspect.job', 'info', `the cron job or timer ${name} on ${hostsOf(on)} seems to renew certificates`, {
          action: 'Check that this job succeeds, and that it restarts the control plane’s pods after a renewal.',
        }),
      ),
    ],
    unchecked: [
      ...(first === undefined ? ['the certificates: none is at kubeadm’s paths'] : []),
      ...unseenIn(survey, 'control-plane', 'etcd', 'worker'),
      ...(survey.api.is === 'unknown'
        ? ['other machines, because no API server lists them: add their addresses to the command']
        : []),
      ...silent.map(
        ([server, on]) => `what ${server} presents on ${hostsOf(on.map(({ host }) => ({ id: host })))}: no connection`,
      ),
    ],
  };
}
