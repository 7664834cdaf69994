import { chainsTo } from '../../model/x509.ts';
import { laggingIn, type PortFact } from '../facts/rotation.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { podNames } from '../render/names.ts';
import { ownLeaves } from './certificates.ts';
import { etcdClusterFacts, isReady, podIn, whyMissing } from './set.ts';

/** Returns what remains to be done in the CA rotation's current pass. Empty when all Secrets are written and the pass is verified on every member. */
export function passLacks(view: EtcdClusterView): readonly string[] {
  const { rotation, ca, secrets } = etcdClusterFacts(view);
  if (rotation === null || ca === null) return [];
  const unwritten = ownLeaves(view).filter(({ secret }) => secrets.get(secret)?.ca !== ca);
  const away = podNames(view.desired.config).filter((pod) => !isReady(podIn(view, pod)));
  const lag = rotation.pass === 'drop' ? 'still accepts certificates of the dropped CA' : 'does not trust both CAs yet';
  return [
    ...unwritten.map(({ secret }) => `Secret ${secret} does not have the CAs of this pass`),
    ...away.map((pod) => `${pod} is not ready: ${whyMissing(view, pod)}`),
    ...laggingIn(rotation, rotation.ports).map(({ pod }) => `${pod} ${lag}`),
    ...rotation.ports.flatMap((port) => unproved(port, ca)),
  ];
}

function unproved({ pod, port, acceptsOther, shown }: PortFact, ca: string): string[] {
  const place = `${pod}, port ${port},`;
  if (acceptsOther.is === 'failed') return [`${place} does not answer: ${acceptsOther.message}`];
  if (shown?.is === 'failed') return [`${place} shows no certificate: ${shown.message}`];
  return shown === undefined || chainsTo(shown.value.pem, ca)
    ? []
    : [`${place} presents a certificate from the other CA`];
}
