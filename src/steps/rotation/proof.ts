import { clientEndpoint } from '../../facts/etcd.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { chainsTo } from '../../model/x509.ts';
import { chainIn } from '../../ports/rotation.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { refusesOther, rotationWorkLeft } from '../../state/keys/rotation.ts';

/**
 * Rejects unless every process uses the CAs that the current pass of the CA rotation requires. The check opens new connections to the client port and the peer
 * port of each member. The member must present a certificate from the signing CA. It must also accept or refuse certificates from the second CA, as the pass
 * requires.
 */
export async function verifyEtcdCas(ctx: StepContext, view: View): Promise<void> {
  const missing = [...rotationWorkLeft(view), ...(await Promise.all(asked(ctx, view))).flat()];
  if (missing.length === 0) return;
  throw new KeelsonError('rotate.not-proved', `this pass of the rotation is not complete: ${missing.join('; ')}`);
}

function asked({ etcd, signal, clock }: StepContext, { desired }: View): Promise<string[]>[] {
  const { rotation, caCertificate, members, config } = desired;
  if (rotation === undefined || caCertificate === null) return [];
  return members.flatMap((member) => {
    const client = clientEndpoint(desired, member);
    const peer = { ...client, port: config.spec.etcd.ports.peer };
    const ports = [
      { endpoint: client, show: etcd.servedCertificate },
      { endpoint: peer, show: etcd.servedPeerCertificate },
    ];
    return ports.map(async ({ endpoint, show }): Promise<string[]> => {
      const place = `${endpoint.host}, port ${endpoint.port},`;
      const [accepts, shown] = [await etcd.acceptsOther(endpoint, signal), await show(endpoint, signal)];
      if (accepts.is === 'failed') return [`${place} does not answer: ${accepts.message}`];
      if (shown.is === 'failed') return [`${place} shows no certificate: ${shown.message}`];
      const wanted = rotation.pass !== 'drop' && !refusesOther(rotation, clock.now());
      return [
        ...(accepts.value === wanted
          ? []
          : [`${place} ${wanted ? 'refuses' : 'accepts'} certificates of the other CA`]),
        ...(chainsTo(shown.value.pem, caCertificate) ? [] : [`${place} shows a certificate of the other CA`]),
        ...(shown.value.chain.join('').includes(chainIn(rotation)) ? [] : [`${place} shows no chain to the old CA`]),
      ];
    });
  });
}
