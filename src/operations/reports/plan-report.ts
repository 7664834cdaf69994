import { memberHosts } from '../../config/members.ts';
import type { Finding } from '../../model/finding.ts';
import { type Digest, type HostId, hostId } from '../../model/ids.ts';
import type { Intent, PlanResult } from '../../plan/types.ts';
import type { EtcdClusterContext } from '../etcd-cluster/open.ts';
import type { Context } from '../open/context.ts';
import type { FieldChange } from './field-changes.ts';

/** A plan or the reasons for its refusal, with the context that is needed to display it. Terminal output and JSON output are both made from this report. */
export interface PlanReport {
  cluster: string;
  intent: Intent;
  /** The configuration's digest, and the time of planning. They are repeated here because a refused plan does not contain them. */
  basis: { config: Digest; at: string };
  /** Host names with their addresses, in the configuration's order. */
  hosts: readonly { host: HostId; address: string }[];
  /** The number of members that the etcd cluster must have. */
  voters: number;
  result: PlanResult;
  /** The errors from the preflight checks. The plan is valid, but apply refuses to run it until they are fixed. */
  unfit: readonly Finding[];
  /** The fields of cluster.yaml that have changed since the last apply. Absent when that is not known. */
  changes?: readonly FieldChange[];
  /** Set if `apply` saves the data of etcd before the first step. */
  savesFirst?: true;
  /** Set on a plan of `apply` if etcd has no leader now. */
  noLeader?: true;
}

export function planReport(
  { subject, ports }: Pick<Context, 'subject' | 'ports'>,
  intent: Intent,
  result: PlanResult,
  unfit: readonly Finding[] = [],
): PlanReport {
  const { config, configDigest } = subject;
  const { hosts } = config.spec;
  return {
    cluster: config.metadata.name,
    intent,
    basis: { config: configDigest, at: ports.clock.now().toISOString() },
    hosts: hosts.map((h) => ({ host: hostId(h.name), address: h.address })),
    voters: memberHosts(config).length,
    result,
    unfit,
  };
}

export function setPlanReport({ config, configDigest, clock }: EtcdClusterContext, result: PlanResult): PlanReport {
  return {
    cluster: config.metadata.name,
    intent: result.ok ? result.plan.intent : { kind: 'apply' },
    basis: { config: configDigest, at: clock.now().toISOString() },
    hosts: [],
    voters: config.spec.replicas,
    result,
    unfit: [],
  };
}
