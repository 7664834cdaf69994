import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type HostRecord, hostRecordText } from '../../model/host-record.ts';
import type { HostId } from '../../model/ids.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { factOf } from '../../state/fact.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { defineStep, type StepVerdict } from '../lib/types.ts';

type Params = { state: 'claim' | 'founded' };

/**
 * Writes the machine's record, `/etc/keelson/host.json`. With the state `claim`, the step marks the machine as part of this cluster, before anything else is
 * written to it. With the state `founded`, it adds etcd's cluster id, so that a machine that loses its data is never mistaken for a new one.
 */
export const hostRecord = defineStep<Params, Params>({
  kind: 'host-record',
  risk: 'safe',
  attempts: 2,
  parse: (params) => ({ state: wordParam(params, 'state', ['claim', 'founded']) }),
  title: ({ state }, on) =>
    state === 'claim' ? `mark ${on} as a machine of this cluster` : `record on ${on} the id of its etcd cluster`,
  reads: (_params, on) => [
    { on, fact: 'machine' },
    { on, fact: 'record' },
    { on, fact: 'files' },
    // The vault is read because host.json contains the cluster's uid. Until the vault exists, a placeholder stands in for the uid.
    'vault',
  ],
  judge: ({ state }, view, on): StepVerdict => {
    const fact = factOf(view, on, 'record');
    const wanted = recordFor(view, on, state);
    if (fact.is === 'record' && fact.record.clusterUid !== wanted.clusterUid && view.desired.cluster.uid !== null) {
      return {
        is: 'blocked',
        finding: {
          code: 'safety.foreign-host',
          severity: 'error',
          host: on,
          message: `${on} belongs to cluster ${fact.record.clusterName} (${fact.record.clusterUid})`,
          action:
            'Remove the machine from cluster.yaml. Or first run keelson reset with the cluster.yaml and the vault of the other cluster.',
        },
      };
    }
    if (state === 'founded' && view.desired.cluster.etcdClusterId === null) {
      return { is: 'needed', changes: [{ summary: `add etcd’s cluster id to ${paths.record}` }] };
    }
    return verdictFor(
      fileChanges(factOf(view, on, 'files'), { path: paths.record, content: hostRecordText(wanted), mode: '644' }),
    );
  },
  apply: async ({ state }, ctx, view, on) => {
    if (view.desired.cluster.uid === null)
      throw new KeelsonError('vault.absent', `keelson cannot record which cluster ${on} belongs to without the vault`);
    await placeFiles(ctx, view, on, [
      { path: paths.record, content: hostRecordText(recordFor(view, on, state)), mode: '644' },
    ]);
  },
});

/** Records the id of the etcd cluster that a restore has created. A copy of the vault from before the restore can then be recognised as outdated. */
export async function recordRestored(ctx: StepContext, view: View, on: HostId, etcdClusterId: string): Promise<void> {
  const content = hostRecordText({ ...recordFor(view, on, 'founded'), etcdClusterId });
  await placeFiles(ctx, view, on, [{ path: paths.record, content, mode: '644' }]);
}

/** Recreates a machine's deleted host.json before a reset, so that an interrupted reset can continue. cluster.yaml need not list the machine. */
export async function recordAgain(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const { uid, name: clusterName, etcdClusterId } = view.desired.cluster;
  const { machineId } = factOf(view, on, 'machine');
  const ofEtcd = etcdClusterId !== null && holdsData(view, on) ? { etcdClusterId } : {};
  const content = hostRecordText({ clusterUid: uid ?? '', clusterName, host: on, machineId, ...ofEtcd });
  await placeFiles(ctx, view, on, [{ path: paths.record, content, mode: '644' }]);
}

/**
 * Returns the content for the machine's host.json. The state `claim` only marks the machine as part of this cluster, and does not add etcd's cluster id. With
 * that id, a new machine would look like a member that has lost its data.
 */
function recordFor(view: View, on: HostId, state: 'claim' | 'founded'): HostRecord {
  const machine = view.desired.machines.find((m) => m.id === on);
  if (machine === undefined) throw new Error(`${on} is not in the configuration`);
  const { etcdClusterId, ...rest } = machine.record;
  const fact = factOf(view, on, 'record');
  const known = fact.is === 'record' && fact.record.etcdClusterId !== undefined;
  return {
    ...rest,
    machineId: factOf(view, on, 'machine').machineId,
    ...(etcdClusterId === undefined || (state === 'claim' && !known) ? {} : { etcdClusterId }),
  };
}
