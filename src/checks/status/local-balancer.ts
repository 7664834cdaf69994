import { LOCAL_HAPROXY } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown } from '../../state/fact.ts';
import { isKnown } from '../../state/last-applied.ts';
import { hasLocalBalancer, listedServers } from '../../state/network/local-balancer.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** Finds nodes whose own haproxy does not run, or lacks a control plane. A node without one still waits for its first `apply`, which is only drift. */
export const localBalancers: StatusCheck = ({ view, logs }) =>
  (view.desired.localBalancer === null ? [] : view.desired.nodes)
    .filter(({ host }) => hasLocalBalancer(view, host))
    .flatMap(
      ({ host }) => stopped(view, host, logs.get(host)?.errors.get(LOCAL_HAPROXY)) ?? outdated(view, host) ?? [],
    );

function stopped({ facts }: View, host: HostId, error: string | undefined): Finding | null {
  const units = factIfKnown(facts, host, 'units');
  if (units === undefined || units.get(LOCAL_HAPROXY)?.active === 'active') return null;
  const why = error === undefined ? 'this node cannot reach the API' : sanitizedLine(error);
  return finding('status.load-balancer', 'error', `${LOCAL_HAPROXY} on ${host} does not run: ${why}`, { host });
}

/** A worker that was down while control planes joined or moved keeps its old list. */
function outdated(view: View, host: HostId): Finding | null {
  const listed = listedServers(view, host);
  if (listed === null) return null;
  const isListed = (address: string): boolean => listed.some((one) => one.address === address);
  const servers = view.desired.nodes.filter((node) => node.role === 'control-plane' && isKnown(view, node.host));
  const lacking = servers.filter(({ address }) => !isListed(address)).map(({ name }) => name);
  if (lacking.length === 0) return null;
  const leaving = view.desired.leaving.filter(({ role }) => role === 'control-plane');
  const isCutOff = ![...servers, ...leaving].some(({ address }) => isListed(address));
  const message = `the local load balancer on ${host} lacks the present address of ${joinWords(lacking)}${isCutOff ? ', so this node cannot reach the API' : ''}`;
  return {
    ...finding('status.load-balancer', isCutOff ? 'error' : 'warning', message, { host }),
    ...advise`To give it the present control planes, ${run('apply')}.`,
  };
}
