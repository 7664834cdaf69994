import { defaults } from '../schema.ts';
import { quote } from '../yaml/path.ts';
import { hostsWith } from './hosts.ts';
import type { ConfigRule } from './types.ts';

/** Refuses roles and sections that have no effect in the configured etcd topology (stacked or external). */
export const topology: ConfigRule = (draft) => {
  const stacked = draft.spec?.etcd?.topology === 'stacked';
  const controlPlanes = hostsWith(draft, 'control-plane');
  const misplaced = (hosts: ReturnType<typeof hostsWith>, message: string, action: string) =>
    hosts.map((host) => ({ code: 'config.topology' as const, path: [...host.path, 'roles'], message, action }));
  const etcd = stacked
    ? misplaced(
        hostsWith(draft, 'etcd'),
        'has the role etcd, but with topology stacked etcd runs on the control planes',
        'remove the machine, or set spec.etcd.topology: external',
      )
    : [];
  // In a stacked topology, missing control planes are reported by the rule about missing etcd members.
  const lonely =
    controlPlanes.length === 0 && !stacked ? [...hostsWith(draft, 'worker'), ...hostsWith(draft, 'load-balancer')] : [];
  const unled = misplaced(
    lonely,
    'belongs to a control plane, but no machine has that role',
    'add machines with roles: [control-plane]',
  );
  const given = [
    ...ofControlPlanes.flatMap((name) => (draft.spec?.[name] === undefined ? [] : [[name]])),
    ...(['kubernetesCa', 'frontProxyCa'] as const).flatMap((name) =>
      draft.spec?.pki?.[name] === undefined ? [] : [['pki', name]],
    ),
  ];
  const idle =
    controlPlanes.length === 0 && !stacked
      ? given.map((path) => ({
          code: 'config.topology' as const,
          path: ['spec', ...path],
          message: `is given, but no machine has the role ${quote('control-plane')}`,
          action: 'add machines with roles: [control-plane], or remove the section',
        }))
      : [];
  return [...etcd, ...unled, ...idle];
};

/** The sections of `spec` that apply only to control planes. */
export const ofControlPlanes = [
  'controlPlane',
  'kubeProxy',
  'kubeadm',
  'network',
  'access',
  'namespaces',
  'hardening',
  'encryption',
  'addons',
  'groups',
  'cloudProvider',
  'kubeletFlags',
  'sysctls',
  'modules',
  'containerd',
] as const;

/** Refuses settings that kubeadm determines itself for a stacked etcd. */
export const stackedEtcd: ConfigRule = (draft) => {
  if (draft.spec?.etcd?.topology !== 'stacked') return [];
  const action = 'remove it, or set spec.etcd.topology: external';
  const ports = (['client', 'peer', 'metrics'] as const)
    .filter((name) => (draft.spec?.etcd?.ports?.[name] ?? defaults.ports[name]) !== defaults.ports[name])
    .map((name) => ({
      code: 'config.topology' as const,
      path: ['spec', 'etcd', 'ports', name],
      message: `is ${defaults.ports[name]} and cannot be changed when kubeadm runs etcd on the control planes`,
      action,
    }));
  if (draft.spec.pki?.caKeyPlacement !== 'first-host') return ports;
  const message = 'works only with an external etcd: kubeadm needs the key on every control plane that runs etcd';
  return [...ports, { code: 'config.topology', path: ['spec', 'pki', 'caKeyPlacement'], message, action: 'remove it' }];
};
