import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import type { Clock } from '../../ports/clock.ts';
import type { EtcdAdmin, Reply } from '../../ports/etcd-admin.ts';
import type { Rotation, RotationState } from '../../ports/rotation.ts';
import { ports } from '../render/names.ts';
import { formOfPod } from '../render/tls-form.ts';
import { isReady } from './conditions.ts';
import { memberEndpoint } from './members.ts';
import type { OldTrust } from './trust.ts';

/** The results of test connections to one TLS port of a ready member. */
export interface PortFact {
  pod: string;
  port: number;
  /** Whether the port accepts a client certificate from the other CA of the CA rotation: the one that does not sign at present. */
  acceptsOther: Reply<boolean>;
  /** The certificate that the port serves. It is read only in pass 2 (`issue`) of a CA rotation, which replaces it. */
  shown?: Reply<{ pem: string }>;
}

/** A rotation of the CA in the vault, and the members' progress in that rotation. */
export interface SetRotation extends Rotation {
  ports: readonly PortFact[];
}

export interface RotationPorts {
  /** An etcd client that authenticates with certificates of the vault's CAs. */
  asVault: Pick<EtcdAdmin, 'acceptsOther' | 'servedCertificate'>;
  clock: Pick<Clock, 'sleep'>;
}

const TRIES = 4;
const PAUSE_MS = 500;

export async function readSetRotation(
  { asVault, clock }: RotationPorts,
  { config, rotation, pods }: { config: EtcdClusterConfig; rotation: Rotation; pods: readonly KubeObject[] },
  signal: AbortSignal,
): Promise<SetRotation> {
  // Retries a failed request. `kubectl port-forward` exits when the pod is replaced, or when the pod resets a connection. The next connection then fails, and
  // only the one after it starts a new port forward.
  async function answer<T>(ask: () => Promise<Reply<T>>): Promise<Reply<T>> {
    for (let n = 1; ; n += 1) {
      const reply = await ask();
      if (reply.is === 'ok' || reply.reason === 'timeout' || n === TRIES) return reply;
      await clock.sleep(PAUSE_MS, signal);
    }
  }
  const read = pods.filter(isReady).flatMap((one) => {
    const { clients, peers } = formOfPod(one);
    const withTls = [...(clients === 'plain' ? [] : [ports.client]), ...(peers === 'tls' ? [ports.peer] : [])];
    return withTls.map(async (port): Promise<PortFact> => {
      const pod = one.metadata.name;
      const endpoint = { ...memberEndpoint(config, pod), port };
      const acceptsOther = await answer(() => asVault.acceptsOther(endpoint, signal));
      if (rotation.pass !== 'issue') return { pod, port, acceptsOther };
      return { pod, port, acceptsOther, shown: await answer(() => asVault.servedCertificate(endpoint, signal)) };
    });
  });
  return { ...rotation, ports: await Promise.all(read) };
}

/**
 * Returns the members that must restart because they trust the wrong CAs for the current pass of a CA rotation. In the pass `trust`, a member must accept both
 * CAs. In the pass `drop`, it must refuse the old one. The pass `issue` does not change the trusted CAs, so no member is returned for it.
 */
export function laggingIn({ pass }: RotationState, known: readonly PortFact[]): readonly OldTrust[] {
  if (pass === 'issue') return [];
  const wrong = known.filter(
    ({ acceptsOther }) => acceptsOther.is === 'ok' && acceptsOther.value !== (pass === 'trust'),
  );
  return [...new Set(wrong.map(({ pod }) => pod))].map((pod) => ({ pod, refuses: [] }));
}
