import type { ConfigRule } from './types.ts';

const instead: Readonly<Record<string, string>> = {
  etcd: 'give etcd a machine of its own: roles: [etcd]',
  'load-balancer': 'give it a machine of its own, or set spec.controlPlane.loadBalancer.hosts: control-plane',
  'control-plane': 'name each role once',
  worker: 'name one role',
};

/** Refuses a machine with several roles, except a control plane that is also a worker. A load balancer on the control planes is configured with a field, not with a second role. */
export const roleCombination: ConfigRule = (draft) =>
  (draft.spec?.hosts ?? []).flatMap((host, index) => {
    const roles = host?.roles ?? [];
    const isAlsoWorker = roles.length === 2 && roles.includes('control-plane') && roles.includes('worker');
    if (roles.length < 2 || isAlsoWorker) return [];
    const hasBoth = (['etcd', 'control-plane'] as const).every((role) => roles.includes(role));
    if (hasBoth)
      return [
        {
          code: 'config.role-combination' as const,
          path: ['spec', 'hosts', index, 'roles'],
          message:
            'has the roles control-plane and etcd; whether control planes run etcd is set for all of them with spec.etcd.topology',
          action: 'set spec.etcd.topology: stacked, and write roles: [control-plane]',
        },
      ];
    const main = Object.keys(instead).find((role) => roles.some((given) => given === role)) ?? 'worker';
    return [
      {
        code: 'config.role-combination' as const,
        path: ['spec', 'hosts', index, 'roles'],
        message: `combines the role ${main} with another`,
        action: instead[main] ?? '',
      },
    ];
  });
