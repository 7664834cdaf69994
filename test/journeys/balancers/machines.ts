import type { Machine } from '../../../lab/index.ts';
import { specOf, type TestCluster } from '../../e2e/harness.ts';
import { holderOf, virtualIpOf } from '../../e2e/nodes.ts';

export const CONTROL_PLANES = ['cp-0', 'cp-1'];
export const BALANCERS = ['lb-0', 'lb-1', 'lb-2', 'lb-3'];
/** This machine plays the user's load balancer and a stranger on the network, until cluster.yaml lists it near the end. */
export const UNLISTED = 'lb-3';

export const HAPROXY_CONFIG = '/etc/haproxy/haproxy.cfg';
export const KEEPALIVED_CONFIG = '/etc/keepalived/keepalived.conf';

/** The API may be unreachable for this long while the virtual IP moves. */
export const LONGEST_GAP_MS = 10_000;

/** Returns the output of a line of shell, whatever its exit code. */
export async function outputOf(machine: Machine, line: string): Promise<string> {
  return (await machine.exec(['sh', '-c', line], { allowFailure: true })).stdout.trim();
}

/** Returns the states of haproxy and keepalived as services, which is one word if both have the same. */
export function servicesOn(machine: Machine): Promise<string> {
  return outputOf(machine, 'systemctl is-active haproxy keepalived | sort -u');
}

/** Returns what a client on this machine gets from the API, by default at the endpoint in cluster.yaml. */
export function readyz(
  cluster: TestCluster,
  from: string,
  endpoint: string = specOf(cluster).controlPlane.endpoint,
): Promise<string> {
  return outputOf(cluster.machine(from), `curl -sk --max-time 3 https://${endpoint}/readyz`);
}

export function holders(cluster: TestCluster): Promise<string[]> {
  return holderOf(cluster, virtualIpOf(cluster.lab));
}

/** Runs `meanwhile` while the unlisted machine has the virtual IP. */
export async function withStranger(cluster: TestCluster, meanwhile: () => Promise<void>): Promise<void> {
  const change = (verb: string) =>
    cluster.machine(UNLISTED).exec(['ip', 'addr', verb, `${virtualIpOf(cluster.lab)}/24`, 'dev', 'host0']);
  await change('add');
  try {
    await meanwhile();
  } finally {
    await change('del');
  }
}
