import { endpointWatchers, holdersOf } from '../../desired/load-balancer.ts';
import { paths } from '../../desired/paths.ts';
import { HAPROXY, KEEPALIVED } from '../../desired/units.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark } from '../../model/mark.ts';
import { notJoined } from '../../state/etcd/new-member.ts';
import { factIfKnown, textOn } from '../../state/fact.ts';
import { endpointWord } from '../../state/network/endpoint.ts';
import { endpointChange } from '../../state/network/endpoint-change.ts';
import { hasAddress } from '../../state/network/virtual-ip.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { EndpointReport, StatusCheck, StatusInput } from './types.ts';

/** Returns the state of the API's endpoint. null when clients use the address of the only control plane. */
export function observeEndpoint(view: View): EndpointReport | null {
  const { endpoint, loadBalancer } = view.desired;
  if (endpoint === null) return null;
  const watchers = endpointWatchers(view.desired);
  const seenFrom = (host: HostId) => {
    return factIfKnown(view.facts, host, 'endpoint') ?? null;
  };
  // Prefer a control plane that cannot reach the endpoint, so that successful tests do not hide a failed one.
  const from = watchers.find((host) => seenFrom(host)?.is !== 'answers' && seenFrom(host) !== null) ?? watchers[0];
  const seen = from === undefined ? null : seenFrom(from);
  return {
    from: from ?? null,
    answers: seen === null ? null : seen.is === 'answers',
    problem: seen === null || seen.is === 'answers' ? null : endpointWord(seen),
    virtualIp: loadBalancer?.virtualIp ?? null,
    holders:
      loadBalancer === null ? [] : holdersOf(view.desired).filter((host) => holds(view, host, loadBalancer.virtualIp)),
    allAsked:
      loadBalancer !== null &&
      holdersOf(view.desired).every((host) => view.facts.hosts.get(host)?.balancer.is === 'known'),
  };
}

function holds(view: View, host: HostId, virtualIp: string): boolean {
  const fact = factIfKnown(view.facts, host, 'balancer');
  return fact !== undefined && hasAddress(fact, virtualIp);
}

/** Finds problems of the control plane endpoint. Returns nothing if the cluster does not exist yet. */
export const loadBalancer: StatusCheck = ({ view, kubernetes, strangers, logs }) => {
  if (kubernetes?.made !== true || kubernetes.reached === null) return [];
  const { endpoint, reached } = kubernetes;
  // Unknown MAC addresses that answer for the virtual IP are reported only if all machines were read. Otherwise one may belong to an unread machine.
  const usurpers = otherListedHolders(view);
  const unlisted = reached.allAsked && usurpers.length === 0 ? strangers : [];
  // A machine that has not joined has no local load balancer yet.
  const isSeen = ({ host }: Symptom): boolean =>
    host === undefined ||
    view.desired.config.spec.controlPlane?.loadBalancer?.kind !== 'local' ||
    !notJoined(view).includes(host);
  const on = [...holdersOf(view.desired), ...view.desired.controlPlanes.keys()];
  return [
    ...unlisted.map((mac): Symptom => ({ ...strangerFinding(mac, reached), isOwn: true })),
    ...(reached.holders.length === 0 ? [] : usurpers).map(
      (host): Symptom => ({ ...usurperFinding(host, reached), isOwn: true }),
    ),
    ...endpointFindings(endpoint, reached)
      .filter(isSeen)
      .map((found) => ({ ...found, on })),
    ...balancerFindings(view, logs),
  ];
};

/** Returns the nodes that have the virtual IP, although they do not belong to the load balancer. */
function otherListedHolders({ desired, facts }: View): readonly HostId[] {
  const { nodes, loadBalancer } = desired;
  const holders = holdersOf(desired);
  const has = (host: HostId) => factIfKnown(facts, host, 'node')?.addresses?.has(loadBalancer?.virtualIp ?? '');
  return nodes.map(({ host }) => host).filter((host) => !holders.includes(host) && has(host));
}

function usurperFinding(host: HostId, { virtualIp, holders }: EndpointReport): Finding {
  const message = `${host} has the virtual IP ${virtualIp}, which is also on ${joinWords(holders)}, although it does not belong to the load balancer`;
  const action = `On ${host}, run ip address flush to ${virtualIp}, and remove the address from whatever has set it there.`;
  return finding('status.virtual-ip', 'error', message, { host, action });
}

function strangerFinding(mac: string, { virtualIp, holders }: EndpointReport): Finding {
  const message = `a machine that cluster.yaml does not list (MAC ${mac}) has the virtual IP ${virtualIp}, which is also on ${joinWords(holders)}`;
  const action =
    'Switch that machine off, because some clients reach it instead of the right one. If it was removed from this cluster, run keelson hosts trust NAME=ADDRESS, then keelson reset NAME=ADDRESS.';
  return finding('status.virtual-ip', 'error', message, { action });
}

function endpointFindings(endpoint: string, report: EndpointReport): Symptom[] {
  const { from, answers, problem, virtualIp, holders, allAsked } = report;
  const found: Symptom[] = [];
  if (virtualIp !== null && holders.length > 1) {
    const message = `${joinWords(holders)} hold ${virtualIp} at the same time: they do not receive VRRP packets from each other`;
    found.push({ ...finding('status.virtual-ip', 'error', message), isOwn: true });
  }
  if (virtualIp !== null && holders.length === 0 && allAsked)
    found.push(
      finding('status.virtual-ip', 'error', `no machine of the load balancer holds ${virtualIp}`, {
        action:
          'Run keelson apply, which starts keepalived or kube-vip where it is stopped. A machine takes the virtual IP only while its health check passes.',
      }),
    );
  if (answers === false) {
    const where = from === null ? {} : { host: from };
    found.push(finding('status.endpoint', 'error', `${endpoint}, as seen from ${from}: ${problem}`, where));
  }
  return found;
}

/** Finds machines on which haproxy or keepalived does not run. This fault would otherwise stay unnoticed until the machine with the virtual IP fails. */
function balancerFindings(view: View, logs: StatusInput['logs']): Finding[] {
  const { desired, facts } = view;
  if (desired.loadBalancer?.kind !== 'haproxy-keepalived' || desired.loadBalancer.runs.as !== 'service') return [];
  return desired.loadBalancer.hosts.flatMap(({ host }): Finding[] => {
    const units = factIfKnown(facts, host, 'units');
    // The load balancer of a new endpoint has no clients before `apply` has set it up.
    const isAwaited = endpointChange(view) === 'wanted' && !hasMark(textOn(view, host, paths.keepalivedConfig));
    if (units === undefined || isAwaited) return [];
    const idle = [HAPROXY, KEEPALIVED].filter((name) => units.get(name)?.active !== 'active');
    if (idle.length === 0) return [];
    const [error] = idle.flatMap((name) => logs.get(host)?.errors.get(name) ?? []);
    const message = `${joinWords(idle)} on ${host} ${idle.length === 1 ? 'does' : 'do'} not run: ${error === undefined ? 'this machine cannot hold the virtual IP' : sanitizedLine(error)}`;
    return [finding('status.load-balancer', 'error', message, { host })];
  });
}
