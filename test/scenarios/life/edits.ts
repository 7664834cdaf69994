import type { Encryptable } from '../../../src/model/encryptable.ts';
import { type Balancer, type ConfigChange, type Shape, shapeText } from '../sim/world.ts';

/** One change that an operator makes to cluster.yaml. */
export type Edit =
  | { adds: Role }
  | { removes: string }
  /** Lists a machine again that was removed. */
  | { putsBack: string }
  /** Other machines take the places of these members. */
  | { replaces: readonly string[] }
  | { changes: ConfigChange }
  | { restores: ConfigChange }
  | { version: string }
  /** `spec.encryption.resources`. An empty list stands for no such section. */
  | { encrypts: readonly Encryptable[] }
  | { balancer: Balancer }
  | { becomes: Shape };

const roles = ['cp', 'worker', 'etcd', 'lb'] as const;
type Role = (typeof roles)[number];

/** The fields of a shape that count machines. */
const counts = { cp: 'controlPlanes', worker: 'workers', lb: 'balancers' } as const;

/** The simulation has addresses for this many machines of a role. */
const MOST = 9;

/** The settings with which a program does not start. */
export const mistakes = [
  'a value that the API server refuses when it starts',
  'an argument that etcd does not know',
  'a field that the kubelet refuses',
] as const satisfies readonly ConfigChange[];

/** Returns cluster.yaml without its mistakes; the same object if it has none. */
export function corrected(shape: Shape): Shape {
  return mistakes.reduce((left, restores) => edited(left, { restores }) ?? left, shape);
}

/** Returns the machines of a role that cluster.yaml lists. */
export function listed(shape: Shape, role: Role): string[] {
  const { nodes, withoutMembers = [] } = shape;
  const [count, gone] =
    role === 'etcd'
      ? [nodes?.topology === 'stacked' ? 0 : shape.members, withoutMembers]
      : [nodes?.[counts[role]] ?? 0, nodes?.without ?? []];
  return Array.from({ length: count }, (_, n) => `${role}-${n}`).filter((name) => !gone.includes(name));
}

/** Returns the machines whose etcd are the members. */
export function membersOf(shape: Shape): string[] {
  return listed(shape, shape.nodes?.topology === 'stacked' ? 'cp' : 'etcd');
}

export function allListed(shape: Shape): string[] {
  return roles.flatMap((role) => listed(shape, role));
}

/** Returns cluster.yaml after an edit. null when the edit makes no sense there. */
export function edited(shape: Shape, edit: Edit): Shape | null {
  const { nodes, changed = [] } = shape;
  if ('becomes' in edit) return edit.becomes;
  if ('replaces' in edit) return edit.replaces.reduce<Shape | null>(withAnother, shape);
  if ('version' in edit) return shape.version === edit.version ? null : { ...shape, version: edit.version };
  if ('encrypts' in edit) return withEncryption(shape, edit.encrypts);
  if ('balancer' in edit) return withBalancer(shape, edit.balancer);
  if ('changes' in edit)
    return changed.includes(edit.changes) ? null : { ...shape, changed: [...changed, edit.changes] };
  if ('restores' in edit)
    return changed.includes(edit.restores)
      ? { ...shape, changed: changed.filter((one) => one !== edit.restores) }
      : null;
  if ('putsBack' in edit) return withHost(shape, edit.putsBack);
  if ('removes' in edit) {
    const role = roles.find((one) => listed(shape, one).includes(edit.removes));
    if (role === undefined || (role !== 'worker' && listed(shape, role).length === 1)) return null;
    if (role === 'etcd') return { ...shape, withoutMembers: [...(shape.withoutMembers ?? []), edit.removes] };
    return nodes === undefined
      ? null
      : counted({ ...shape, nodes: { ...nodes, without: [...(nodes.without ?? []), edit.removes] } });
  }
  if (edit.adds === 'etcd') {
    const isMore = nodes?.topology !== 'stacked' && shape.members < MOST;
    return isMore ? { ...shape, members: shape.members + 1 } : null;
  }
  if (nodes === undefined) return null;
  if (edit.adds === 'lb') {
    const { balancers = 0 } = nodes;
    return balancers === 0 || balancers === MOST ? null : { ...shape, nodes: { ...nodes, balancers: balancers + 1 } };
  }
  const [controlPlanes, workers] = [
    nodes.controlPlanes + (edit.adds === 'cp' ? 1 : 0),
    nodes.workers + (edit.adds === 'worker' ? 1 : 0),
  ];
  return Math.max(controlPlanes, workers) > MOST
    ? null
    : counted({ ...shape, nodes: { ...nodes, controlPlanes, workers } });
}

export function editLine(edit: Edit): string {
  if ('becomes' in edit) return `cluster.yaml becomes ${shapeText(edit.becomes)} ${edit.becomes.version ?? ''}`;
  if ('replaces' in edit) return `cluster.yaml gets other machines instead of ${edit.replaces.join(' and ')}`;
  if ('version' in edit) return `cluster.yaml gets kubernetesVersion ${edit.version}`;
  if ('encrypts' in edit) return `cluster.yaml encrypts ${edit.encrypts.join(' and ') || 'nothing'}`;
  if ('balancer' in edit) return `cluster.yaml gets the load balancer ${edit.balancer}`;
  if ('changes' in edit) return `cluster.yaml changes ${edit.changes}`;
  if ('restores' in edit) return `cluster.yaml no longer changes ${edit.restores}`;
  if ('putsBack' in edit) return `cluster.yaml lists ${edit.putsBack} again`;
  return 'removes' in edit ? `cluster.yaml loses ${edit.removes}` : `cluster.yaml gets one more ${edit.adds}`;
}

function withHost(shape: Shape, host: string): Shape | null {
  const { nodes, withoutMembers = [] } = shape;
  const others = (names: readonly string[]) => names.filter((name) => name !== host);
  if (withoutMembers.includes(host)) return { ...shape, withoutMembers: others(withoutMembers) };
  return nodes?.without?.includes(host)
    ? counted({ ...shape, nodes: { ...nodes, without: others(nodes.without) } })
    : null;
}

function withAnother(shape: Shape | null, host: string): Shape | null {
  const more = shape === null ? null : edited(shape, { adds: host.startsWith('cp') ? 'cp' : 'etcd' });
  return more === null ? null : edited(more, { removes: host });
}

function withEncryption(
  { encryption: before = [], ...shape }: Shape,
  encryption: readonly Encryptable[],
): Shape | null {
  if (shape.nodes === undefined || before.join() === encryption.join()) return null;
  return encryption.length === 0 ? shape : { ...shape, encryption };
}

/** Changes the kind of keelson's own load balancer. keelson refuses those that need another endpoint. */
function withBalancer(shape: Shape, balancer: Balancer): Shape | null {
  const { nodes } = shape;
  if (nodes?.balancer === undefined || nodes.balancer === balancer) return null;
  const { balancers: _, ...rest } = nodes;
  return { ...shape, nodes: { ...rest, balancer, ...(balancer === 'hosts' ? { balancers: 2 } : {}) } };
}

/** With a stacked etcd the control planes are its members. */
function counted(shape: Shape): Shape {
  return shape.nodes?.topology === 'stacked' ? { ...shape, members: listed(shape, 'cp').length } : shape;
}
