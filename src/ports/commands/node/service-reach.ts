import { answerProblem, dnsQuestion } from '../../../model/dns.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../../command.ts';

/**
 * Tests whether a machine reaches the cluster's Services through its own kube-proxy and the pod network. Prints `api=ok` when the API's Service accepts a
 * connection, and `dns=HEX` with the first bytes of the answer to a DNS query over TCP (the length, then the header). Prints nothing for a Service that does
 * not answer in time.
 */
export function serviceReach(api: string, dns: string, name: string): ReadCommand {
  const text = shellFile(import.meta.url, './service-reach.sh');
  return readCommand('service-reach', script(text, [api, dns, question(name)]), { timeoutMs: 15_000 });
}

/** Like {@link serviceReach}, but it tests only the API's Service, and gives up after half a second. */
export function apiServiceReach(api: string): ReadCommand {
  return readCommand('service-reach', script(shellFile(import.meta.url, './service-reach.sh'), [api]));
}

export function reachesApi(stdout: string): boolean {
  return /^api=ok$/m.test(stdout);
}

export interface PodNeeds {
  /** The name to look up. */
  name: string;
  /** The DNS address that pods get. */
  dns?: string | undefined;
  /** The addresses of DNS pods on other nodes. */
  peers?: readonly string[];
  /** The addresses of the DNS servers that should pass queries on to the name servers in `resolvConf`. */
  forwarders?: readonly string[];
  resolvConf?: string;
  /** The paths of the programs that containerd calls to start a pod. */
  plugins?: readonly string[];
  /** The uid of a pod, from whose network namespace the queries are sent. Without it, they are sent from the host network. */
  pod?: string | undefined;
}

/**
 * Asks DNS servers for a name, all at once, and looks for what else pods need. Prints:
 * - `answer=ADDRESS|HEX` for each server, where HEX is as for {@link serviceReach}, or empty
 * - `mtu=ADDRESS|MTU|BYTES` for each peer that answers, where BYTES is the largest packet that has arrived
 * - `outside=resolves` if there are forwarders, and the machine's name servers answer a query for the root's NS records. `outside=ADDRESS` then follows for
 *   each forwarder that answers for the name, but fails that query. CoreDNS tests its name servers with the same query.
 * - `resolver=missing` if `resolvConf` does not exist, and `plugin=PATH` for each plug-in that is missing
 * - without `pod`, `hostPort=NAMESPACE|POD|PORTS` for each running pod whose host ports have no rule
 */
export function podReach({
  name,
  dns = '',
  peers = [],
  forwarders = [],
  resolvConf = '',
  plugins = [],
  pod = '',
}: PodNeeds): ReadCommand {
  const text = shellFile(import.meta.url, './pod-reach.sh');
  const args = [resolvConf, pod, question(name), plugins.join(' '), question('.'), forwarders.join(' '), dns, ...peers];
  return readCommand('pod-reach', script(text, args), { timeoutMs: 20_000 });
}

/** Returns the DNS query for a name, with each byte escaped as `\xNN`. */
function question(name: string): string {
  return Array.from(dnsQuestion(name), (byte) => `\\x${byte.toString(16).padStart(2, '0')}`).join('');
}

/** Returns one line for each Service that the machine does not reach. */
export function reachProblems(stdout: string): readonly string[] {
  const problems: string[] = [];
  if (!reachesApi(stdout)) problems.push('the Service kubernetes.default accepts no connection');
  const dns = dnsProblem(/^dns=(.*)$/m.exec(stdout)?.[1] ?? '');
  if (dns !== null) problems.push(`the cluster’s DNS ${dns}`);
  return problems;
}

/** Returns what is wrong with a DNS server, from the first bytes of its answer; null if it has resolved the name. */
export function dnsProblem(header: string): string | null {
  if (!/^[0-9a-f]{28}$/.test(header)) return 'does not answer';
  const problem = answerProblem(Uint8Array.from(header.match(/../g) ?? [], (hex) => Number.parseInt(hex, 16)));
  return problem === null ? null : `does not know kubernetes.default.svc (${problem})`;
}
