import { paths, socketPath } from '../../desired/paths.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { pinImages } from '../../ports/commands/software/software.ts';
import { removeUpgrade } from '../../ports/commands/upgrade/other-version.ts';
import { furtherImage, memberImage } from '../../state/etcd/restore-image.ts';
import { factIfKnown, fileExists } from '../../state/fact.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { bundledImages } from '../machine/software.ts';

/**
 * Removes the programs, packages and manifests that were staged on a machine for its upgrade, and unpins the old images. They take several hundred MB. The step runs after the vault has
 * recorded the new version, because an interrupted apply may need the files until then. A rollback never needs them, because it copies the older programs to
 * the machine again.
 */
export const upgradeRemoved = defineStep({
  kind: 'upgrade-removed',
  traits: { besideEtcd: true, sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `remove what the upgrade has left on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'vault'],
  judge: (_params, view, on) => {
    const isRecorded = appliedInventory(view)?.kubernetesVersion === view.desired.config.spec.kubernetesVersion;
    return isRecorded && !isUpgradeLeft(view, on)
      ? { is: 'satisfied' }
      : { is: 'needed', changes: [{ summary: `remove the copies in ${paths.upgradeFolder}` }] };
  },
  apply: async (_params, ctx, view, on) => {
    const further = furtherImage(memberImage(view, on));
    const kept = [...bundledImages(view), ...(further === null ? [] : [further])];
    // Unpins the old version's images. A failure is ignored, because a containerd that is down must not block the cleanup. The next import
    // or upgrade then unpins them.
    await ctx.host.run(pinImages(socketPath(view.desired.criSocket), 'only', kept), ctx.signal);
    await runOrThrow(ctx, removeUpgrade(paths.upgradeFolder));
  },
});

/** Whether the machine still has staged files of an upgrade that has finished or was abandoned. */
export function isUpgradeLeft({ facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  return files !== undefined && fileExists(files, paths.upgradePrepared);
}
