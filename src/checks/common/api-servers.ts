import type { KubeServerFact } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import type { Symptom } from '../causes.ts';
import type { ApiServerReport } from '../status/types.ts';
import { joinWords, sanitizedLine } from '../text.ts';

type Readiness = Omit<ApiServerReport, 'host' | 'address'>;

/** Error codes that prove that the machine was reachable, but its API server was not ready. */
const NOT_READY: readonly string[] = ['kube.not-listening', 'kube.tls', 'kube.unauthorized', 'kube.answer'];

export function readinessOf(fact: KubeServerFact | undefined, isSeen: boolean): Readiness {
  if (fact?.is === 'ok')
    return { ready: fact.ready, failing: fact.failing, version: fact.version || null, problem: null };
  const problem = fact?.message ?? (isSeen ? 'it was not asked' : 'the machine cannot be looked at');
  // A failure without a code means that the API server itself has refused the request.
  const known = fact !== undefined && (fact.code === undefined || NOT_READY.includes(fact.code));
  return { ready: known ? false : null, failing: [], version: null, problem };
}

interface Server extends Readiness {
  host: HostId;
  /** Whether its machine has answered. */
  isSeen: boolean;
  /** The finding that quotes its last fatal message. */
  exits?: Symptom | undefined;
}

/** Finds API servers that are not ready. If the whole API is down, a server gets a finding of its own only if its logs show why. */
export function serverFindings(servers: readonly Server[], isUp: boolean): readonly Symptom[] {
  const single = servers.flatMap((server): Symptom[] => {
    const { host, ready, exits, isSeen } = server;
    if (ready === false && exits !== undefined) return [exits];
    if (ready === true || !isUp) return [];
    const why = troubleOf(server);
    if (ready === false)
      return [finding('status.api-server', 'error', `the API server on ${host} is not ready: ${why}`, { host })];
    // Another finding reports a machine that could not be reached.
    if (!isSeen) return [];
    const message = `cannot tell whether the API server on ${host} is ready: ${why}`;
    return [finding('status.api-server-unknown', 'error', message, { host })];
  });
  if (isUp) return single;
  const each = joinWords(servers.map((server) => `${server.host} (${troubleOf(server)})`));
  const unreached = `keelson cannot reach a ready API server through its SSH connections to the control planes: ${each}`;
  const none = servers.every(({ ready }) => ready === false)
    ? finding('status.no-api-server', 'error', `no API server is ready: ${each}`)
    : finding('status.api-server-unknown', 'error', unreached);
  return [{ ...none, on: servers.map(({ host }) => host) }, ...single];
}

function troubleOf({ failing, problem }: Readiness): string {
  if (problem !== null) return sanitizedLine(problem);
  return failing.length === 0 ? 'it does not say why' : `${joinWords(failing.map(sanitizedLine))} failed`;
}
