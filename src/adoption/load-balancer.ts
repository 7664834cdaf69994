import { parseEndpoint } from '../config/fields/address.ts';
import { flagsOn, type Seen, seenIn } from '../facts/survey/cluster.ts';
import type { Survey } from '../facts/survey/types.ts';
import { parseIp } from '../model/ip.ts';
import { flagValue } from '../render/flags.ts';
import { isSameAddress } from '../state/network/virtual-ip.ts';

/** Whether the endpoint is the IP address and port of a load balancer, and not those of an API server itself. */
export function isBalanced(endpoint: string | undefined, survey: Survey): boolean {
  const { host = '', port = null } = parseEndpoint(endpoint ?? '') ?? {};
  const servers = seenIn(survey, 'control-plane');
  const listens = ({ address, seen }: Seen): boolean =>
    address === host && (port === null || String(port) === flagValue(flagsOn(seen, 'kube-apiserver'), 'secure-port'));
  if (parseIp(host) === null || servers.some(listens)) return false;
  // With one control plane, cluster.yaml accepts another address only as a load balancer's, and no endpoint survives that machine anyway.
  if (servers.length === 1) return true;
  const [holder, second] = servers.filter(({ seen }) =>
    [...(seen.node.addresses ?? [])].some((address) => isSameAddress(address, host)),
  );
  // Several machines have the same address if they announce it by BGP.
  return holder === undefined || second !== undefined || isVirtual(host, holder, survey);
}

/** Whether keepalived or kube-vip would move this address to another machine. kube-vip may serve only Services, so its pod has to name the address. */
function isVirtual(address: string, { seen }: Seen, { api }: Survey): boolean {
  const daemonSets = api.is === 'known' ? api.value.system.filter(({ kind }) => kind === 'DaemonSet') : [];
  const pods = [...seen.manifests.values(), ...daemonSets.map((one) => JSON.stringify(one))];
  const namesIt = (pod: string) => pod.split(/[^\w.:]+/).some((word) => isSameAddress(word, address));
  return (
    seen.keepalived?.active === 'active' ||
    pods.some((pod) => pod.includes('keepalived') || (pod.includes('kube-vip') && namesIt(pod)))
  );
}
