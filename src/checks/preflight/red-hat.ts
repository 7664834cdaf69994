import { podSubnetsOf } from '../../config/fields/network.ts';
import { overlap, parsePrefix } from '../../config/fields/prefix.ts';
import { joinWords } from '../text.ts';
import { ofEachHost } from './types.ts';

/** firewalld rejects packets between pods, even if all ports are open, unless one of its zones trusts the pod network. */
export const firewalld = ofEachHost('check.firewalld', ({ id, view, node, preflight }, say) => {
  const trusted = preflight.fitness?.firewalldTrusts;
  if (node === null || trusted === undefined) return [];
  const pods = podSubnetsOf(view.desired.config.spec.network);
  const distrusted = pods.filter((subnet) => !trusted.some((source) => isWithin(subnet, source)));
  if (distrusted.length === 0) return [];
  const machines = view.desired.machines.map(({ address }) => address).filter((address) => !trusted.includes(address));
  const sources = [...distrusted, ...machines.slice(0, MOST_MACHINES)].map((one) => `--add-source=${one}`);
  const more = machines.length > MOST_MACHINES ? ' do the same for each other machine, or for their network;' : '';
  return [
    say(
      'warning',
      `firewalld on ${id} does not trust the pod network ${distrusted.join(' and ')}, and may reject what pods send`,
      `To accept packets from pods and from the machines of the cluster, run on every node: firewall-cmd --permanent --zone=trusted ${sources.join(' ')};${more} then firewall-cmd --reload.`,
    ),
  ];
});

/** The maximum number of machine addresses in the suggested firewall command. A longer command would be hard to read. */
const MOST_MACHINES = 5;

function isWithin(subnet: string, source: string): boolean {
  const [inner, outer] = [parsePrefix(subnet), parsePrefix(source)];
  return inner !== null && outer !== null && outer.bits <= inner.bits && overlap(outer, inner);
}

/** The ports of the type `http_port_t`, to which SELinux lets keepalived's check connect. Source: keepalived.te of fedora-selinux/selinux-policy. */
const HTTP_PORTS = [80, 81, 443, 488, 8008, 8009, 8443, 9000];

export const selinux = ofEachHost('check.selinux', ({ id, view, node, preflight }, say) => {
  const { loadBalancer } = view.desired;
  const keepalivedNeeds = loadBalancer !== null && !HTTP_PORTS.includes(loadBalancer.port);
  const off = (preflight.booleansOff ?? []).filter((name) => keepalivedNeeds || !name.startsWith('keepalived'));
  return [
    off.length > 0
      ? say(
          'error',
          `SELinux on ${id} denies the load balancer its connections: ${joinWords(off)} ${off.length === 1 ? 'is' : 'are'} off`,
          `On ${id}, run: setsebool -P ${off.map((name) => `${name}=1`).join(' ')}`,
        )
      : null,
    node !== null && preflight.fitness?.selinux === 'enforcing'
      ? say('warning', `SELinux is enforcing on ${id}; kubeadm’s documentation wants it permissive`)
      : null,
  ];
});
