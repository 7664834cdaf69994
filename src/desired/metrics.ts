import { METRICS_PORTS } from '../config/fields/monitoring.ts';
import type { HostId } from '../model/ids.ts';
import { paths } from './paths.ts';
import type { Desired } from './types.ts';

const sources = ['etcd', 'controller-manager', 'scheduler', 'kube-proxy', 'haproxy', 'keelson'] as const;
export type MetricsSource = (typeof sources)[number];

/** The systemd units that serve one program's metrics at the machine's own address. */
export interface MetricsUnits {
  source: MetricsSource;
  socket: string;
  socketPath: string;
  servicePath: string;
}

export const metricsUnits: readonly MetricsUnits[] = sources.map((source) => {
  const name = `keelson-metrics-${source}`;
  // keelson's own metrics script runs once for each connection, so its service is a systemd template unit.
  const service = `${name}${source === 'keelson' ? '@' : ''}.service`;
  const [socketPath, servicePath] = [`${paths.unitDirectory}/${name}.socket`, `${paths.unitDirectory}/${service}`];
  return { source, socket: `${name}.socket`, socketPath, servicePath };
});

export interface MetricsPort extends MetricsUnits {
  address: string;
  port: number;
}

/** Returns the ports that `spec.monitoring` opens on a machine. */
export function metricsOn(desired: Desired, on: HostId): readonly MetricsPort[] {
  const { config, machines, hosts, nodes, loadBalancer } = desired;
  const { monitoring, etcd, network } = config.spec;
  const machine = monitoring === undefined ? undefined : machines.find(({ id }) => id === on);
  if (machine === undefined) return [];
  const isControlPlane = machine.role === 'control-plane';
  const runs: Record<MetricsSource, boolean> = {
    etcd: hosts.has(on),
    'controller-manager': isControlPlane,
    scheduler: isControlPlane,
    'kube-proxy': network.withoutKubeProxy !== true && nodes.some(({ host }) => host === on),
    haproxy: loadBalancer?.kind === 'haproxy-keepalived' && loadBalancer.hosts.some(({ host }) => host === on),
    keelson: isControlPlane || hosts.has(on),
  };
  const ports = { ...METRICS_PORTS, etcd: etcd.ports.metrics };
  return metricsUnits
    .filter(({ source }) => runs[source])
    .map((units) => ({ ...units, address: machine.address, port: ports[units.source] }));
}
