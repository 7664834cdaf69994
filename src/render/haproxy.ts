import { urlHost } from '../model/ip.ts';
import { MARK } from '../model/mark.ts';
import { staticPod } from './static-pod.ts';

export interface HaproxyServer {
  name: string;
  address: string;
  /** The API server's port. */
  port: number;
}

export interface HaproxyConfig {
  /** The port of the control plane's endpoint. */
  port: number;
  /** The ports of old endpoints that clients may still use. */
  formerPorts?: readonly number[];
  /** `both` opens one IPv6 socket for both families. `ipv4` opens no IPv6 socket: a kernel without IPv6 would refuse it. */
  families: 'ipv4' | 'ipv6' | 'both';
  /** The port of the API server on the same machine; absent when there is none. */
  apiPortHere?: number;
  servers: readonly HaproxyServer[];
  balance: 'roundrobin' | 'leastconn';
  maxConnections: number;
  /** The path that haproxy checks on each API server. When an API server shuts down, `/readyz` fails some seconds before `/healthz` does. */
  check: '/readyz' | '/healthz';
  /**
   * How haproxy runs. Only a service gets a user, a chroot and an admin socket in haproxy.cfg. In a pod, haproxy is not root by default. A pod needs no admin
   * socket, because keelson restarts the pod to make changes.
   */
  runsAs: 'service' | 'static-pod';
  /** The socket on which root can tell the service to disable a server, and to end the connections to that server. */
  socket: string;
  /** The loopback port for Prometheus' metrics; absent for none. */
  metricsPort?: number;
}

/** The backend's name in commands on the socket: `disable server kube-apiserver/cp-0`. */
export const HAPROXY_BACKEND = 'kube-apiserver';

/**
 * Returns haproxy.cfg for haproxy 2.4 or newer. haproxy forwards plain TCP, so the API servers terminate TLS.
 *
 * Source: "Creating Highly Available Clusters with kubeadm" and kubeadm's "Options for Software Load Balancing", with these corrections:
 * - `mode http` and its options are left out. All traffic is TCP, and in TCP mode haproxy warns about `forwardfor`.
 * - Idle connections are not closed after 35 s, because watches, `exec` and `logs` can be idle for longer. `timeout tunnel` applies once data has flowed in
 *   both directions, and equals the kubelet's limit for an idle `exec`. TCP keep-alive detects lost peers.
 * - An API server counts as down after two failed checks, one second apart. haproxy then closes its connections, so that clients reconnect.
 * - After a reload, the old haproxy process is stopped within a minute. That process no longer checks the API servers, and an open watch would keep it alive
 *   for ever. Connections to removed API servers do not last for that minute, because `disableServers` closes them before the reload.
 *
 * haproxy's health checks use no client certificate. An API server that refuses anonymous requests therefore counts as down.
 */
export function haproxyConfig(config: HaproxyConfig): string {
  if (config.port === config.apiPortHere) {
    throw new Error(`haproxy cannot listen on port ${config.port}: the API server of the same machine does`);
  }
  const ports = [config.port, ...(config.formerPorts ?? [])];
  return `${MARK}
global
  log stdout format raw local0 info
  maxconn ${config.maxConnections}
  hard-stop-after 1m
${config.runsAs === 'service' ? service(config) : ''}
defaults
  mode tcp
  log global
  option tcplog
  option dontlognull
  option clitcpka
  option srvtcpka
  clitcpka-idle 60s
  srvtcpka-idle 60s
  option redispatch 1
  retries 2
  timeout queue 5s
  timeout connect 2s
  timeout client 30s
  timeout server 30s
  timeout client-fin 30s
  timeout server-fin 30s
  timeout tunnel 4h
  timeout check 2s

frontend control-plane-endpoint
${ports.map((port) => `  bind ${bindAddress({ ...config, port })}`).join('\n')}
  default_backend ${HAPROXY_BACKEND}

backend ${HAPROXY_BACKEND}
  balance ${config.balance}
  option log-health-checks
  option httpchk
  http-check connect ssl
  http-check send meth GET uri ${config.check}
  http-check expect status 200
  default-server check inter 1s fall 2 rise 2 verify none on-marked-down shutdown-sessions
${serverLines(config.servers)}${metrics(config)}`;
}

function metrics({ metricsPort }: HaproxyConfig): string {
  if (metricsPort === undefined) return '';
  return `
frontend metrics
  bind 127.0.0.1:${metricsPort}
  mode http
  maxconn 16
  no log
  http-request use-service prometheus-exporter
`;
}

function service({ socket }: HaproxyConfig): string {
  return `  user haproxy
  group haproxy
  chroot /var/lib/haproxy
  stats socket ${socket} mode 600 user root group root level admin
`;
}

function bindAddress({ families, port }: HaproxyConfig): string {
  if (families === 'ipv4') return `0.0.0.0:${port}`;
  return `[::]:${port} ${families === 'both' ? 'v4v6' : 'v6only'}`;
}

/** Returns a line for each server. `options` begins with a blank. */
export function serverLines(servers: readonly HaproxyServer[], options = ''): string {
  return servers
    .toSorted((a, b) => (a.name < b.name ? -1 : 1))
    .map(({ name, address, port }) => `  server ${name} ${urlHost(address)}:${port}${options}\n`)
    .join('');
}

/** Returns the names of the API servers in a haproxy.cfg. */
export function haproxyServers(config: string): readonly string[] {
  return haproxyBackends(config).map(({ name }) => name);
}

export function haproxyBackends(config: string): readonly HaproxyServer[] {
  return [...config.matchAll(/^ {2}server (\S+) \[?([^\s\]]+)\]?:(\d+)/gm)].map(
    ([, name = '', address = '', port]) => ({
      name,
      address,
      port: Number(port),
    }),
  );
}

/** Returns the ports on which a haproxy.cfg serves the API. */
export function haproxyPorts(config: string): readonly number[] {
  const [, binds = ''] = /^frontend control-plane-endpoint\n((?: {2}bind .*\n)+)/m.exec(config) ?? [];
  return (binds.match(/(?<=:)\d+(?=\s)/g) ?? []).map(Number);
}

export interface HaproxyPod {
  image: string;
  /** The port on which haproxy listens. */
  port: number;
  /** The path of haproxy.cfg on the machine. The file must be readable by all users, because haproxy does not run as root in its image. */
  configPath: string;
  /** The digest of haproxy.cfg. When the file changes, the kubelet replaces the pod, which then reads the new file. */
  configDigest: string;
}

/**
 * Returns haproxy's static pod, which uses the host network. Source: kubeadm's "Options for Software Load Balancing", with one difference: the liveness probe
 * checks haproxy's own port, not an API server behind it. Otherwise the kubelet would repeatedly kill haproxy while no API server runs, for example before
 * `kubeadm init`, and would delay its restart by up to five minutes.
 */
export function haproxyPod(pod: HaproxyPod): string {
  return staticPod({
    name: 'haproxy',
    configDigest: pod.configDigest,
    container: {
      image: pod.image,
      // Only root may listen on a port below 1024 in the machine's own network.
      ...(pod.port < 1024 ? { securityContext: { runAsUser: 0 } } : {}),
      livenessProbe: { tcpSocket: { port: pod.port }, periodSeconds: 5, failureThreshold: 8 },
    },
    files: [{ name: 'config', path: pod.configPath, mountPath: '/usr/local/etc/haproxy/haproxy.cfg', readOnly: true }],
  });
}
