import { configDigest } from '../../config/digest.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { sameManifest } from '../../render/manifest-difference.ts';
import { isReleased, movedComponents, releasedManifest } from '../../state/adoption/release.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { currentLists } from '../../state/etcd/member-lists.ts';
import { factIfKnown } from '../../state/fact.ts';
import { encryptionLacks, hasOwnKeys, isLastState, nextPass, noteIn } from '../../state/keys/encryption.ts';
import { hasOurRecord } from '../../state/owner.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { workersBehind } from '../../state/software/workers-behind.ts';
import { factProblem } from '../facts.ts';
import type { PlanRefusal } from './types.ts';
import { unreachableHosts } from './unreachable-hosts.ts';
import { oldVault } from './vault/old-vault.ts';

/**
 * Refuses `keelson release`, which hands the cluster back to plain kubeadm, while there is unfinished work that only keelson can finish. The command restarts
 * control plane components to move their files out of keelson's directories. So it is also refused if such a restart would change anything else in the
 * component's manifest.
 */
export const release: PlanRefusal = (view, intent) => {
  const away = unreachableHosts(view, intent);
  if (away.length > 0) return isReleased(view) ? away.map(mayBeLeftOut) : away;
  if (isReleased(view) || view.desired.cluster.uid === null) return [];
  const { cluster, machines, nodes, controlPlanes } = view.desired;
  const unread = machines.flatMap(({ id: on }) => factProblem([{ on, fact: 'files' }], view, on) ?? []);
  const early = [...unread, ...oldVault(view, intent)];
  if (early.length > 0) return early;
  const [what, command] = unfinishedWork(view) ?? [];
  if (what !== undefined)
    return [notReady(`${cluster.name} cannot be released yet: ${what}`, `First run keelson ${command}.`)];
  if (currentLists(view).length === 0) return [refusal('safety.quorum', 'etcd has no quorum')];
  if (nodes.length > 0 && liveCluster(view) === null) return [refusal('kube.unreachable', 'no API server is ready')];
  return [...controlPlanes.keys()].flatMap((on) => manifestProblems(view, on));
};

function mayBeLeftOut(found: Finding): Finding {
  const action = `Bring ${found.host} back, or remove it from cluster.yaml, which leaves keelson’s files on it. Then run keelson release again.`;
  return found.code === 'host.unreachable' ? { ...found, action } : found;
}

/** Returns what is unfinished, and the command that finishes or explains it. */
function unfinishedWork(view: View): readonly [what: string, command: string] | null {
  const { desired, facts } = view;
  const { encryption: keys } = desired;
  const vault = facts.vault.is === 'known' && facts.vault.value.is === 'open' ? facts.vault.value : undefined;
  const { inventory, joining = [] } = vault ?? {};
  if ((desired.rotation ?? desired.keyRotation ?? keys?.rotation) !== undefined)
    return ['a rotation is in progress', 'rotate --status, and finish the rotation'];
  if (inventory === undefined) return ['no apply has finished', 'apply'];
  if (versionChangeOf(view) !== null || workersBehind(view).size > 0) return ['an upgrade is unfinished', 'apply'];
  if (desired.trial !== undefined)
    return [`a trial of ${desired.trial.to} is in progress`, 'apply without spec.upgrade.trial, or finish the upgrade'];
  if (inventory.configDigest !== configDigest(desired.config))
    return ['cluster.yaml has changed since the last apply', 'apply, or undo the change'];
  if (joining.length + desired.leaving.length > 0 || (vault?.told ?? vault?.identity.etcd.restoredOn) !== undefined)
    return ['an apply or a restore is unfinished', 'apply'];
  if (inventory.reboot !== undefined) return ['a reboot is unfinished', 'reboot'];
  const lost = desired.machines.find(({ id }) => !hasOurRecord(view, id));
  if (lost !== undefined) return [`${lost.id} lacks ${paths.record}`, 'apply'];
  const lags = keys !== undefined && (!isLastState(desired, keys) || encryptionLacks(view, keys).length > 0);
  const isEncrypting =
    desired.nodes.length > 0 && noteIn(view) !== undefined && !hasOwnKeys(desired) && (lags || nextPass(view) !== null);
  return isEncrypting ? ['a change of the encryption is unfinished', 'apply'] : null;
}

function manifestProblems(view: View, on: HostId): readonly Finding[] {
  const made = factIfKnown(view.facts, on, 'components');
  const wanted = made?.is === 'made' ? made.texts : null;
  return staticPodComponents.flatMap((name) => {
    const text = releasedManifest(view, on, name);
    // A missing manifest (empty `text`) is not refused. An interrupted restart may have removed it, and the component's restart step puts it back.
    const isOther =
      movedComponents(view).includes(name) && text !== '' && wanted !== null && !sameManifest(text, wanted[name]);
    if (isOther) {
      const action =
        'Run keelson plan --diff. Write the settings that must stay into cluster.yaml, and run keelson apply.';
      return [
        notReady(
          `${name} on ${on} must restart, and its manifest differs from what cluster.yaml describes`,
          action,
          on,
        ),
      ];
    }
    const [path] = /\/(?:etc|var\/lib)\/keelson\b\S*/.exec(text) ?? [];
    if (path === undefined) return [];
    return [
      notReady(
        `${name} on ${on} uses ${path}, which a release removes`,
        'Move it elsewhere, and run keelson apply.',
        on,
      ),
    ];
  });
}

function notReady(message: string, action: string, host?: HostId): Finding {
  return finding('release.not-ready', 'error', message, { action, ...(host === undefined ? {} : { host }) });
}
