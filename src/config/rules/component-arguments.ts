import type { ConfigDraft } from '../draft.ts';
import { type ArgumentOwner, argumentOwners, placedEntries } from '../extra-args.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

interface Required {
  of: ArgumentOwner;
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
  { of: 'apiServer', flag: 'allow-privileged', has: ['true'], why: 'would stop kube-proxy and the pod network' },
  ...Object.entries({
    'allowed-names': 'front-proxy-client',
    'username-headers': 'X-Remote-User',
    'group-headers': 'X-Remote-Group',
    'extra-headers-prefix': 'X-Remote-Extra-',
  }).map(([name, item]) => ({
    of: 'apiServer' as const,
    flag: `requestheader-${name}`,
    has: [item],
    why: 'would break the authentication at extension API servers, such as metrics-server',
  })),
  {
    of: 'etcd',
    flag: 'feature-gates',
    has: ['InitialCorruptCheck=true'],
    why: 'would switch etcd’s check for corrupt data off',
  },
];

/** Flags that kubeadm sets and that the component cannot work without. Users may change their values, but may not remove them. */
const essential: Partial<Record<ArgumentOwner, readonly string[]>> = {
  apiServer: ['service-account-issuer', 'service-account-key-file'],
  controllerManager: ['use-service-account-credentials'],
  etcd: ['listen-metrics-urls'],
};

/** Returns why a flag must not have this value; undefined when it may. The value null stands for `omit: true`. */
export function wrongValue(
  of: ArgumentOwner,
  name: string,
  value: string | null,
): { message: string; action: string } | undefined {
  const { has = [], lacks = [], why = '' } = required.find((one) => one.of === of && one.flag === name) ?? {};
  if (value === null) {
    if (has.length > 0) return { message: why, action: 'remove the entry' };
    const isEssential = essential[of]?.includes(name) === true;
    return isEssential ? { message: 'would keep the component from working', action: 'remove the entry' } : undefined;
  }
  const words = value.split(',').map((word) => word.trim());
  // An empty value is accepted, because the API server then allows every client certificate from the front proxy's CA, whatever its name.
  if (name === 'requestheader-allowed-names' && value === '') return undefined;
  if (of === 'etcd' && name === 'feature-gates') {
    const gates = words.filter((gate) => /^InitialCorruptCheck\s*=/.test(gate));
    return gates.join() === has.join() ? undefined : { message: why, action: `add ${has.join()} to the list` };
  }
  const missing = has.filter((word) => !words.includes(word));
  const surplus = lacks.filter((word) => words.includes(word));
  if (missing.length + surplus.length === 0) return undefined;
  const action = [
    ...(missing.length === 0 ? [] : [`add ${missing.join(' and ')}`]),
    ...(surplus.length === 0 ? [] : [`remove ${surplus.join(' and ')}`]),
  ];
  return { message: why, action: name === 'anonymous-auth' ? ANONYMOUS : action.join(', ') };
}

/** Whether the value is wrong for a new cluster, although the component runs with it. */
export function isOnlyUnsafe(of: ArgumentOwner, name: string, value: string | null): boolean {
  return wrongValue(of, name, value) !== undefined && essential[of]?.includes(name) !== true;
}

export const componentArguments: ConfigRule = (draft) => unsafeArguments(draft, 'new');

/** Finds the wrong values either among the entries that an adoption has kept, or among all others. */
export function unsafeArguments(draft: ConfigDraft, among: 'adopted' | 'new'): readonly FieldProblem[] {
  return argumentOwners.flatMap((of) =>
    placedEntries(draft, of).flatMap(({ name, value, path, isAdopted }): FieldProblem[] => {
      if (value === undefined) return [];
      const wrong = wrongValue(of, name, value);
      const origin = isAdopted && isOnlyUnsafe(of, name, value) ? 'adopted' : 'new';
      if (wrong === undefined || origin !== among) return [];
      const [field, what] = value === null ? ['omit', `omitting ${quote(name)}`] : ['value', quote(value)];
      return [
        {
          code: 'config.unsafe-argument',
          path: [...path, field],
          message: `${what} ${wrong.message}`,
          action: wrong.action,
        },
      ];
    }),
  );
}

const ANONYMOUS =
  'set authentication-config to an AuthenticationConfiguration that keeps anonymous access to /healthz, /livez, /readyz and the ConfigMap kube-public/cluster-info';
