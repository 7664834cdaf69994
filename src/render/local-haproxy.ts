import { MARK } from '../model/mark.ts';
import { HAPROXY_BACKEND, type HaproxyServer, serverLines } from './haproxy.ts';

export interface LocalHaproxy {
  /** Each `address:port` on the node's loopback at which haproxy listens. */
  binds: readonly string[];
  servers: readonly HaproxyServer[];
  /** The socket on which root can disable a server. */
  socket: string;
}

/**
 * Returns the configuration of a node's own haproxy, for haproxy 2.4 or newer. It tells three cases apart, because all nodes react at once:
 *
 * - An API server that is shutting down gets no new connections, and keeps its present ones (`L7OKC`). It asks their clients to reconnect when it stops
 *   listening, so no request is cut off.
 * - A machine without power loses its connections by TCP itself, which a busy API server cannot delay: after two unanswered keep-alive probes, or when data
 *   stays unacknowledged for `tcp-ut`. That time is just over 2 s, because with 2 s a single lost probe would close a connection.
 * - An API server that is not ready, or hangs, loses its connections after five checks. Fewer would make every node reconnect and list again whenever the
 *   control plane is slow for a moment, which makes it slower still.
 *
 * Further choices:
 * - `balance random` spreads the nodes' first connections. In a round robin all kubelets would begin with the same API server.
 * - `tcp-ut` stands on each server's line, because haproxy 2.6 ignores it in `default-server`.
 * - `expose-fd listeners` lets haproxy 2.4 keep its listening socket through a reload. Later versions do that by themselves.
 */
export function localHaproxyConfig({ binds, servers, socket }: LocalHaproxy): string {
  return `${MARK}
global
  log stdout format raw local0 notice
  maxconn 2000
  nbthread 1
  hard-stop-after 1m
  user haproxy
  group haproxy
  chroot /var/lib/haproxy
  stats socket ${socket} mode 600 user root group root level admin expose-fd listeners

defaults
  mode tcp
  log global
  option dontlog-normal
  option dontlognull
  option srvtcpka
  srvtcpka-idle 1s
  srvtcpka-intvl 1s
  option redispatch 1
  retries 3
  timeout queue 5s
  timeout connect 1s
  timeout client 30s
  timeout server 30s
  timeout client-fin 30s
  timeout server-fin 30s
  timeout tunnel 4h
  timeout check 2s

frontend control-plane-endpoint
${binds.map((place) => `  bind ${place}\n`).join('')}  default_backend ${HAPROXY_BACKEND}

backend ${HAPROXY_BACKEND}
  balance random
  option log-health-checks
  option httpchk
  http-check connect ssl
  http-check send meth GET uri /readyz
  http-check expect error-status L7OKC ! string "[-]shutdown failed"
  http-check expect status 200
  default-server check inter 1s fall 5 rise 2 verify none on-marked-down shutdown-sessions
${serverLines(servers, ' tcp-ut 2100ms')}`;
}

/** Returns each `address:port` at which this configuration listens. */
export function localHaproxyBinds(config: string): readonly string[] {
  return config.match(/(?<=^ {2}bind )\S+/gm) ?? [];
}

/**
 * Returns the unit of a node's own haproxy. It leaves haproxy.service free for the machine's other work. The kubelet depends on it, so it starts before the
 * kubelet, stops after it, always starts again, and is protected from a lack of CPU and memory as containerd is.
 */
export function localHaproxyUnit(config: string): string {
  return `${MARK}
[Unit]
Description=Load balancer for the Kubernetes API on this node
After=network.target
Before=kubelet.service
StartLimitIntervalSec=0

[Service]
Type=notify
ExecStart=haproxy -Ws -f ${config}
ExecReload=haproxy -Ws -f ${config} -c -q
ExecReload=/bin/sh -c 'kill -USR2 $MAINPID'
KillMode=mixed
SuccessExitStatus=143
Restart=always
RestartSec=500ms
OOMScoreAdjust=-999
CPUWeight=1000

[Install]
WantedBy=multi-user.target
`;
}
