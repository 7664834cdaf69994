import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { objectNames, podNames } from '../render/names.ts';
import {
  formOfPod,
  formOfSet,
  isSameIssuerTwice,
  nextForm,
  presentForm,
  type TlsForm,
  wantedForm,
} from '../render/tls-form.ts';
import { isCaNew, isOtherOutdated, type SecretFacts } from './certificates.ts';
import { hasLatest, isReady } from './conditions.ts';
import { type LateCertificate, lateCertificates, type Shows } from './members.ts';

interface Speaking {
  set: KubeObject | null;
  pods: readonly KubeObject[];
  secrets: SecretFacts;
  /** Whether the members must keep their current TLS settings for now, even if the configuration has changed. */
  isHeld: boolean;
  /** Whether a member still uses a certificate of the previous CA. */
  isLate: boolean;
}

/**
 * Returns the TLS settings that the etcd members get next. A TLS change has several stages. The next stage begins only when all members have completed the
 * current one.
 */
export function formAfter(config: EtcdClusterConfig, { set, pods, secrets, isHeld, isLate }: Speaking): TlsForm {
  const wanted = wantedForm(config);
  const [first] = pods;
  if (set === null) return first === undefined ? wanted : formOfPod(first);
  const now = presentForm(formOfSet(set), pods.map(formOfPod));
  const isSettled = podNames(config).every((name) => {
    const pod = pods.find(({ metadata }) => metadata.name === name);
    return isReady(pod) && hasLatest(set, pod);
  });
  if (isHeld || !isSettled) return now;
  const isOwn = wanted.issuers.includes(`Issuer/${objectNames(config).ca.name}`);
  const [present = '', other] = now.issuers;
  // The members are changing to a new CA, and already trust it. But cert-manager has since given that CA another key, so the members would reject the
  // certificates that it issues now. The change therefore starts again, with only the present issuer.
  if (isOwn && !isLate && other === wanted.issuers[0] && isOtherOutdated(config, secrets))
    return { ...now, issuers: [present] };
  return nextForm(now, wanted, isOwn && (isLate || isCaNew(config, secrets)));
}

/** Returns the members that still use a certificate of the previous CA. A member that trusts only the new CA would refuse them. */
export async function lateIn(
  etcd: Shows,
  config: EtcdClusterConfig,
  { set, ready, secrets }: { set: KubeObject | null; ready: readonly string[]; secrets: SecretFacts },
  signal: AbortSignal,
): Promise<readonly LateCertificate[]> {
  const tls = set === null ? null : formOfSet(set);
  return tls !== null && isSameIssuerTwice(tls) ? lateCertificates(etcd, { config, tls, secrets }, ready, signal) : [];
}
