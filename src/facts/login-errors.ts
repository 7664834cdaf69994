import type { HostId } from '../model/ids.ts';
import type { Clock } from '../ports/clock.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import type { View } from './types.ts';

/**
 * An API server logs this line every 10 s until it has read the issuer's discovery document. Source: plugin/pkg/authenticator/token/oidc/oidc.go of
 * k8s.io/apiserver. The line begins with month, day and time, in UTC.
 */
const FAILED = /^E(\d\d)(\d\d) (\d\d:\d\d:\d\d)\.\d+ .*\] oidc authenticator: initializing plugin: (.*)$/;
/** Log lines older than this are ignored: the problem may be over, because the server logs nothing when it succeeds. */
const RECENT_MS = 60_000;
const LINES = 200;

/**
 * Returns why API servers cannot reach the issuer of `access.login`. No API reports this, so the end of each server's log is read. A log that cannot be read is
 * skipped, because it only helps to explain failed logins.
 */
export async function gatherLoginErrors(
  { desired, facts }: View,
  { kube, clock }: { kube: Pick<KubeApi, 'podLog'>; clock: Clock },
  signal: AbortSignal,
): Promise<ReadonlyMap<HostId, string>> {
  if (desired.config.spec.access?.login === undefined || facts.kube.is !== 'known') return new Map();
  const { servers, cluster } = facts.kube.value;
  const asked = desired.nodes.filter(({ host, name }) => {
    const server = servers.get(host);
    return server?.is === 'ok' && server.ready && cluster?.nodes.get(name)?.ready === true;
  });
  const found = await Promise.all(
    asked.map(async ({ host, name }): Promise<[HostId, string][]> => {
      const pod = { namespace: 'kube-system', name: `kube-apiserver-${name}` };
      const query = { container: 'kube-apiserver', tailLines: LINES };
      const log = await kube.podLog({ on: host, signal }, pod, query).catch(() => null);
      const machine = facts.hosts.get(host)?.machine;
      const now = clock.now().getTime() + (machine?.is === 'known' ? machine.value.clockSkewMs : 0);
      const error = log?.is === 'ok' ? recentLoginError(log.text, now) : null;
      return error === null ? [] : [[host, error]];
    }),
  );
  signal.throwIfAborted();
  return new Map(found.flat());
}

/**
 * Searches an API server's log for failed attempts to read the OIDC issuer's discovery document. Returns the last error; null when no attempt failed in the
 * minute before `now`.
 */
export function recentLoginError(log: string, now: number): string | null {
  const line = log.split('\n').findLast((one) => FAILED.test(one)) ?? '';
  const [, month, day, time, error = null] = FAILED.exec(line) ?? [];
  const at = Date.parse(`${new Date(now).getUTCFullYear()}-${month}-${day}T${time}Z`);
  return Math.abs(now - at) < RECENT_MS ? error : null;
}
