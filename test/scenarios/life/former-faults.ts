/** A fault that a released keelson had, as the edits of today's source that bring it back. */
export interface FormerFault {
  /** The kind of lives that can show the fault. */
  lives: 'life' | 'etcd-cluster';
  /** The path below `src`. */
  file: string;
  /** Each pair has a text that the file contains once, and the text that replaces it. */
  edits: readonly (readonly [string, string])[];
}

/** The faults that `tools/soak.ts --planted` plants while it loads keelson. `../sim/mutations.ts` has those that tests can plant through ports. */
export const formerFaults: Readonly<Record<string, FormerFault>> = {
  'a restore makes the cluster anew while its old machines serve': {
    lives: 'life',
    file: 'plan/refusals/etcd/rebuild.ts',
    edits: [
      [
        '  heldElsewhere,\n  oldVault,\n  ...backupRefusals,\n  olderVersion,\n  newerVersion,\n  oldCluster,\n',
        'olderVersion, newerVersion',
      ],
    ],
  },
  'a vault from before the last restore is accepted': {
    lives: 'life',
    file: 'plan/refusals/vault/old-vault.ts',
    edits: [['isOld ? later : servedInstead(view, present, ended)', '[]']],
  },
  'a member that has missed a restore loses its newer data': {
    lives: 'life',
    file: 'steps/etcd/join-member.ts',
    edits: [['await runOrThrow(ctx, putAside(dataDir, LET_GO));', ';']],
  },
  'a restore goes to the first machine, whatever it lacks': {
    lives: 'life',
    file: 'plan/workflows/restore.ts',
    edits: [['there.filter(({ host }) => !isToJoin(view, host) && !wasCleared(view, host))', 'there.slice(0, 1)']],
  },
  'the member of a cleared control plane is replaced before kubeadm has joined it': {
    lives: 'life',
    file: 'plan/workflows/apply/tasks/repairs.ts',
    edits: [['lost.filter((on) => !standing.some(({ host }) => host === on))', '[]']],
  },
  'the checks before an upgrade refuse a member that has yet to join': {
    lives: 'life',
    file: 'checks/upgrade/health.ts',
    edits: [['isToJoin(view, host) ? null : memberHealth(view, host)', 'memberHealth(view, host)']],
  },
  'a pod’s member counts as lost because an earlier container lacked its data': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/state/set.ts',
    edits: [
      ['if (isReady(there)) return null;', ''],
      ['if (etcd?.state?.running === undefined) {', '{'],
    ],
  },
  'a restore waits for pods whose nodes are gone': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/steps/restored.ts',
    edits: [['.filter((pod) => stranded?.includes(pod) !== true)', '']],
  },
  'GitOps can start members during a restore': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/steps/restored.ts',
    edits: [
      ["await haltMembers(ctx, view, on, leftByRestore(view) === 'half' ? 'restore-replaces' : 'restore-begins');", ''],
      ["await haltMembers(ctx, view, on, 'restore-replaces');", ''],
      ['if (replicas !== 0) await changeSet(ctx, view, on, { spec: { replicas: 0 } });', ''],
    ],
  },
  'the replicas of old manifests are taken for the truth': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/facts/view.ts',
    edits: [['standingMembers(config, { replicas: replicasNow, founded, members, claims })', 'replicasNow']],
  },
  'members go on trusting a CA that has another key': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/plan/planner.ts',
    edits: [['    trust,\n', '']],
  },
  'pods of a failed founding are never made anew': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/state/bootstrap.ts',
    edits: [['if (view.desired.founded || hasBegun(view)) return null;', 'return null;']],
  },
  'a restore ends the members before it has tried its own pod': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/steps/restored.ts',
    edits: [['await proveRestore(ctx, view, on, members);', '']],
  },
  'what kubectl has set stays in the StatefulSet': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/steps/writes.ts',
    edits: [['{ force: true, whole }', '{ force: true }']],
  },
  'members go on trusting the old key of the company’s CA': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/facts/trust.ts',
    edits: [['if (isFresh) return [];', 'return [];']],
  },
  'a zone without a node counts as the loss of its volumes': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/facts/volumes.ts',
    edits: [['spec.local !== undefined || NAMES_NODE.test(key)', 'true']],
  },
  'objects with the label of GitOps count as foreign': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/render/names.ts',
    edits: [['owner === undefined ? by', 'true ? by']],
  },
  'the StatefulSet’s version stands for that of the members': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/plan/refusals.ts',
    edits: [['const now = lowest ?? ', 'const now = ']],
  },
  'a mesh’s container is taken for etcd’s': {
    lives: 'etcd-cluster',
    file: 'etcd-cluster/render/tls-form.ts',
    edits: [['containers?.find(({ name }) => name === ETCD)', 'containers?.[0]']],
  },
};

/** Returns a file's source with the fault. Throws if the file has changed, so that an edit no longer fits. */
export function withFault(source: string, { file, edits }: FormerFault): string {
  return edits.reduce((text, [from, to]) => {
    const parts = text.split(from);
    if (parts.length !== 2) throw new Error(`src/${file} must contain this text exactly once: ${from}`);
    return parts.join(to);
  }, source);
}
