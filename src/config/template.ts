import { urlHost } from '../model/ip.ts';
import { addressFamily } from './fields/address.ts';
import { ipv6Networks } from './fields/network.ts';
import { clusterJsonSchema, type JsonSchema } from './json-schema.ts';
import { chartNetwork, type PodNetworkName } from './pod-networks.ts';
import { ofControlPlanes } from './rules/topology.ts';
import { API_VERSION, defaults, type Role } from './schema.ts';
import { fieldLines, type Given, valueLines, wrapped } from './yaml/commented.ts';
import { flow } from './yaml/flow.ts';

/** A machine of a new cluster. */
export interface HostAnswer {
  name: string;
  address: string;
  role: Role;
  /** Its name in the user's ssh_config. */
  alias?: string;
  /** Its own login. By default that of the cluster. */
  user?: string;
  port?: number;
}

/** The user's answers to `keelson init`. They are not validated here, so the caller must parse the generated file. */
export interface ClusterAnswers {
  name: string;
  /** The Kubernetes version, such as `v1.36.3`. */
  kubernetesVersion: string;
  hosts: readonly HostAnswer[];
  topology: 'external' | 'stacked';
  /** The control plane's endpoint: `api.example.com:6443`. By default it is the virtual IP. Several control planes without either get a load balancer on each node. */
  endpoint?: string;
  /** The virtual IP of haproxy and keepalived. Both run on the machines with the role load-balancer, or on the control planes if no machine has that role. */
  virtualIp?: string;
  user: string;
  sshPort?: number;
  identityFile?: string;
  proxyJump?: string;
  source: 'packages' | 'bundle' | 'preinstalled';
  /** The directory of the bundle. Used only with `source: bundle`. */
  bundle?: string;
  /** flannel's image, if the bundle lacks the one of the defaults. */
  flannelImage?: string | undefined;
  /** By default flannel. Cilium replaces kube-proxy. */
  podNetwork?: PodNetworkName;
  /** Whether the file also lists all remaining fields, commented out. */
  full?: boolean;
}

/** Returns a cluster.yaml with the answers filled in. A commented-out field has no space after its `#`, so removing the `#` sets the field. */
export function clusterTemplate(answers: ClusterAnswers): string {
  const shared = withSharedLogin(answers);
  return `${(answers.full === true ? fullLines(shared) : shortLines(shared)).join('\n')}\n`;
}

/** Makes a user or a port that all machines have that of the cluster. */
function withSharedLogin(answers: ClusterAnswers): ClusterAnswers {
  const [first, ...others] = answers.hosts;
  const user = others.every((host) => host.user === first?.user) ? first?.user : undefined;
  const sshPort = others.every((host) => host.port === first?.port) ? first?.port : undefined;
  return { ...answers, ...(user !== undefined && { user }), ...(sshPort !== undefined && { sshPort }) };
}

/** Returns what differs in a machine's login from `spec.ssh`, or undefined if nothing does. */
function ownLogin({ alias, user, port }: HostAnswer, shared: ClusterAnswers): Given | undefined {
  const login = defined({
    address: alias,
    user: user === shared.user ? undefined : user,
    port: port === (shared.sshPort ?? defaults.sshPort) ? undefined : port,
  });
  return Object.keys(login).length === 0 ? undefined : login;
}

/** The one thing that keelson cannot choose for a production cluster. The short template suggests it in a comment. */
const BACKUP_TARGET = 'backup: { to: [{ kind: folder, path: /mnt/nas/etcd }] }';

/** The comments of the short template, by the line that they explain. */
const REMARKS = new Map([
  [
    'kind: local',
    [
      'Each node reaches the API servers through a haproxy on its own loopback, so no address has to move.',
      'One address that also serves people needs init --virtual-ip, or later another kind and an endpoint here.',
    ],
  ],
]);

/** Returns a line of cluster.yaml, after the comment that explains it. */
export function withRemarks(line: string): string[] {
  const indent = line.slice(0, line.length - line.trimStart().length);
  return [...(REMARKS.get(line.trim()) ?? []).map((text) => `${indent}# ${text}`), line];
}

function shortLines(answers: ClusterAnswers): string[] {
  const spec = withoutUsual(givenSpec(answers));
  return [
    '# Next: keelson hosts trust, keelson check, keelson apply. keelson explain spec lists all fields.',
    ...valueLines({ apiVersion: API_VERSION, kind: 'Cluster', metadata: { name: answers.name } }, ''),
    ...valueLines({ spec }, '').flatMap(withRemarks),
    '  # The machines keep backups of their own. Remove the # to send them elsewhere too.',
    `  #${BACKUP_TARGET}`,
    answers.hosts.length === 0 ? '  hosts: []' : '  hosts:',
    ...answers.hosts.map((host) => {
      const { name, address, role } = host;
      return `    - ${flow(defined({ name, address, roles: [role], ssh: ownLogin(host, answers) }))}`;
    }),
  ];
}

/** Leaves out the login and the source of software that a cluster.yaml has without a line. */
function withoutUsual({ ssh, software, ...spec }: Given): Given {
  const { user, ...login } = ssh as Given;
  const own = {
    ssh: user === 'root' ? login : ssh,
    software: (software as Given).source === 'packages' ? {} : software,
  };
  const given = Object.entries(own).filter(([, section]) => Object.keys(section as Given).length > 0);
  return { kubernetesVersion: spec.kubernetesVersion, ...Object.fromEntries(given), ...spec };
}

/** Returns the lines of the full template, which shows every field with its purpose and its default or an example. */
function fullLines(answers: ClusterAnswers): string[] {
  const { properties = {} } = clusterJsonSchema();
  const { metadata = {}, spec = {} } = properties;
  return [
    '# A cluster as keelson makes and keeps it. Next: keelson hosts trust, keelson check, keelson plan, keelson apply.',
    '# Fields in comments show their default or an example; take away the # to set one.',
    `apiVersion: ${API_VERSION}`,
    'kind: Cluster',
    'metadata:',
    ...fieldLines(metadata, { name: answers.name }, '  '),
    'spec:',
    ...fieldLines(omitted(spec, answers), givenSpec(answers), '  '),
    ...hostLines(spec.properties?.hosts ?? {}, answers),
  ];
}

function givenSpec(answers: ClusterAnswers): Given {
  const { user, sshPort, identityFile, proxyJump, source, hosts, flannelImage } = answers;
  const chart = chartNetwork(answers.podNetwork);
  const hasProxy = chart?.replacesProxy !== true;
  const cni =
    chart?.cni(answers.kubernetesVersion) ?? (flannelImage === undefined ? undefined : { image: flannelImage });
  const network = {
    ...(addressFamily(hosts[0]?.address ?? '') === 'IPv6' ? ipv6Networks : {}),
    ...(hasProxy ? {} : { withoutKubeProxy: true }),
    ...(cni === undefined ? {} : { cni }),
  };
  return {
    kubernetesVersion: answers.kubernetesVersion,
    ssh: defined({ user, port: sshPort, identityFile, proxyJump }),
    software: defined({ source, bundle: source === 'bundle' ? (answers.bundle ?? './bundle') : undefined }),
    etcd: { topology: answers.topology },
    ...(endpointFor(answers) === undefined ? {} : { controlPlane: controlPlaneOf(answers) }),
    ...(isLocal(answers) ? { controlPlane: { loadBalancer: LOCAL_BALANCER } } : {}),
    ...(isEtcdAlone(answers) || Object.keys(network).length === 0 ? {} : { network }),
  };
}

function isEtcdAlone({ hosts, ...answers }: ClusterAnswers): boolean {
  return hosts.every(({ role }) => role === 'etcd') && endpointFor({ hosts, ...answers }) === undefined;
}

/** The port of haproxy when it runs on control planes, where the API server already uses 6443. */
const HAPROXY_PORT = 8443;

type Entrance = Pick<ClusterAnswers, 'endpoint' | 'virtualIp'> & { hosts: readonly Pick<HostAnswer, 'role'>[] };

/** Returns the endpoint that the user gave, or else builds one from the virtual IP. Returns undefined if cluster.yaml needs none. */
export function endpointFor({ endpoint, virtualIp, hosts }: Entrance): string | undefined {
  if (endpoint !== undefined || virtualIp === undefined) return endpoint;
  return `${urlHost(virtualIp)}:${hasOwnBalancers(hosts) ? defaults.ports.apiServer : HAPROXY_PORT}`;
}

export function controlPlaneOf(answers: Entrance): Given {
  const { virtualIp, hosts } = answers;
  const own = hasOwnBalancers(hosts) ? { hosts: 'load-balancer' } : {};
  const loadBalancer =
    virtualIp === undefined ? {} : { loadBalancer: { kind: 'haproxy-keepalived', ...own, virtualIP: virtualIp } };
  return { endpoint: endpointFor(answers), ...loadBalancer };
}

export const LOCAL_BALANCER = { kind: 'local' } as const;

function isLocal(answers: ClusterAnswers): boolean {
  return endpointFor(answers) === undefined && answers.hosts.filter(({ role }) => role === 'control-plane').length > 1;
}

function hasOwnBalancers(hosts: Entrance['hosts']): boolean {
  return hosts.some(({ role }) => role === 'load-balancer');
}

/**
 * The sections that the template leaves out for an etcd without Kubernetes. `monitoring` is among them because its example names a ServiceAccount, and that
 * setting is invalid without Kubernetes.
 */
const OF_CONTROL_PLANES: readonly string[] = [...ofControlPlanes, 'monitoring'];

/**
 * Returns the schema of `spec` without the fields that do not apply to the chosen software source or to the machines' roles. `hosts` is removed too, because it
 * is written separately.
 */
function omitted(spec: JsonSchema, answers: ClusterAnswers): JsonSchema {
  const hidden = [...ONLY_WITH_OTHERS, ...(isLocal(answers) ? NOT_WITH_LOCAL : [])];
  const { hosts: _hosts, software = {}, ...others } = made(spec, 'spec', givenSpec(answers), hidden).properties ?? {};
  const nodes = answers.hosts.some(({ role }) => role !== 'etcd') || endpointFor(answers) !== undefined;
  const rest = Object.fromEntries(
    Object.entries(others).filter(([name]) => nodes || !OF_CONTROL_PLANES.includes(name)),
  );
  const { bundle, repository, containerdFrom, peerTransfer, ...common } = software.properties ?? {};
  const own =
    answers.source === 'packages'
      ? { repository, containerdFrom }
      : answers.source === 'bundle'
        ? { bundle, peerTransfer }
        : {};
  const order = { kubernetesVersion: {}, ssh: {}, software: {} };
  const properties = { ...order, ...rest, software: { ...software, properties: defined({ ...common, ...own }) } };
  return { properties: properties as Record<string, JsonSchema> };
}

const ONLY_WITH_OTHERS = [
  'spec.upgrade.trial',
  'spec.allowUntestedVersion',
  'spec.controlPlane.featureGates',
  ...['manifests', 'chart', 'crds', 'repo', 'version', 'name', 'namespace', 'values'].map(
    (field) => `spec.network.cni.${field}`,
  ),
  'spec.network.withoutKubeProxy',
];

const NOT_WITH_LOCAL = [
  'spec.controlPlane.endpoint',
  ...['hosts', 'virtualIP', 'interface', 'runAs', 'keepalived', 'images'].map(
    (field) => `spec.controlPlane.loadBalancer.${field}`,
  ),
];

/**
 * Returns the schema without the fields in `hidden`, unless `given` sets them. Those fields are valid or useful only when another field has a
 * certain value.
 */
function made(schema: JsonSchema, path: string, given: Given | undefined, hidden: readonly string[]): JsonSchema {
  if (schema.properties === undefined) return schema;
  const properties = Object.entries(schema.properties)
    .map(([key, field]) => ({ key, at: `${path}.${key}`, field }))
    .filter(({ key, at }) => !hidden.includes(at) || given?.[key] !== undefined)
    .map(({ key, at, field }) => [key, made(field, at, given?.[key] as Given | undefined, hidden)] as const);
  return { ...schema, properties: Object.fromEntries(properties) };
}

function hostLines(list: JsonSchema, answers: ClusterAnswers): string[] {
  const { ssh = {}, labels, taints, zone } = list.items?.properties ?? {};
  const head = wrapped(list.description ?? '', 98).map((text) => `  # ${text}`);
  const hosts = answers.hosts.flatMap((host, index) => {
    const { name, address, role } = host;
    const login = ownLogin(host, answers);
    const isFirst = answers.hosts.findIndex((other) => other.role === role) === index;
    const ofNode = role === 'control-plane' || role === 'worker' ? { labels, taints, zone } : {};
    const shown = defined({ ...ofNode, ...(index === 0 && login === undefined ? { ssh } : {}) }) as Record<
      string,
      JsonSchema
    >;
    return [
      `    - name: ${flow(name)}`,
      `      address: ${flow(address)}`,
      `      roles: [${role}]`,
      ...(login === undefined ? [] : [`      ssh: ${flow(login)}`]),
      ...(isFirst ? fieldLines({ properties: shown }, undefined, '      ') : []),
    ];
  });
  return [...head, hosts.length === 0 ? '  hosts: []' : '  hosts:', ...hosts];
}

function defined<T extends object>(fields: T): T {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as T;
}
