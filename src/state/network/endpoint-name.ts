import { isLoopback } from '../../facts/survey/cluster.ts';
import type { View } from '../../facts/types.ts';
import { type Advice, advise, runOn } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { pathWord, word } from '../../model/shell-word.ts';
import { kubeletUsesProxy } from '../adoption/own-proxies.ts';
import { factIfKnown } from '../fact.ts';

/** Reports a node that does not resolve the endpoint's name, or will not after its next boot. */
export function unknownEndpointName(view: View, host: HostId): readonly Finding[] {
  const [name, fact] = [view.desired.endpoint?.host, factIfKnown(view.facts, host, 'endpointName')];
  if (name === undefined || !fact || (fact.address !== null && !fact.lostAtBoot)) return [];
  // A kubelet behind an installer's proxy on localhost needs no name.
  if (kubeletUsesProxy(view, host)) return [];
  const files = [...(fact.address === null ? ['/etc/hosts'] : []), ...(fact.template === null ? [] : [fact.template])];
  const details = { host, ...adding(view, host, name, files, fact.address) };
  if (fact.address === null)
    return [finding('endpoint.name', 'error', `${host} does not resolve the endpoint’s name ${name}`, details)];
  const message = `only /etc/hosts on ${host} knows the endpoint’s name ${name}, and cloud-init rewrites that file at each boot: then the node cannot reach the API`;
  return [finding('check.next-boot', 'warning', message, details)];
}

function adding(view: View, host: HostId, name: string, files: readonly string[], own: string | null): Advice {
  const { loadBalancer, nodes } = view.desired;
  const known = nodes.flatMap((node) => factIfKnown(view.facts, node.host, 'endpointName')?.address ?? []);
  const address = own ?? loadBalancer?.virtualIp ?? known.find((one) => !isLoopback(one));
  const inDns = `Or put the name into the DNS that ${host} uses, and check that its name servers answer.`;
  if (address === undefined)
    return { action: `Add ${name} with the load balancer’s address to ${files.join(' and ')} on ${host}. ${inDns}` };
  const command = `echo ${word(`${address} ${name}`)} | tee -a ${files.map(pathWord).join(' ')}`;
  return advise`${runOn(host, command)}. ${inDns}`;
}
