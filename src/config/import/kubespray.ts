import type { Role } from '../schema.ts';
import { kubesprayCalico } from './calico.ts';
import type { Draft, Effect } from './draft.ts';
import { type Inventory, readInventory } from './inventory.ts';
import {
  ciliumTable,
  clusterTable,
  DEFAULTS,
  ETCD,
  HOST,
  isDualStack,
  kubeletTable,
  NODE,
  proxyTable,
} from './kubespray-variables.ts';
import {
  API,
  addresses,
  carry,
  carryValues,
  DUAL_STACK,
  endpoint,
  hostName,
  ifOn,
  jumpHost,
  keepTaint,
  localBalancer,
  podNetwork,
  type Rule,
  type Table,
  to,
  used,
  why,
  withoutKubeProxy,
} from './rules.ts';
import {
  at,
  defaultsOf,
  isOn,
  keyOf,
  readSettings,
  SECRET_NAME,
  type Setting,
  type SourceFile,
  settingOf,
  textOf,
  withParts,
} from './setting.ts';

// This reader takes an inventory of Kubespray: https://github.com/kubernetes-sigs/kubespray/tree/master/inventory/sample

/** A file in `group_vars` or `host_vars`. `of` is the name of its group or host. */
export interface VariablesFile extends SourceFile {
  kind: 'group_vars' | 'host_vars';
  of: string;
}

const GROUPS = {
  controlPlane: /^kube[-_](?:control[-_]?plane|master)$/,
  worker: /^kube[-_]node$/,
  etcd: /^etcd$/,
  builtIn: /^(?:all|ungrouped|bastion|k8s[-_]cluster)$/,
};

interface Machine {
  from: Setting;
  isIn: (group: RegExp) => boolean;
  /** The variables that take effect on this machine, as one mapping. */
  variables: Setting;
}

export function readKubespray(source: SourceFile, files: readonly VariablesFile[], draft: Draft): void {
  const inventory = readInventory(source, draft);
  const read = files.map((one) => ({ ...one, variables: variablesIn(one, draft) }));
  const machines = [...inventory.hosts.keys()].map((name) => machineOf(name, inventory, read));
  const among = (group: RegExp) => machines.filter(({ isIn }) => isIn(group));
  const nodes = [...new Set([...among(GROUPS.controlPlane), ...among(GROUPS.worker)])];
  const members = among(GROUPS.etcd);
  const isExternal = members.length > 0 && members.every((member) => !nodes.includes(member));
  const etcd = inventory.groups.get('etcd');
  if (etcd !== undefined && !isExternal && machines.some(({ isIn }) => isIn(GROUPS.etcd) !== isIn(GROUPS.controlPlane)))
    draft.leave(etcd.from, 'cannot be kept: etcd now runs on exactly the control planes');
  const listed = [...(isExternal ? members : []), ...nodes];
  const bastion = machines.find(({ from }) => from.value === 'bastion');
  for (const machine of listed) addMachine(machine, nodes.includes(machine), bastion?.variables, draft);
  for (const { from } of machines.filter((one) => !listed.includes(one) && one !== bastion))
    draft.leave(from, 'is neither a control plane, nor a worker, nor a member of an external etcd');
  for (const [name, { from, hosts }] of inventory.groups)
    if (hosts.size > 0 && !Object.values(GROUPS).some((group) => group.test(name)))
      draft.leave(from, 'is a group of Ansible; only its variables count');
  carry((members[0] ?? nodes[0])?.variables, ETCD, draft);
  draft.share(['kubelet', 'kubeletFlags', 'sysctls']);
  if (nodes[0] !== undefined) readCluster(nodes[0].variables, draft);
  for (const setting of [...inventory.hosts.values(), ...inventory.groups.values(), ...read].flatMap(
    (one) => one.variables,
  ))
    draft.leaveRest(setting, ...reasonOf(setting, listed));
}

/** The prefixes of the variables of each pod network. */
const NETWORKS = /^(calico|canal|cilium|flannel|kube_ovn|kube_router|macvlan|weave)_/;

/** Returns why a variable was not imported; nothing if keelson only knows no counterpart for it. */
function reasonOf(setting: Setting, machines: readonly Machine[]): [string, Effect] | [] {
  const name = keyOf(setting);
  const isHere = (one: Setting) => one.file === setting.file && one.line === setting.line && keyOf(one) === name;
  if (!machines.some(({ variables }) => variables.parts.some(isHere)))
    return ['is overridden, or applies to no machine of the cluster', 'none'];
  const first = machines.find(({ isIn }) => isIn(GROUPS.controlPlane))?.variables ?? setting;
  const network = NETWORKS.exec(name)?.[1]?.replace('_', '-');
  if (network !== undefined && network !== at(first, 'kube_network_plugin')?.value)
    return ['belongs to another pod network', 'none'];
  const isOfCluster = Object.hasOwn({ ...clusterTable(first), ...ETCD }, name);
  return isOfCluster
    ? ['differs from the first control plane’s value, which applies to the whole cluster', 'difference']
    : [];
}

function variablesIn(source: SourceFile, draft: Draft): readonly Setting[] {
  if (!source.text.startsWith('$ANSIBLE_VAULT')) return readSettings(source).flatMap(({ parts }) => parts);
  draft.leave(
    settingOf(null, source.file, () => 1),
    'is encrypted with Ansible Vault',
  );
  return [];
}

function machineOf(
  name: string,
  inventory: Inventory,
  files: readonly (VariablesFile & { variables: readonly Setting[] })[],
): Machine {
  const { from, variables: own } = inventory.hosts.get(name) as { from: Setting; variables: Setting[] };
  const groups = inventory.groupsOf(name);
  const isIn = (group: RegExp) => groups.some((one) => group.test(one));
  // Kubespray adds this group by itself if the inventory lacks it.
  if (!groups.includes('k8s_cluster') && (isIn(GROUPS.controlPlane) || isIn(GROUPS.worker)))
    groups.splice(1, 0, 'k8s_cluster');
  const inFiles = (kind: VariablesFile['kind'], of: string) =>
    files.flatMap((file) => (file.kind === kind && file.of === of ? file.variables : []));
  const rising = [
    ...defaultsOf('Kubespray', DEFAULTS).parts,
    ...groups.flatMap((group) => inventory.groups.get(group)?.variables ?? []),
    ...groups.flatMap((group) => inFiles('group_vars', group)),
    ...own,
    ...inFiles('host_vars', name),
  ];
  const all = new Map(rising.map((setting) => [keyOf(setting), setting]));
  return { from, isIn, variables: { ...from, parts: [...all.values()].map((setting) => resolved(setting, all)) } };
}

/** Replaces each `{{ name }}` with the value of that variable, unless it may be a secret. All other expressions of Jinja stay. */
function resolved(setting: Setting, all: ReadonlyMap<string, Setting>): Setting {
  const filled = (text: string, depth: number): string =>
    text.replaceAll(/\{\{\s*(\w+)\s*\}\}/g, (whole, name: string) => {
      const { value = null } = all.get(name) ?? {};
      const isPlain = typeof value !== 'object' && !SECRET_NAME.test(name) && !name.startsWith('vault_');
      return isPlain && depth < 3 ? filled(textOf(all.get(name)), depth + 1) : whole;
    });
  if (typeof setting.value === 'string') return { ...setting, value: filled(setting.value, 0) };
  return withParts(
    setting,
    setting.parts.map((part) => resolved(part, all)),
  );
}

function sshAddress(variables: Setting | undefined): Setting | undefined {
  return at(variables, 'ansible_host') ?? at(variables, 'ansible_ssh_host');
}

function addMachine(
  { from, isIn, variables }: Machine,
  isNode: boolean,
  bastion: Setting | undefined,
  draft: Draft,
): void {
  const role: Role = isIn(GROUPS.controlPlane) ? 'control-plane' : isNode ? 'worker' : 'etcd';
  const host = draft.host(role, from);
  hostName(from, draft, host);
  const [inner, outer] = [at(variables, 'ip'), sshAddress(variables)];
  // Ansible connects to the name of the host if ansible_host is missing.
  addresses(draft, host, inner, outer ?? from);
  const access = at(variables, 'access_ip');
  if (access?.value === inner?.value) draft.use(access);
  // Kubespray adds `node_taints` to the taint of a control plane that is no worker.
  if (role === 'control-plane' && isIn(GROUPS.worker)) draft.alsoWorker(host);
  else if (role === 'control-plane' && (at(variables, 'node_taints')?.parts.length ?? 0) > 0) keepTaint(draft, host);
  carry(variables, isNode ? { ...HOST, ...NODE, ...kubeletTable(variables) } : HOST, draft, host);
  carry(variables, { ip6: isNode && isDualStack(variables) ? 'secondaryAddress' : DUAL_STACK }, draft, host);
  const jump = sshAddress(bastion);
  if (jump !== undefined) jumpHost(at(bastion, 'ansible_user'), at(bastion, 'ansible_port'))(jump, draft, host);
  if (draft.proposalAt([...host, 'ssh', 'user']) === undefined)
    draft.notes.add('keelson logs in as root where ansible_user is missing; --user changes that.');
}

function readCluster(variables: Setting, draft: Draft): void {
  const plugin = at(variables, 'kube_network_plugin');
  const name = textOf(plugin);
  podNetwork(draft, name, plugin);
  if (name === 'cilium') carryValues(name, variables, ciliumTable(variables), draft);
  if (name === 'calico') carryValues(name, variables, kubesprayCalico(variables), draft);
  // These pod networks can do the work of kube-proxy. Kubespray then installs none.
  const ofNetwork = { calico: 'calico_bpf_enabled', 'kube-router': 'kube_router_run_service_proxy' }[name];
  for (const key of [
    'kube_proxy_remove',
    ...(draft.network === name && typeof ofNetwork === 'string' ? [ofNetwork] : []),
  ])
    carry(variables, { [key]: ifOn(withoutKubeProxy) }, draft);
  carry(variables, clusterTable(variables), draft);
  const hasProxy = draft.proposalAt(['spec', 'network', 'withoutKubeProxy']) === undefined;
  carry(variables, proxyTable(variables, hasProxy), draft);
  readEndpoint(variables, draft);
  carry(variables, ENTRANCE, draft);
}

/** Imports a URL such as `https://api.example.com:6443` as the endpoint. */
const endpointUrl: Rule = (setting, ...rest) => {
  const url = URL.parse(textOf(setting));
  const rule = to('controlPlane.endpoint', () => `${url?.hostname}:${url?.port || 443}`);
  (url?.protocol === 'https:' ? rule : why('is no URL that begins with https://'))(setting, ...rest);
};

const OWN_PROXY: Rule = (setting, draft) =>
  draft.leave(setting, 'is for Kubespray’s proxy on each node; keelson’s has no settings', 'none');

/** The rules for the other ways to the API. Nodes prefer the internal endpoint. */
const ENTRANCE: Table = {
  kube_apiserver_cluster_internal_endpoint: endpointUrl,
  kube_apiserver_endpoint: endpointUrl,
  loadbalancer_apiserver_localhost: ifOn(localBalancer),
  loadbalancer_apiserver_type: OWN_PROXY,
  loadbalancer_apiserver_port: OWN_PROXY,
  loadbalancer_apiserver_healthcheck_port: OWN_PROXY,
};

function readEndpoint(variables: Setting, draft: Draft): void {
  const balancer = at(variables, 'loadbalancer_apiserver');
  const port = at(balancer, 'port') ?? at(variables, 'kube_apiserver_port');
  const hasKubeVip = ['kube_vip_enabled', 'kube_vip_controlplane_enabled'].every((one) => isOn(at(variables, one)));
  const kubeVip: Table = {
    kube_vip_enabled: used,
    kube_vip_controlplane_enabled: used,
    kube_vip_address: to('controlPlane.loadBalancer', (virtualIP) => ({ kind: 'kube-vip', virtualIP })),
    kube_vip_interface: 'controlPlane.loadBalancer.interface',
  };
  if (hasKubeVip) carry(variables, kubeVip, draft);
  const address = at(balancer, 'address') ?? (hasKubeVip ? at(variables, 'kube_vip_address') : undefined);
  if (address === undefined) return;
  // The endpoint uses the load balancer's address instead of its domain name. Kubespray writes that name into /etc/hosts, so DNS may not know it.
  endpoint(port)(address, draft, ['spec']);
  carry(variables, { apiserver_loadbalancer_domain_name: to(`${API}.certSANs.+`) }, draft);
}
