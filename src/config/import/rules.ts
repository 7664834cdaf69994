import { isMap } from '../../model/fields.ts';
import { DEFAULT_VERSION } from '../../model/kubernetes/minors.ts';
import { CILIUM } from '../cilium.ts';
import { urlHost } from '../fields/address.ts';
import type { Path } from '../yaml/path.ts';
import { type Draft, NEXT } from './draft.ts';
import { at, isEmpty, isOn, itemsOf, keyOf, type Setting, wordOf } from './setting.ts';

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
    if (setting !== undefined) (typeof rule === 'string' ? to(rule) : rule)(setting, draft, base);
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
  return /^\d+$/.test(String(value)) ? Number(value) : value;
}

export function why(reason: string): Rule {
  return (setting, draft) => draft.leave(setting, reason);
}

/** Marks a setting as handled, and writes nothing to cluster.yaml. Used for boilerplate such as `apiVersion`, and for settings that another rule reads. */
export const used: Rule = (setting, draft) => draft.use(setting);

/** Applies `rule` only if the boolean setting is true. Otherwise just marks it as used. */
export function ifOn(rule: Rule): Rule {
  return (setting, ...rest) => (isOn(setting) ? rule : used)(setting, ...rest);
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
export function fields(field: string, convert: (value: unknown) => unknown = (value) => value): Rule {
  const copy: Rule = (from, draft, path) => {
    // kubeadm prints every field, with Go's zero value where it is not set.
    if (isEmpty(from) || from.value === '0s') draft.leave(from, 'is empty or zero, so the default applies');
    else if (isMap(from.value)) for (const part of from.parts) copy(part, draft, [...path, keyOf(part)]);
    else draft.propose({ path, value: convert(from.value), from });
  };
  return (setting, draft, base) => copy(setting, draft, pathOf(base, field));
}

/** Copies the labels of a node. They may be a mapping, or a string such as `disk=ssd,rack=2`. */
export const labels: Rule = each((from, draft, base) => {
  const isWord = typeof from.path.at(-1) === 'number';
  const [key = '', value = ''] = isWord ? String(from.value).split('=') : [keyOf(from), wordOf(from.value)];
  draft.propose({ path: [...base, 'labels', key], value, from });
});

/** Writes the value as a flag of a component, such as `controlPlane.apiServer`. */
export function flag(component: string, name: string): Rule {
  const write = to(`${component}.extraArgs.+`, (value) => ({ name, value: String(value) }));
  return (setting, ...rest) => (isEmpty(setting) ? used : write)(setting, ...rest);
}

/**
 * Returns a rule that imports a component's flags into its `extraArgs`. The imported file may give the flags as a mapping, or as a list of names and values.
 */
export function flags(component: string): Rule {
  return each((item, draft, base) => {
    const name = wordOf(at(item, 'name')?.value, keyOf(item));
    const value = isMap(item.value) ? item.value.value : item.value;
    // Appends the flag's name to the setting's path, because `isSecret` looks there for words such as "token" or "password".
    const from = isMap(item.value) ? { ...item, path: [...item.path, name], value, parts: [] } : item;
    draft.use(item);
    to(`${component}.extraArgs.+`, () => ({ name, value: wordOf(value) }))(from, draft, base);
  });
}

/** Writes the version of Kubernetes. If keelson does not support it, the default version takes its place. */
export const version: Rule = (from, draft) => {
  const value = String(from.value)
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

/** Lets a control plane run ordinary pods: sets `taints: []`, unless it already has imported taints. */
export function schedulable(draft: Draft, host: Path): void {
  if (draft.proposalAt([...host, 'taints', NEXT]) === undefined)
    draft.propose({ path: [...host, 'taints'], value: [] });
}

/**
 * Chooses the pod network. keelson can configure flannel and Cilium; any other network becomes `none`. The import does not fall back to flannel, because
 * flannel ignores NetworkPolicies, and a cluster cannot change its pod network later.
 */
export function podNetwork(draft: Draft, name: string, from?: Setting): void {
  draft.use(from);
  if (name === 'cilium') draft.propose({ path: ['spec', 'network', 'cni'], value: CILIUM });
  if (name === 'cilium' || name === 'flannel') return;
  draft.propose({ path: ['spec', 'network', 'cni', 'kind'], value: 'none' });
  if (from !== undefined) draft.leave(from, 'is a pod network that keelson does not install by itself');
  draft.notes.add(
    `spec.network.cni.kind is none, so nodes stay NotReady until you install ${/^[\w -]{1,30}$/.test(name) ? name : 'a pod network'}. Choose before the first apply: keelson explain spec.network.cni.`,
  );
}

export const ADDON = why('installs an add-on; list its chart or its manifests in spec.addons');
export const CLOUD = why('is for a cloud provider; write spec.cloudProvider, and list its controller in spec.addons');
export const DUAL_STACK = why('is for dual stack; write both subnets into spec.network, with a comma');
export const LOGIN = why('configures OIDC; write spec.access.login');
export const SOME_NODES_ONLY = 'applies to some nodes only; write it into a group in spec.groups';
export const OF_SOME_NODES = why(SOME_NODES_ONLY);
