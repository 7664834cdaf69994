import { appliedInventory } from '../../facts/inventory.ts';
import { hasReached } from '../../state/software/upgrade.ts';
import { defineStep } from '../lib/types.ts';
import { hopParams, type StoredHop } from './hop.ts';

/**
 * Records a Kubernetes version in the vault when all control planes and the cluster's settings have it. Most other
 * changes in cluster.yaml are applied only after the final version is recorded. Workers may still be behind then.
 */
export const versionRecorded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'version-recorded',
  risk: 'safe',
  parse: hopParams,
  title: ({ to }) => `record in the vault that the cluster runs Kubernetes ${to}`,
  reads: () => ['vault'],
  judge: (hop, view) => {
    const recorded = appliedInventory(view)?.kubernetesVersion;
    return recorded !== undefined && hasReached(recorded, hop)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: `record Kubernetes ${hop.to}` }] };
  },
  apply: async ({ to }, ctx, view) => {
    const before = appliedInventory(view);
    if (before === undefined) throw new Error('no inventory to update');
    await ctx.vault.saveInventory({
      ...before,
      kubernetesVersion: to,
      ...(view.desired.nodes.length === 0 ? {} : { drains: true }),
    });
  },
});
