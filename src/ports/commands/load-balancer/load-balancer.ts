import { urlHost } from '../../../model/ip.ts';
import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';

/**
 * Prints `address=INTERFACE|ADDRESS/PREFIX` for each address of the machine.
 * `unused` is an address that no machine should have yet. If another machine on the network answers for that address, the command prints `taken=MAC`. This
 * takes 0.3 s.
 */
export function loadBalancerState(unused: string | null): ReadCommand {
  const text = shellFile(import.meta.url, './load-balancer-state.sh');
  return readCommand('load-balancer-state', script(text, [unused ?? '']));
}

/**
 * Listens for VRRP advertisements, multicast or unicast, for `seconds`. Prints `router=ID|ADDRESS` for each IPv4 virtual router that it hears. Prints nothing
 * for IPv6, or if perl is missing. The listener uses perl, because no other program that can listen to VRRP is installed on every Debian system.
 */
export function heardRouters(address: string, seconds: number): ReadCommand {
  return readCommand('heard-routers', listener(address, seconds));
}

/** Does the same as {@link heardRouters} during a run, but in a separate systemd unit, so that other steps need not wait for the machine's shell. */
export function listenForRouters(address: string, seconds: number): WriteCommand {
  return writeCommand('listen-for-routers', listener(address, seconds), { mayBeLong: true });
}

function listener(address: string, seconds: number): readonly [string, ...string[]] {
  const text = shellFile(import.meta.url, './heard-routers.sh');
  return script(text, [address, String(seconds)]);
}

/**
 * Probes an API endpoint, and prints one line:
 * - `refused`, `timed-out` or `unreachable|WHY`: no connection is possible.
 * - `silent`: no server with a certificate of the CA in `caFile` answers HTTP.
 * - `not-ready`: the API server reports that it is not ready.
 * - `answers`: the API server is ready.
 * - `answers|denied`: the API server refuses anonymous requests.
 */
export function probeEndpoint(host: string, port: number, caFile: string): ReadCommand {
  const at = `${urlHost(host)}:${port}`;
  const text = shellFile(import.meta.url, './probe-endpoint.sh');
  return readCommand('probe-endpoint', script(text, [host, String(port), at, caFile]));
}

/**
 * Disables servers in the running haproxy, which closes the connections to them. Call it before a reload: afterwards the socket belongs to the new haproxy
 * process, and the old process keeps its connections. Does nothing without perl.
 */
export function disableServers(socket: string, backend: string, servers: readonly string[]): WriteCommand {
  const text = shellFile(import.meta.url, './disable-servers.sh');
  return writeCommand('disable-servers', script(text, [socket, backend, ...servers]));
}

/**
 * Makes the machine's haproxy or keepalived validate a new configuration before it replaces the current one. keepalived also checks the script that the
 * configuration names.
 */
export function checkLoadBalancer(program: 'haproxy' | 'keepalived', candidate: string): WriteCommand {
  const text = shellFile(import.meta.url, './check-load-balancer.sh');
  return writeCommand('check-load-balancer', script(text, [program]), { stdin: candidate });
}

/** Prints the addresses of a name, each at the start of a line. Fails if the name has none. */
export function resolveName(name: string): ReadCommand {
  return readCommand('resolve-name', ['getent', 'ahosts', name]);
}

/**
 * Prints how the machine resolves the endpoint's name:
 * - `address=ADDRESS` if the name resolves.
 * - `template=PATH` if cloud-init writes /etc/hosts from that file at each boot, and the file lacks the name.
 * - `lostAtBoot=yes` if, in addition, only /etc/hosts knows the name.
 */
export function endpointName(name: string): ReadCommand {
  return readCommand('endpoint-name', script(shellFile(import.meta.url, './endpoint-name.sh'), [name.toLowerCase()]));
}
