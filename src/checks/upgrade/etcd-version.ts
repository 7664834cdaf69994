import { placedEntries } from '../../config/extra-args.ts';
import { formatPath } from '../../config/yaml/path.ts';
import { oldestEtcd } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, minorOf, parseVersion } from '../../model/version.ts';
import { replacements } from '../../state/control-plane/lost-control-plane.ts';
import {
  configuredEtcd,
  etcdObstacle,
  etcdStop,
  leavingMembers,
  presentEtcd,
  replayObstacle,
} from '../../state/etcd/etcd-change.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { mustGoOn } from './health.ts';
import type { UpgradeCheck } from './types.ts';

/** Finds an etcd that is incompatible with the new Kubernetes version, or cannot be upgraded to a compatible etcd version. */
export const etcdVersion: UpgradeCheck = ({ view, change: { from, to } }) => {
  const { imageTag } = view.desired.config.spec.etcd;
  const oldest = oldestEtcd(to);
  if (imageTag !== undefined && parseVersion(imageTag) !== null && compareVersions(imageTag, oldest) < 0) {
    const message = `spec.etcd.imageTag is ${imageTag}, and etcd older than ${oldest} does not start with the arguments that kubeadm ${to} gives it`;
    const action = 'Take spec.etcd.imageTag out of cluster.yaml, or name a newer version.';
    return [finding('upgrade.etcd', 'error', message, { action })];
  }
  const wanted = configuredEtcd(view);
  const stop = etcdStop(view);
  const obstacles = view.desired.members.flatMap(({ host }): Finding[] => {
    const obstacle = etcdObstacle(view, host, wanted, stop);
    if (obstacle === null) return [];
    const { message, first } = obstacle;
    const action =
      first === undefined
        ? obstacle.action
        : `Upgrade etcd first: set spec.kubernetesVersion back to the running version, set spec.etcd.imageTag: v${first}, and run keelson apply. Remove the tag when you upgrade Kubernetes.`;
    return [finding('upgrade.etcd', 'error', message, { host, action })];
  });
  return [...obstacles, ...(stop === null ? [] : changesTooEarly(view, stop, from)), ...goneFlags(view, wanted)];
};

/**
 * Finds etcd members whose Raft log would crash the new etcd. Normally this is an error. In a resumed upgrade or after a restore it is a warning, because
 * `apply` may have to start stopped API servers and must not be blocked.
 */
export const etcdLogs: UpgradeCheck = ({ view, change, facts }) => {
  const severity = mustGoOn(view, change) ? 'warning' : 'error';
  const wanted = configuredEtcd(view);
  return facts.replaying.flatMap((host) => {
    // Skips a member that cannot be upgraded directly to this version, because it needs an intermediate version first.
    if (etcdObstacle(view, host, wanted, etcdStop(view)) !== null) return [];
    const obstacle = replayObstacle(view, host, wanted);
    return obstacle === null
      ? []
      : [finding('upgrade.etcd', severity, obstacle.message, { host, action: obstacle.action })];
  });
};

/**
 * Finds etcd members that would join or leave too early in an upgrade. `stop` is the patch version that every member must run before etcd moves to its next
 * minor version. A joining member would start with that minor version while others are still below `stop`. A leaving member would never be upgraded to `stop`.
 */
function changesTooEarly(view: View, stop: string, from: string): readonly Finding[] {
  const hosts = view.desired.members.map(({ host }) => host);
  const isExternal = view.desired.config.spec.etcd.topology === 'external';
  // With a stacked etcd, only control planes that replace a lost one count as joining. Other new control planes join only after the upgrade.
  const joining = isExternal
    ? hosts.filter((on) => isToJoin(view, on) || lossOf(view, on) !== null)
    : replacements(view);
  const leaving = leavingMembers(view);
  const isBehind = (on: HostId): boolean => compareVersions(presentEtcd(view, on) ?? stop, stop) < 0;
  const othersBehind = [...hosts, ...leaving].some((on) => !joining.includes(on) && isBehind(on));
  const message =
    joining.length > 0 && othersBehind
      ? `${joinWords(joining)} would join with etcd 3.${minorOf(stop) + 1}, but the other members need ${stop} before that`
      : isExternal && leaving.some(isBehind)
        ? `${joinWords(leaving)} must leave before the other members get etcd 3.${minorOf(stop) + 1}`
        : null;
  const action = `Set spec.kubernetesVersion back to ${from}, with the software of that version, and run keelson apply. Upgrade afterwards.`;
  return message === null ? [] : [finding('upgrade.etcd', 'error', message, { action })];
}

/** Finds flags that etcd 3.7 has removed. Source: upgrade_3_7.md of etcd's website. */
function goneFlags(view: View, wanted: string): readonly Finding[] {
  if (!(minorOf(wanted) >= 7)) return [];
  return placedEntries(view.desired.config, 'etcd')
    .filter(({ name, value }) => value !== null && /^(?:experimental-|discovery$|discovery-proxy$)/.test(name))
    .map(({ name, path }) =>
      finding(
        'upgrade.setting',
        'error',
        `${formatPath(path.slice(0, -1))} has the flag ${sanitizedLine(name)}, which etcd 3.7 no longer knows`,
        {
          action:
            'In cluster.yaml, replace the flag with its successor: a flag or feature gate that etcd 3.6 already accepts. Then run the same command again.',
        },
      ),
    );
}
