import { clientEndpoint } from '../../facts/etcd.ts';
import { KeelsonError } from '../../model/errors.ts';
import { isReleased } from '../../state/adoption/release.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { verdictFor } from '../lib/compare.ts';
import { defineStep } from '../lib/types.ts';

/**
 * Records in the vault that `keelson release` has ended keelson's management of the cluster. Until this step, `apply` can still undo that command's changes.
 * After it, keelson refuses every plan except a release.
 */
export const releaseRecorded = defineStep({
  kind: 'release-recorded',
  risk: 'safe',
  attempts: 2,
  title: () => 'record in the vault that keelson no longer manages the cluster',
  reads: () => ['vault'],
  judge: (_params, view) =>
    verdictFor(isReleased(view) ? [] : [{ summary: 'refuse all other changes with this vault' }]),
  apply: (_params, ctx) => ctx.vault.recordRelease(ctx.clock.now().toISOString()),
});

const PREFIX = 'keelson/';

/** Deletes keelson's records and locks from etcd. */
export const etcdKeysRemoved = defineStep({
  kind: 'etcd-keys-removed',
  traits: { leavesNoTrace: true },
  risk: 'safe',
  attempts: 3,
  title: () => 'remove keelson’s records from etcd',
  reads: () => ['etcd', 'vault'],
  judge: () => verdictFor([{ summary: `delete the keys below ${PREFIX}` }]),
  apply: async (_params, { etcd, signal }, view) => {
    const member = view.desired.members.find(({ host }) => memberHealth(view, host) === null);
    const failed = (why: string) =>
      new KeelsonError('etcd.verification', `keelson cannot delete its own records (${PREFIX}) from etcd: ${why}`, {
        action: 'Run keelson status to see what is wrong with etcd. Fix that, then run keelson release again.',
      });
    if (member === undefined) throw failed('no member is healthy');
    const endpoint = clientEndpoint(view.desired, member);
    const found = await etcd.envelopes(endpoint, { prefix: PREFIX, after: PREFIX, limit: 1000 }, signal);
    if (found.is === 'failed') throw failed(found.message);
    for (const { key } of found.value) {
      const removed = await etcd.remove(endpoint, key, signal);
      if (removed.is === 'failed') throw failed(removed.message);
    }
  },
});
