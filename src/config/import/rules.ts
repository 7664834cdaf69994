import { isMap } from '../../model/fields.ts';
import { urlHost } from '../../model/ip.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { chartNetwork, type PodNetworkName } from '../pod-networks.ts';
import { LOCAL_BALANCER } from '../template.ts';
import type { Path } from '../yaml/path.ts';
import { CHART_VALUES, type Draft, effectOf, NEXT, TEMPLATE } from './draft.ts';
import {
  at,
  isEmpty,
  isOff,
  isOn,
  isTemplate,
  itemsOf,
  keyOf,
  type Setting,
  settingOf,
  textOf,
  wordOf,
} from './setting.ts';

// The importers (Kubespray, k0sctl and others) use these rules to map their settings to cluster.yaml.

/**
 * Imports one setting from another tool's configuration into the draft of cluster.yaml. `base` is the path of the section to write to: `spec`, or the entry of
 * a host.
 */
export type Rule = (setting: Setting, draft: Draft, base: Path) => void;
/** Maps the dotted path of a setting to its rule. A string instead of a rule names the cluster.yaml field to which the value is copied unchanged. */
export type Table = Readonly<Record<string, Rule | string>>;

export function carry(section: Setting | undefined, table: Table, draft: Draft, base: Path = ['spec']): void {
  for (const [path, rule] of Object.entries(table)) {
    const setting = at(section, path);
    if (setting === undefined) continue;
    if (rule !== used && typeof setting.value === 'string' && isTemplate(setting.value))
      draft.leave(setting, TEMPLATE, effectOf(setting));
    else (typeof rule === 'string' ? to(rule) : rule)(setting, draft, base);
  }
}

function pathOf(base: Path, field: string): Path {
  return [...base, ...field.split('.').map((key) => (key === '+' ? NEXT : key))];
}

/** Writes the value to a field. A `+` at the end of `field` adds it to a list. */
export function to(field: string, convert: (value: unknown, setting: Setting) => unknown = (value) => value): Rule {
  return (from, draft, base) => draft.propose({ path: pathOf(base, field), value: convert(from.value, from), from });
}

/** Converts digits to a number, because an INI file has only texts. */
export function number(value: unknown): unknown {
  return /^-?\d{1,15}$/.test(String(value)) ? Number(value) : value;
}

export function boolean(_value: unknown, setting: Setting): boolean {
  return isOn(setting);
}

export function text(_value: unknown, setting: Setting): string {
  return textOf(setting);
}

export function why(reason: string): Rule {
  return (setting, draft) => draft.leave(setting, reason);
}

/** Leaves out a setting without which the new cluster is less protected. */
export function unprotected(reason: string): Rule {
  return (setting, draft) => draft.leave(setting, reason, 'protection');
}

export function all(...rules: readonly Rule[]): Rule {
  return (...given) => {
    for (const rule of rules) rule(...given);
  };
}

/** Marks a setting as handled, and writes nothing to cluster.yaml. Used for boilerplate such as `apiVersion`, and for settings that another rule reads. */
export const used: Rule = (setting, draft) => draft.use(setting);

/** Applies `rule` only if the boolean setting is true. Otherwise just marks it as used. */
export function ifOn(rule: Rule): Rule {
  return (setting, ...rest) => (isOn(setting) ? rule : used)(setting, ...rest);
}

/** Applies `rule` to a section, unless it is empty or has `enabled: false`. */
export function unlessOff(rule: Rule): Rule {
  return (setting, ...rest) => (isOff(setting) || isEmpty(setting) ? used : rule)(setting, ...rest);
}

/** Returns a rule that writes `value` to `field` if the imported setting is true. */
export function turnsOn(field: string, value: unknown): Rule {
  return ifOn(to(field, () => value));
}

/** Accepts a setting only if it equals `value`, which keelson always uses. Other values are left out with `reason`. */
export function only(value: unknown, reason: string): Rule {
  return (setting, ...rest) => (String(setting.value) === String(value) ? used : why(reason))(setting, ...rest);
}

/** Applies a rule to each field of a mapping, each item of a list, or each word of a text with commas. */
export function each(rule: Rule): Rule {
  return (setting, draft, base) => {
    for (const part of itemsOf(setting)) rule(part, draft, base);
    if (typeof setting.value === 'string' || isEmpty(setting)) draft.use(setting);
  };
}

/** Copies each value of a YAML mapping separately. If validation refuses one value, the other values are still imported. */
export function fields(field: string, convert: (value: unknown, setting: Setting) => unknown = (value) => value): Rule {
  const copy: Rule = (from, draft, path) => {
    // kubeadm prints every field, with Go's zero value where it is not set.
    if (isEmpty(from) || from.value === '0s') draft.leave(from, 'is empty or zero, so the default applies', 'none');
    else if (isMap(from.value)) for (const part of from.parts) copy(part, draft, [...path, keyOf(part)]);
    else draft.propose({ path, value: convert(from.value, from), from });
  };
  return (setting, draft, base) => copy(setting, draft, pathOf(base, field));
}

/** Copies the labels of a node. They may be a mapping, or a string such as `disk=ssd,rack=2`. */
export const labels: Rule = each((from, draft, base) => {
  const isWord = typeof from.path.at(-1) === 'number';
  const [key = '', value = ''] = isWord ? String(from.value).split('=') : [keyOf(from), textOf(from)];
  draft.propose({ path: [...base, 'labels', key], value, from });
});

export const API = 'controlPlane.apiServer';
export const CONTROLLERS = 'controlPlane.controllerManager';
export const SCHEDULER = 'controlPlane.scheduler';

/** Matches the flags whose items are imported one by one. */
const LISTS = /^(?:feature-gates|runtime-config|(?:en|dis)able-admission-plugins)$/;

/** Writes the value as a flag of a component, such as `controlPlane.apiServer`. A list is written with commas. */
export function flag(component: string, name: string): Rule {
  return (from, draft, base) => {
    const path = pathOf(base, `${component}.extraArgs.+`);
    const earlier = () =>
      draft.proposals.filter((one) => isMap(one.value) && one.value.name === name && one.path.join() === path.join());
    if (isEmpty(from)) return draft.use(from);
    if (!LISTS.test(name) || component === 'etcd') {
      const value = Array.isArray(from.value) ? from.parts.map(textOf).join() : textOf(from);
      // Only a list of names and values can repeat a flag. Otherwise the first rule of a table wins.
      if (typeof from.path.at(-2) === 'number' || earlier().length === 0)
        return draft.propose({ path, value: { name, value }, from });
      return from.line === 0 ? undefined : draft.leave(from, 'is overridden by another setting for the same flag');
    }
    const items = itemsOf(from).map((one) => ({
      one,
      item: isMap(from.value) ? `${keyOf(one)}=${textOf(one)}` : textOf(one),
    }));
    const add = (item: string, one?: Setting) => {
      if (earlier().some((other) => other.item === item)) draft.use(one);
      else draft.propose({ path, value: { name, value: item }, item, from: one });
    };
    // The flag replaces kubeadm's, which enables NodeRestriction.
    if (name === 'enable-admission-plugins') add('NodeRestriction');
    for (const { one, item } of items) add(item, one);
    draft.use(from);
  };
}

/** Writes the value as a flag of the API server, the controller manager and the scheduler. */
export function everywhere(name: string): Rule {
  return all(...[API, CONTROLLERS, SCHEDULER].map((component) => flag(component, name)));
}

/** Returns the flags of a mapping, or of a list of names and values. Each path ends with the flag's name, in which `isSecret` looks for words like "token". */
export function flagsIn(setting: Setting, draft: Draft): readonly Setting[] {
  if (isEmpty(setting)) draft.use(setting);
  return setting.parts.map((item) => {
    if (!isMap(item.value)) return item;
    draft.use(item);
    const { value = '', spelling } = at(item, 'value') ?? {};
    return { ...item, path: [...item.path, textOf(at(item, 'name'))], value, parts: [], ...(spelling && { spelling }) };
  });
}

/** Returns the flags of a command line, given as one text or as a list of texts. A flag without a value is true. */
export function commandLine(setting: Setting | undefined, draft: Draft): readonly Setting[] {
  if (setting !== undefined && isEmpty(setting)) draft.use(setting);
  return (typeof setting?.value === 'string' ? [setting] : (setting?.parts ?? [])).flatMap((item) => {
    const line = textOf(item).trim();
    const found = [...line.matchAll(/--([\w-]+)(?:(?:=|\s+(?!--))((?:"[^"]*"|'[^']*'|[^\s"'])*))?\s*/gy)];
    if (found.map(([whole]) => whole).join('') !== line) return [];
    draft.use(item);
    return found.map(([, name = '', value]) =>
      settingOf(value?.replace(/^(["'])(.*)\1$/s, '$2') ?? true, item.file, () => item.line, [
        ...(setting?.path ?? []),
        name,
      ]),
    );
  });
}

/** Imports a component's flags into its `extraArgs`. */
export function flags(component: string): Rule {
  return (setting, draft, base) => {
    for (const one of flagsIn(setting, draft)) flag(component, keyOf(one))(one, draft, base);
  };
}

/** Imports feature gates such as `[A=true]` into a map of a configuration, such as `kubelet.featureGates`. */
export function gates(field: string): Rule {
  return each((from, draft, base) => {
    const [name = '', value] = textOf(from).split('=');
    draft.propose({ path: [...pathOf(base, field), name], value: isOn({ ...from, value }), from });
  });
}

/** Adds taints to a node. */
export const taints: Rule = each(to('taints.+'));

/** Sets a node's taints. A control plane without its usual taint is also a worker. */
export const ownTaints: Rule = (setting, draft, host) => {
  const isTainted = setting.parts.some((one) =>
    /^node-role\.kubernetes\.io\/(?:control-plane|master)$/.test(textOf(at(one, 'key'))),
  );
  if (!isTainted && draft.hosts[Number(host.at(-1))]?.role === 'control-plane') draft.alsoWorker(host);
  taints(setting, draft, host);
};

/** Writes the usual taint of a control plane, which a list of other taints would replace. */
export function keepTaint(draft: Draft, host: Path): void {
  draft.propose({ path: [...host, 'taints', NEXT], value: 'node-role.kubernetes.io/control-plane:NoSchedule' });
}

/** Imports one flag of a node's kubelet. The setting's path ends with the flag's name. */
export const kubeletFlag: Rule = (setting, draft, host) => {
  const own: Table = {
    'node-labels': labels,
    'register-with-taints': taints,
    'feature-gates': gates('kubelet.featureGates'),
    'hostname-override': hostName,
    'cloud-provider': CLOUD,
    'node-ip': only(draft.proposalAt([...host, 'address'])?.value, 'is not the machine’s address in cluster.yaml'),
  };
  const name = keyOf(setting);
  const rule = Object.hasOwn(own, name) ? own[name] : undefined;
  (typeof rule === 'function' ? rule : to(`kubeletFlags.${name}`, text))(setting, draft, host);
};

/** Imports a component's volumes. `isReadOnly` applies the other tool's default. */
export function volumes(component: string, isReadOnly: (volume: Setting) => boolean): Rule {
  return each((volume, draft, base) => {
    draft.notes.add(
      'The files of extraVolumes must exist on the new machines. spec.controlPlane.files can bring them.',
    );
    const { writable: _writable, ...own } = isMap(volume.value) ? volume.value : {};
    to(`${component}.extraVolumes.+`, () => ({ ...own, readOnly: isReadOnly(volume) }))(volume, draft, base);
  });
}

/** Switches the audit log on, with the space of the old one: its present file and the older ones, of `megabytes` each. */
export function audit(older: unknown, megabytes: unknown): Rule {
  return (setting, draft, base) => {
    draft.notes.add('The audit log has keelson’s policy and path. spec.audit.policy names a policy of your own.');
    to('audit.space', () => `${Math.max(100, (Number(older) + 1) * Number(megabytes))}Mi`)(setting, draft, base);
  };
}

export const imageRepository: Rule = (setting, ...rest) =>
  (setting.value === 'k8s.gcr.io' ? why('is frozen, and has no current images') : to('controlPlane.imageRepository'))(
    setting,
    ...rest,
  );

/** Like {@link subnet}, but adds the IPv6 subnet of a dual-stack cluster, if `second` is given. */
export function subnets(field: string, second: Setting | undefined): Rule {
  return (setting, draft, base) => {
    draft.use(second);
    const value = [setting, second].flatMap((one) => (one === undefined ? [] : textOf(one))).join();
    subnet(field)({ ...setting, value }, draft, base);
  };
}

/** Writes the version of Kubernetes. If keelson does not support it, the default version takes its place. */
export const version: Rule = (from, draft) => {
  const value = textOf(from)
    .replace(/^v?/, 'v')
    .replace(/[+-]k0s.*/, '');
  draft.propose({ path: ['spec', 'kubernetesVersion'], value, from, otherwise: DEFAULT_VERSION });
};

/** Proposes the name of the cluster or of a machine. If keelson refuses the name, a DNS label derived from it is used instead. */
function proposeName(draft: Draft, path: Path, value: string, from: Setting): void {
  const label = value
    .toLowerCase()
    .replace(/(?<=[a-z].*)\..*/, '')
    .replaceAll(/[^a-z0-9]+/g, '-');
  draft.propose({ path: [...path, 'name'], value, from, otherwise: label.replaceAll(/^-|-$/g, '') });
}

export const clusterName: Rule = (from, draft) => proposeName(draft, ['metadata'], String(from.value), from);
export const hostName: Rule = (from, draft, base) => proposeName(draft, base, String(from.value), from);

/** Writes a subnet setting. If the value is a dual-stack pair and keelson refuses it, only the first subnet is written. */
export function subnet(field: string): Rule {
  return (from, draft, base) => {
    const [first, second] = String(from.value).split(',');
    const otherwise = second === undefined ? undefined : first;
    draft.propose({ path: pathOf(base, `network.${field}`), value: from.value, from, otherwise });
  };
}

/**
 * Returns a rule that imports the API's host name or address as `controlPlane.endpoint`. The rule appends the port from the setting `port`, or 6443 by default.
 */
export function endpoint(port: Setting | undefined): Rule {
  return (setting, draft, base) => {
    draft.use(port);
    to('controlPlane.endpoint', (host) => `${urlHost(String(host))}:${wordOf(port?.value, '6443')}`)(
      setting,
      draft,
      base,
    );
  };
}

/** Imports a proxy of the API on each node. An endpoint of the flags or of the file wins, so call this after the rules that import one. */
export const localBalancer: Rule = (setting, draft, base) => {
  const hasEndpoint = draft.proposalAt(['spec', 'controlPlane', 'endpoint']) !== undefined;
  const unused = why('is not used: the nodes reach the API through spec.controlPlane.endpoint');
  (hasEndpoint ? unused : to('controlPlane.loadBalancer', () => LOCAL_BALANCER))(setting, draft, base);
};

/**
 * Imports a machine's private address (`inner`) and its address for SSH (`outer`); either may be missing. Sets `address` to `inner`, or else to `outer`. Sets
 * `ssh.address` to `outer` if that differs from `address`.
 */
export function addresses(draft: Draft, host: Path, inner: Setting | undefined, outer: Setting | undefined): void {
  const own = inner ?? outer;
  if (own !== undefined) to('address')(own, draft, host);
  if (outer !== undefined) (outer.value === own?.value ? used : to('ssh.address'))(outer, draft, host);
}

/** Returns a rule that imports a jump host's address as `ssh.proxyJump`. The rule adds the settings `user` and `port`, if given: `USER@ADDRESS:PORT`. */
export function jumpHost(user: Setting | undefined, port: Setting | undefined): Rule {
  const [before, after] = [
    user === undefined ? '' : `${wordOf(user.value)}@`,
    port === undefined ? '' : `:${wordOf(port.value)}`,
  ];
  return (setting, draft, base) => {
    draft.use(user, port);
    to('ssh.proxyJump', (address) => `${before}${urlHost(String(address))}${after}`)(setting, draft, base);
  };
}

/**
 * Chooses the pod network, unless `--pod-network` does. keelson can configure flannel, Cilium and Calico; any other network becomes `none`. The import does not fall
 * back to flannel, because flannel enforces only Kubernetes' own NetworkPolicies. `from` names the old network; its parts are left to other rules.
 */
export function podNetwork(draft: Draft, old: string, from?: Setting): void {
  const name = draft.podNetwork ?? old;
  const isChart = chartNetwork(name) !== undefined;
  draft.network = name;
  if (isChart || name === 'flannel') {
    if (name === old) draft.use(from?.parts.length === 0 ? from : undefined);
    else if (from !== undefined && isChart) draft.leave(from, 'is overridden by --pod-network');
    else if (from !== undefined)
      draft.leave(
        from,
        'is overridden by --pod-network, and flannel enforces only Kubernetes’ own kind of NetworkPolicy',
        'protection',
      );
    return;
  }
  draft.propose({ path: ['spec', 'network', 'cni', 'kind'], value: 'none' });
  if (from !== undefined) draft.leave(from, 'is a pod network that keelson does not install by itself');
  draft.notes.add(
    `Nodes stay NotReady until you install ${/^[\w -]{1,30}$/.test(name) ? name : 'a pod network'}: write it into spec.network.cni, or give --pod-network.`,
  );
}

/** Imports settings into the values of a network's chart, if that is the new pod network. */
export function carryValues(network: PodNetworkName, section: Setting | undefined, table: Table, draft: Draft): void {
  if (draft.network === network) carry(section, table, draft, CHART_VALUES);
}

/** Leaves out a setting of kube-proxy's IPVS mode. A new cluster would have to leave that mode again within a few versions. */
export const IPVS = why('is for IPVS, which Kubernetes has deprecated; kube-proxy gets the mode iptables');

export const proxyMode: Rule = (setting, ...rest) =>
  (setting.value === 'ipvs' ? IPVS : to('kubeProxy.mode'))(setting, ...rest);

/** The rule for a setting that only the IPVS mode reads. */
export const OF_IPVS: Rule = (setting, draft) => draft.leave(setting, 'has no effect without IPVS', 'none');

export const withoutKubeProxy: Rule = (from, draft) =>
  draft.propose({ path: ['spec', 'network', 'withoutKubeProxy'], value: true, from });

export const ADDON = why('installs an add-on; list its chart or its manifests in spec.addons');
export const CLOUD = why('is for a cloud provider; write spec.cloudProvider, and list its controller in spec.addons');
export const DUAL_STACK = why('is for dual stack; write both subnets into spec.network, with a comma');
