import { urlHost } from '../../model/ip.ts';
import { MARK } from '../../model/mark.ts';
import { wholeShellFile } from '../../model/shell-file.ts';

/** Returns a socket unit for one address of the machine. With `perConnection`, systemd starts a new instance of the service for each connection. */
export function metricsSocket(what: string, address: string, port: number, perConnection: boolean): string {
  return `${MARK}
[Unit]
Description=Metrics of ${what}

[Socket]
ListenStream=${urlHost(address)}:${port}
FreeBind=yes
${perConnection ? 'Accept=yes\nMaxConnections=8\n' : ''}
[Install]
WantedBy=sockets.target
`;
}

/**
 * Returns the service that forwards a socket's connections to a program's loopback port. The program itself does not listen on the machine's address, because
 * kubeadm and kube-proxy accept only one listen address for all machines. Forwarding also means that enabling monitoring restarts neither etcd nor Kubernetes.
 */
export function forwardService(what: string, socket: string, loopback: string, port: number): string {
  return `${MARK}
[Unit]
Description=Forward requests for the metrics of ${what}
Requires=${socket}
After=${socket}

[Service]
ExecStart=/lib/systemd/systemd-socket-proxyd --connections-max=64 ${urlHost(loopback)}:${port}
DynamicUser=yes
`;
}

/** Returns the service that answers one request for keelson's own metrics. It runs as root to read the certificates, but without privileges, network or write access. */
export function answerService(script: string): string {
  return `${MARK}
[Unit]
Description=Answer a request for keelson's metrics
CollectMode=inactive-or-failed

[Service]
ExecStart=/bin/sh ${script}
StandardInput=socket
StandardError=journal
LogLevelMax=notice
RuntimeMaxSec=30
MemoryMax=64M
Nice=10
CapabilityBoundingSet=
NoNewPrivileges=yes
PrivateNetwork=yes
ProtectSystem=strict
`;
}

export function metricsScript(): string {
  return wholeShellFile(import.meta.url, './metrics.sh');
}
