import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { parseJson } from '../model/fields.ts';
import type { HostId, RunId } from '../model/ids.ts';
import type { KubeObject } from '../model/kube-object.ts';
import type { Clock } from './clock.ts';
import { type LockHolder, type LockHost, type LockState, MARK_HOLDS_MS } from './host.ts';
import type { KubeApi, KubeCreated, KubePatched, KubeRef } from './kube-api.ts';

export interface LeaseLockOptions {
  /** The name under which the Kubernetes API appears in messages and plans, in place of a machine's name. */
  id: HostId;
  /** The namespace of the Lease. */
  namespace: string;
  name: string;
  kube: Pick<KubeApi, 'get' | 'create' | 'mergePatch'>;
  clock: Clock;
}

const HOLDER = 'keelson.dev/holder';

interface Seen {
  state: LockState;
  /** Undefined when the Lease does not exist yet. */
  resourceVersion?: string | undefined;
}

/**
 * Implements the lock with a Lease. The API server compares the resourceVersion that was read with the current one, so only one of two runs takes the lock. The
 * Lease stays when the lock is released, because it stores the fencing number.
 */
export function leaseLock({ id, namespace, name, kube, clock }: LeaseLockOptions): LockHost {
  const ref: KubeRef = { apiVersion: 'coordination.k8s.io/v1', kind: 'Lease', namespace, name };

  async function look(signal: AbortSignal): Promise<Seen> {
    const got = await reached(id, () => kube.get({ on: id, signal }, ref));
    if (got.is === 'absent') return { state: { fence: 0, holder: null, last: null, units: [] } };
    if (got.is !== 'ok') throw refusedBy(id, name, got.message);
    return { state: stateOf(got.object), resourceVersion: got.object.metadata.resourceVersion };
  }

  /** Writes the Lease if it has not changed since it was read. */
  async function write(
    { resourceVersion }: Seen,
    fence: number,
    holder: LockHolder | null,
    signal: AbortSignal,
  ): Promise<'written' | 'changed'> {
    const call = { on: id, signal };
    const spec = { holderIdentity: holder?.run ?? '', leaseTransitions: fence };
    const annotations = { [HOLDER]: holder === null ? '' : JSON.stringify(holder) };
    const answer = await reached<KubeCreated | KubePatched>(id, () =>
      resourceVersion === undefined
        ? kube.create(call, { ...ref, metadata: { name, namespace, annotations }, spec })
        : kube.mergePatch(call, ref, { metadata: { resourceVersion, annotations }, spec }),
    );
    if (answer.is === 'ok') return 'written';
    if (answer.is === 'exists' || answer.is === 'conflict' || answer.is === 'absent') return 'changed';
    throw refusedBy(id, name, answer.message);
  }

  async function take(holder: LockHolder, insteadOf: RunId | null, signal: AbortSignal): Promise<'taken' | LockState> {
    const seen = await look(signal);
    const { fence, holder: old } = seen.state;
    const own = old?.run === holder.run;
    if (old !== null && !own && old.run !== insteadOf) return seen.state;
    if (holder.fence <= fence && !own) return seen.state;
    if ((await write(seen, holder.fence, holder, signal)) === 'written') return 'taken';
    return (await look(signal)).state;
  }

  return {
    id,
    state: async (signal) => (await look(signal)).state,
    mark: async (signal) => {
      const { fence, holder } = (await look(signal)).state;
      return { fence, run: holder?.run ?? null };
    },
    take,
    release: async (run, signal) => {
      const seen = await look(signal);
      if (seen.state.holder?.run === run) await write(seen, seen.state.fence, null, signal);
    },
    raise: async (fence, { run, seen: before }, signal) => {
      const seen = await look(signal);
      const { state } = seen;
      const moved = state.fence !== fence && state.fence > before;
      if (moved || (state.holder !== null && state.holder.run !== run)) return state;
      const written = await write(seen, Math.max(state.fence, fence), null, signal);
      if (written === 'changed') return (await look(signal)).state;
      await clock.sleep(MARK_HOLDS_MS, signal);
      return 'raised';
    },
    // On a machine, this waits for the systemd units that earlier runs have left running. With a Lease there is nothing to wait for, because every write is a
    // single API request.
    settleUnits: async () => [],
  };
}

/** Converts errors of an unreachable API to those of an unreachable machine, so that the engine waits for the API as it waits for a machine. */
async function reached<T>(host: HostId, call: () => Promise<T>): Promise<T> {
  try {
    return await call();
  } catch (thrown) {
    const error = asKeelsonError(thrown);
    const lost = ['kube.unreachable', 'kube.not-listening', 'kube.timeout'].includes(error.code);
    throw lost ? new KeelsonError('host.unreachable', error.message, { host, cause: error }) : thrown;
  }
}

function refusedBy(host: HostId, name: string, message: string): KeelsonError {
  return new KeelsonError(
    'kube.answer',
    `the API server refuses a request for keelson’s lock (Lease ${name}): ${message}`,
    {
      action: 'Your kubeconfig needs permission to read and write this Lease. Then run the same command again.',
      host,
    },
  );
}

function stateOf({ metadata, spec }: KubeObject): LockState {
  const { leaseTransitions = 0 } = (spec ?? {}) as { leaseTransitions?: number };
  const text = metadata.annotations?.[HOLDER] ?? '';
  return { fence: leaseTransitions, holder: text === '' ? null : holderIn(text), last: null, units: [] };
}

function holderIn(text: string): LockHolder | null {
  return parseJson(text) as LockHolder | null;
}
