import type { Fields } from '../../model/fields.ts';
import { PEER_PORT } from '../../model/peer-port.ts';
import { type ConfigDraft, valueOr } from '../draft.ts';
import { parseEndpoint } from '../fields/address.ts';
import { LOCAL_ENDPOINT } from '../fields/local-endpoint.ts';
import { METRICS_PORTS } from '../fields/monitoring.ts';
import { memberRole } from '../members.ts';
import { type ClusterConfig, defaults, type Role } from '../schema.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import type { Path } from '../yaml/path.ts';
import { hostsWith } from './hosts.ts';
import type { ConfigRule } from './types.ts';

interface Taken {
  port: number;
  use: string;
}

/** The ports on which the kubelet listens on every machine: its health check on the loopback address, and its API. */
const kubeletPorts: readonly (Taken & { field: string })[] = [
  { field: 'healthzPort', port: 10_248, use: 'the health check of the kubelet' },
  { field: 'port', port: 10_250, use: 'the API of the kubelet' },
];

/** The ports that kube-proxy, the controller manager and the scheduler use on every control plane. */
const controlPlanePorts: readonly Taken[] = [
  { port: 10_249, use: 'the metrics of kube-proxy' },
  { port: 10_256, use: 'the health check of kube-proxy' },
  { port: 10_257, use: 'the controller manager' },
  { port: 10_259, use: 'the scheduler' },
];

function monitoringPorts({ spec }: ConfigDraft): readonly Taken[] {
  if (spec?.monitoring === undefined) return [];
  return (['haproxy', 'keelson'] as const).map((name) => ({
    port: METRICS_PORTS[name],
    use: `the metrics of ${name}`,
  }));
}

const names = ['client', 'peer', 'metrics'] as const;

export const portConflict: ConfigRule = (draft) => {
  const given = draft.spec?.etcd?.ports;
  const taken = portMap([...kubeletPorts, ...monitoringPorts(draft), ...sshPorts(draft, memberRole(draft.spec?.etcd))]);
  // Ports with their default value come first, so that a conflict is reported at the port that the user has set.
  const ordered = names.toSorted((a, b) => Number(given?.[a] !== undefined) - Number(given?.[b] !== undefined));
  return ordered.flatMap((name) => {
    const port = valueOr(given, name, defaults.ports[name]);
    const use = port === undefined ? undefined : taken.get(port);
    if (port !== undefined) taken.set(port, `the ${name} port of etcd`);
    return use === undefined ? [] : [problem(['spec', 'etcd', 'ports', name], port, use)];
  });
};

/** Finds conflicts of the API server's and haproxy's ports with other programs. A conflict between these two ports is left to the rule `loadBalancerPort`. */
export const controlPlanePortConflict: ConfigRule = (draft) => {
  const section = draft.spec?.controlPlane;
  if (section === undefined || hostsWith(draft, 'control-plane').length === 0) return [];
  const stacked = draft.spec?.etcd?.topology === 'stacked';
  const etcdPorts = names.map((name) => ({ port: defaults.ports[name], use: `the ${name} port of etcd` }));
  const taken = portMap([
    ...kubeletPorts,
    ...controlPlanePorts,
    ...monitoringPorts(draft),
    ...(stacked ? etcdPorts : []),
    ...localBalancerPorts(section.loadBalancer?.kind),
    ...sshPorts(draft, 'control-plane'),
  ]);
  const { loadBalancer, apiServerPort } = section;
  const apart = loadBalancer?.hosts === 'load-balancer';
  const endpoint = loadBalancer?.kind === 'haproxy-keepalived' ? parseEndpoint(section.endpoint ?? '') : null;
  const haproxy = endpoint === null ? undefined : (endpoint.port ?? apiServerPort);
  return [
    { path: ['spec', 'controlPlane', 'apiServerPort'], port: apiServerPort, taken },
    {
      path: ['spec', 'controlPlane', 'endpoint'],
      port: !apart && haproxy === apiServerPort ? undefined : haproxy,
      taken: apart ? portMap([...monitoringPorts(draft), ...sshPorts(draft, 'load-balancer')]) : taken,
    },
  ].flatMap((used) => {
    const use = used.port === undefined ? undefined : used.taken.get(used.port);
    return use === undefined ? [] : [problem(used.path, used.port, use)];
  });
};

/** Finds the ports in a host's kubelet settings that another listener on that host has. Port 0 switches a listener off. */
export function kubeletPortConflicts({ spec }: ClusterConfig, kubelet: Fields, host: string): readonly FieldProblem[] {
  const has = (role: Role): boolean => spec.hosts.some(({ name, roles }) => name === host && roles.includes(role));
  const apiServer = { port: spec.controlPlane?.apiServerPort ?? defaults.ports.apiServer, use: 'the API server' };
  const etcd = names.map((name) => ({ port: spec.etcd.ports[name], use: `the ${name} port of etcd` }));
  const passesFilesOn = spec.software.source === 'bundle' && spec.software.peerTransfer !== false;
  const sshPort = spec.hosts.find(({ name }) => name === host)?.ssh.port ?? spec.ssh.port;
  const taken = portMap([
    { port: sshPort, use: 'sshd' },
    ...(passesFilesOn ? [{ port: PEER_PORT, use: 'the transfer of a bundle’s files' }] : []),
    ...kubeletPorts.filter(({ field }) => kubelet[field] === undefined),
    ...(has('control-plane') ? [apiServer, ...controlPlanePorts] : []),
    ...(has(memberRole(spec.etcd)) ? etcd : []),
    ...localBalancerPorts(spec.controlPlane?.loadBalancer?.kind),
  ]);
  return kubeletPorts.flatMap(({ field, use }) => {
    const port = kubelet[field];
    if (typeof port !== 'number' || port === 0) return [];
    const other = taken.get(port);
    taken.set(port, use);
    return other === undefined ? [] : [problem([field], port, other)];
  });
}

/** Returns the SSH ports of the machines that have this role. */
function sshPorts(draft: ConfigDraft, role: Role): Taken[] {
  const common = valueOr(draft.spec?.ssh, 'port', defaults.sshPort);
  const ports = hostsWith(draft, role).map(({ sshPort }) => sshPort ?? common);
  return ports.flatMap((port) => (port === undefined ? [] : [{ port, use: 'sshd' }]));
}

function portMap(taken: readonly Taken[]): Map<number, string> {
  return new Map(taken.map(({ port, use }) => [port, use]));
}

function problem(path: Path, port: number | undefined, use: string): FieldProblem {
  return {
    code: 'config.port-conflict',
    path,
    message: `${port} is already used for ${use}`,
    action: 'choose another port',
  };
}

function localBalancerPorts(kind: string | undefined): readonly { port: number; use: string }[] {
  return kind === 'local' ? [{ port: LOCAL_ENDPOINT.port, use: 'the local load balancer' }] : [];
}
