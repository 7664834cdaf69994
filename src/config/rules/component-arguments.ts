import type { ConfigDraft } from '../draft.ts';
import type { ControlPlaneComponentName } from '../fields/reserved-arguments.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

interface Required {
  of: ControlPlaneComponentName;
  flag: string;
  /** Items that the flag's list must contain. */
  has?: readonly string[];
  /** Items that the flag's list must not contain. */
  lacks?: readonly string[];
  /** The effect of a wrong value. The message puts this text after the value. */
  why: string;
}

/** Flags whose values are essential for the cluster. A flag in cluster.yaml replaces kubeadm's value completely, so it must repeat the essential items. */
const required: readonly Required[] = [
  {
    of: 'apiServer',
    flag: 'authorization-mode',
    has: ['Node', 'RBAC'],
    lacks: ['AlwaysAllow', 'AlwaysDeny'],
    why: 'would give everybody all permissions, or take the permissions of nodes away',
  },
  {
    of: 'apiServer',
    flag: 'enable-admission-plugins',
    has: ['NodeRestriction'],
    lacks: ['AlwaysDeny'],
    why: 'would let an attacker on one node change the others',
  },
  {
    of: 'apiServer',
    flag: 'disable-admission-plugins',
    lacks: ['NodeRestriction', 'ServiceAccount'],
    why: 'would undo a protection that kubeadm needs',
  },
  {
    of: 'apiServer',
    flag: 'anonymous-auth',
    lacks: ['false'],
    why: 'would fail the probes of the API server and keep machines from joining',
  },
  {
    of: 'controllerManager',
    flag: 'controllers',
    has: ['*', 'bootstrapsigner', 'tokencleaner'],
    lacks: ['-bootstrapsigner', '-tokencleaner'],
    why: 'would keep machines from joining',
  },
];

export const componentArguments: ConfigRule = (draft) =>
  required.flatMap(({ of, flag, has = [], lacks = [], why }) =>
    argumentsOf(draft, of).flatMap((arg, index): FieldProblem[] => {
      if (arg?.name !== flag || arg.value === undefined) return [];
      const words = arg.value.split(',').map((word) => word.trim());
      const missing = has.filter((word) => !words.includes(word));
      const surplus = lacks.filter((word) => words.includes(word));
      if (missing.length + surplus.length === 0) return [];
      const action = [
        ...(missing.length === 0 ? [] : [`add ${missing.join(' and ')}`]),
        ...(surplus.length === 0 ? [] : [`remove ${surplus.join(' and ')}`]),
      ];
      return [
        {
          code: 'config.unsafe-argument',
          path: ['spec', 'controlPlane', of, 'extraArgs', index, 'value'],
          message: `${quote(arg.value)} ${why}`,
          action: flag === 'anonymous-auth' ? ANONYMOUS : action.join(', '),
        },
      ];
    }),
  );

const ANONYMOUS =
  'set authentication-config to an AuthenticationConfiguration that keeps anonymous access to /healthz, /livez, /readyz and the ConfigMap kube-public/cluster-info';

function argumentsOf(draft: ConfigDraft, of: ControlPlaneComponentName) {
  return draft.spec?.controlPlane?.[of]?.extraArgs ?? [];
}
