import type { Node } from '../../desired/nodes.ts';
import type { DesiredMachine, Member } from '../../desired/types.ts';
import type { PreflightFacts } from '../../facts/preflight/types.ts';
import type { Fact, HostFacts, View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import type { Finding, Severity } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { rememberedByIdentity } from '../../model/memoize.ts';
import { isKnownMachine } from '../../state/nodes/known-machine.ts';
import { trustsOurs } from '../../state/nodes/node-remains.ts';

export interface CheckInput {
  view: View;
  /** The preflight facts of each machine. A check reports nothing about a fact that is missing here. */
  preflight: ReadonlyMap<HostId, Partial<PreflightFacts>>;
}

/** A condition that must hold before a cluster is created. `judge` is a pure function, and reports nothing about unknown facts. */
export interface Check {
  code: ErrorCode;
  judge: (input: CheckInput) => readonly Finding[];
}

/** A machine that is checked, with all of its known facts. */
export interface Subject {
  id: HostId;
  view: View;
  machine: DesiredMachine;
  /** The machine's etcd member, external or stacked. null when the machine has no member in the configuration. */
  member: Member | null;
  /** Null if the machine is not a Kubernetes node. */
  node: Node | null;
  facts: Known<HostFacts>;
  preflight: Partial<Known<PreflightFacts>>;
}

type Known<Facts> = { readonly [N in keyof Facts]: Facts[N] extends Fact<infer T> ? T | undefined : never };

export type Say = (severity: Severity, message: string, action?: string) => Finding;

/** Makes a check that examines each machine separately. */
export function ofEachHost(code: ErrorCode, judge: (subject: Subject, say: Say) => readonly (Finding | null)[]): Check {
  return {
    code,
    judge: (input) =>
      subjects(input).flatMap((subject) => {
        const say: Say = (severity, message, action) =>
          finding(code, severity, message, { host: subject.id, ...(action === undefined ? {} : { action }) });
        return judge(subject, say).filter((found) => found !== null);
      }),
  };
}

/** Makes a check that examines each machine with a kubelet: etcd machines, control planes and workers. */
export function ofEachKubelet(code: ErrorCode, judge: Parameters<typeof ofEachHost>[1]): Check {
  return ofEachHost(code, (subject, say) =>
    subject.member === null && subject.node === null ? [] : judge(subject, say),
  );
}

export const subjects = rememberedByIdentity(({ view, preflight }: CheckInput): readonly Subject[] => {
  const { machines, hosts, nodes } = view.desired;
  const nodeOn = new Map(nodes.map((node) => [node.host, node]));
  return machines.flatMap((machine) => {
    const { id } = machine;
    const facts = view.facts.hosts.get(id);
    const extra = preflight.get(id);
    if (facts === undefined || extra === undefined) return [];
    const member = hosts.get(id)?.member ?? null;
    const node = nodeOn.get(id) ?? null;
    return [{ id, view, machine, member, node, facts: onlyKnown(facts), preflight: onlyKnown(extra) }];
  });
});

/**
 * Whether the machine belongs to this cluster, so that the programs on it are keelson's. The host record on the machine decides. If there is no record, the
 * vault's inventory decides. A machine that was joined by hand is recognised by the cluster's CA.
 */
export function isOurs({ view, id, facts }: Subject): boolean {
  if (facts.record?.is === 'absent') return isKnownMachine(view, id) || trustsOurs(view, id);
  const { uid } = view.desired.cluster;
  return uid !== null && facts.record?.is === 'record' && facts.record.record.clusterUid === uid;
}

/** Whether the machine is already a node of this cluster. kubeadm does not run its preflight checks on such a node again. */
export function hasJoined(subject: Subject): boolean {
  return isOurs(subject) && subject.facts.node?.kubeconfigs.has('kubelet') === true;
}

/** Whether the user has told kubeadm to ignore the check. */
export function isIgnored({ view }: Subject, check: string): boolean {
  const names = view.desired.config.spec.kubeadm.ignorePreflightErrors;
  return names.some((name) => name.toLowerCase() === check.toLowerCase());
}

function onlyKnown<Facts extends object>(facts: Facts): Known<Facts> {
  const known = Object.entries(facts).map(([name, fact]: [string, Fact<unknown>]) => [
    name,
    fact.is === 'known' ? fact.value : undefined,
  ]);
  return Object.fromEntries(known) as Known<Facts>;
}
