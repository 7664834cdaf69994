import { nearest } from '../../model/nearest.ts';
import { valueOr } from '../draft.ts';
import { Taint } from '../fields/taint.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { formatPath, quote } from '../yaml/path.ts';
import { groupsAndHosts, hostsOf, repeated } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const fields = [
  'labels',
  'taints',
  'zone',
  'patches',
  'group',
  'secondaryAddress',
  'kubelet',
  'kubeletFlags',
  'sysctls',
  'modules',
  'containerd',
] as const;

/**
 * Refuses node settings, such as `labels` and `taints`, on a host with the role `etcd` or `load-balancer`. Only control planes and workers are Kubernetes
 * nodes.
 */
export const nodeFields: ConfigRule = (draft) =>
  hostsOf(draft).flatMap(({ path }, index) => {
    const host = draft.spec?.hosts?.[index];
    const role = host?.roles?.find((given) => given === 'etcd' || given === 'load-balancer');
    if (host === undefined || role === undefined) return [];
    return fields
      .filter((name) => host[name] !== undefined)
      .map((name) => ({
        code: 'config.node-field' as const,
        path: [...path, name],
        message: `has no effect: a machine with the role ${role} is not a Kubernetes node`,
        action: 'remove it',
      }));
  });

/** Refuses a host whose group does not exist. */
export const knownGroups: ConfigRule = ({ spec = {} }) => {
  const groups = valueOr(spec, 'groups', {});
  if (groups === undefined) return [];
  const names = Object.keys(groups);
  return (spec.hosts ?? []).flatMap((host, index): FieldProblem[] => {
    if (host?.group === undefined || names.includes(host.group)) return [];
    const near = nearest(host.group, names);
    const action = near === undefined ? 'add it to spec.groups' : `did you mean ${near}?`;
    const path = ['spec', 'hosts', index, 'group'];
    return [{ code: 'config.node-field', path, message: `${quote(host.group)} is not a group`, action }];
  });
};

const ZONE = 'topology.kubernetes.io/zone';
const machineSays = 'remove it; the kubelet sets it';
const roleSays = 'remove it; kubeadm sets it from the role of the host';

/** Labels that the kubelet or kubeadm sets, with advice. */
const reservedLabels: ReadonlyMap<string, string> = new Map([
  ['kubernetes.io/hostname', machineSays],
  ['kubernetes.io/os', machineSays],
  ['kubernetes.io/arch', machineSays],
  ['beta.kubernetes.io/os', machineSays],
  ['beta.kubernetes.io/arch', machineSays],
  ['node-role.kubernetes.io/control-plane', roleSays],
]);

/** Refuses a node label that Kubernetes or another field already sets, because the two values may differ. */
export const nodeLabels: ConfigRule = (draft) =>
  groupsAndHosts(draft).flatMap(({ path: place, fields: own }) =>
    Object.keys(own.labels ?? {}).flatMap((name): FieldProblem[] => {
      const path = [...place, 'labels', name];
      const reserved = reservedLabels.get(name);
      if (reserved !== undefined) {
        return [{ code: 'config.reserved-field', path, message: 'is decided by Kubernetes', action: reserved }];
      }
      if (name !== ZONE || own.zone === undefined) return [];
      const zone = formatPath([...place, 'zone']);
      return [{ code: 'config.node-field', path, message: `is also set by ${zone}`, action: 'keep one of them' }];
    }),
  );

/** Refuses two taints with the same key and effect, because the API server rejects them. */
export const duplicateTaints: ConfigRule = (draft) =>
  groupsAndHosts(draft).flatMap(({ path, fields: own }) => {
    const taints = (own.taints ?? []).map((given, at) => ({
      taint: Taint.safeParse(given).data,
      path: [...path, 'taints', at],
    }));
    const keyOf = ({ taint }: (typeof taints)[number]) =>
      taint === undefined ? undefined : `${taint.key}:${taint.effect}`;
    return repeated(taints, keyOf).map(({ item, first }) => ({
      code: 'config.node-field' as const,
      path: item.path,
      message: `${quote(keyOf(item))} is also the taint of ${formatPath(first.path)}`,
      action: 'keep one of them',
    }));
  });
