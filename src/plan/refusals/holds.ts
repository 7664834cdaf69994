import { kubeletSettings } from '../../config/kubelet/settings.ts';
import { ownKubeletFields } from '../../config/node-layers.ts';
import { backupTargets } from '../../desired/backup.ts';
import { nodeKubeletSettings } from '../../desired/hardening.ts';
import { kubeletFlagsOf, kubeletOf } from '../../desired/kubelet.ts';
import { ownTimer } from '../../desired/own-timers.ts';
import { KUBELET } from '../../desired/units.ts';
import { dutiesOf } from '../../desired/upkeep.ts';
import type { View } from '../../facts/types.ts';
import { finding } from '../../model/finding.ts';
import { type HostId, OPERATOR } from '../../model/ids.ts';
import { withoutSecretFields } from '../../model/redact.ts';
import { joinWords } from '../../model/text.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { fieldDifferences, sameValue } from '../../render/fields.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { hasForeignKubelet, isAdopted, traitsOn, unitOn } from '../../state/adoption/adopted.ts';
import { guardsOf, type Operation } from '../../state/adoption/holds.ts';
import { editedKubeletFields } from '../../state/edited-patches.ts';
import { lossOf } from '../../state/etcd/lost-member.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { factIfKnown, textOn } from '../../state/fact.ts';
import { lastApplied } from '../../state/last-applied.ts';
import { isUnreachable } from '../../state/nodes/leaving-machine.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';
import { newTrial } from '../../state/software/trial.ts';
import { kubeletVersion, versionChangeOf, versionsOfManifests } from '../../state/software/upgrade.ts';
import { workersBehind } from '../../state/software/workers-behind.ts';
import { excludedNodes } from '../excluded-nodes.ts';
import { factProblem } from '../facts.ts';
import type { Intent } from '../types.ts';
import type { PlanRefusal } from './types.ts';

type Work = readonly [operation: Operation, hosts: readonly HostId[]];

/**
 * These operations may run even if keelson could not read a machine's own files and services (`traits`). Whether a hold (see `holds` below) blocks them does
 * not depend on `traits`.
 */
const WITHOUT_TRAITS: readonly Operation[] = [
  'restore',
  'certificates renew',
  'reset',
  'release',
  'removing an etcd member',
];

/** Refuses operations that would lose or break a "hold": a feature of an adopted cluster that cluster.yaml cannot express. */
export const holds: PlanRefusal = (view, intent) => {
  const work = isAdopted(view) ? workOf(view, intent).filter(([, hosts]) => hosts.length > 0) : [];
  if (work.length === 0) return [];
  // The fact `traits` lists the files and services that the cluster's owner has set up on a machine. If this fact is unknown, the plan is refused, because the
  // operation might break one of them.
  const unknown = [...view.facts.hosts].flatMap(([on, { machine }]) =>
    machine.is === 'known' && work.some(([operation]) => !WITHOUT_TRAITS.includes(operation))
      ? (factProblem([{ on, fact: 'traits' }], view, on) ?? [])
      : [],
  );
  if (unknown.length > 0) return unknown;
  return guardsOf(view).flatMap(({ name, hosts, what, blocks, lift }) =>
    work.flatMap(([operation, all]) => {
      const refused = all.filter((on) => blocks[operation]?.(on));
      if (refused.length === 0) return [];
      const where = refused.includes(OPERATOR) ? hosts : refused;
      const message = `the hold ${name} blocks ${operation} (${joinWords(where)}). ${what.slice(0, -1)}`;
      return [finding('adopt.hold', 'error', message, { action: lift })];
    }),
  );
};

/**
 * Returns the operations that a run would begin, each with its machines. The `holds` refusal checks these operations. A rotation in progress is left out, so
 * that this refusal does not keep it from finishing.
 */
function workOf(view: View, intent: Intent): readonly Work[] {
  const { members, rotation, keyRotation, cluster, renewal } = view.desired;
  const restore: Work = ['restore', members.map(({ host }) => host)];
  switch (intent.kind) {
    case 'apply':
      return [
        ['certificates renew', renewal === undefined ? [] : [OPERATOR]],
        ...(isBootstrapped(cluster.phase) ? [] : [restore]),
        ...ofMachines(view),
        ...ofSettings(view, intent),
      ];
    case 'restore':
      // A restore is followed by an apply, which starts the API servers again. That apply must not be refused, so its operations are already checked here.
      return [restore, ...ofMachines(view), ...ofSettings(view, { kind: 'apply' })];
    case 'survivors':
      return intent.work === 'begin' ? [restore] : [];
    case 'reset':
      return [['reset', intent.hosts]];
    case 'release':
      return [['release', [OPERATOR]]];
    case 'rotate': {
      const begins = intent.encryption !== true && intent.undo !== true && (rotation ?? keyRotation) === undefined;
      const keys = begins ? (intent.keys ?? (['etcd-ca'] as const)) : [];
      return [...keys.map((key): Work => [`rotate ${key}`, [OPERATOR]]), ...ofSettings(view, intent)];
    }
    default:
      return [];
  }
}

function ofMachines(view: View): readonly Work[] {
  const { nodes, members, controlPlanes, leaving } = view.desired;
  const joining = nodes.flatMap(({ host }) => {
    return factIfKnown(view.facts, host, 'node')?.kubeletConfigured === false ? host : [];
  });
  const going = leaving.filter(({ host, role }) => role === 'control-plane' && !isUnreachable(view, host));
  return [
    ['joining a node', joining],
    ['joining a control plane', joining.filter((on) => controlPlanes.has(on))],
    ['joining an etcd member', members.flatMap(({ host }) => (isToJoin(view, host) || lossOf(view, host) ? host : []))],
    ['removing a control plane', going.map(({ host }) => host)],
    ['removing an etcd member', leaving.flatMap(({ host, role }) => (role === 'etcd' ? host : []))],
  ];
}

function ofSettings(view: View, intent: Intent): readonly Work[] {
  const { config, machines, nodes, hosts, controlPlanes } = view.desired;
  const seen = machines.map(({ id }) => id).filter((on) => view.facts.hosts.get(on)?.files.is === 'known');
  const getsTimer = (name: 'backup' | 'maintenance' | 'renewal'): readonly HostId[] =>
    seen
      .filter((on) => textOn(view, on, ownTimer(name).timerPath) === undefined)
      .filter((on) =>
        name === 'backup'
          ? backupTargets(config).length > 0 && hosts.has(on)
          : dutiesOf(view.desired, on).includes(name),
      );
  const held = excludedNodes(view, intent);
  return [
    ['upgrade', seen.filter((on) => !held.has(on) && isUpgraded(view, on))],
    ['upgrade', newTrial(view) === undefined ? [] : seen.filter((on) => controlPlanes.has(on))],
    [
      'changing kubelet settings',
      nodes.flatMap(({ host }) => (seen.includes(host) && getsSettings(view, host) ? host : [])),
    ],
    ['spec.backup', getsTimer('backup')],
    ['spec.etcd.maintenance', getsTimer('maintenance')],
    ['spec.pki.autoRenew', getsTimer('renewal')],
  ];
}

/**
 * Whether keelson would upgrade the machine. False if the user has already upgraded it by hand. Also false for a worker that waits for the user to install the
 * new kubelet (`spec.software.source: preinstalled`).
 */
function isUpgraded(view: View, on: HostId): boolean {
  const versions = [...versionsOfManifests(view, on), kubeletVersion(view, on)];
  if (versions.every((version) => version === view.desired.config.spec.kubernetesVersion)) return false;
  return versionChangeOf(view) !== null || (workersBehind(view).has(on) && !needsManualInstall(view, on, 'kubelet'));
}

/**
 * Whether cluster.yaml has settings that an adopted node's running kubelet lacks. The settings of the node's group and host entry are always compared. The
 * cluster-wide settings are compared only if they have changed since the last apply. Otherwise a difference may just be the user's own edit of this kubelet's
 * configuration file. Fields with secrets are always compared, because the vault records them masked. Patches are compared after an edit.
 */
function getsSettings(view: View, on: HostId): boolean {
  const { config } = view.desired;
  const { argv = [] } = unitOn(view, on, KUBELET) ?? {};
  if (!hasForeignKubelet(view, on) || argv.length === 0) return false;
  const common = withoutSecretFields(nodeKubeletSettings(config));
  const isChanged = !sameValue(common, lastApplied(view)?.kubelet ?? common);
  const all = kubeletOf(view.desired, on);
  const masked = Object.entries(all).filter(([key, value]) => !sameValue(value, withoutSecretFields(value, [key])));
  const set = isChanged ? all : { ...ownKubeletFields(config, on), ...Object.fromEntries(masked) };
  const edited = editedKubeletFields(view, on).length === 0 ? [] : (view.desired.files.patches[on] ?? []);
  const wanted = kubeletSettings(set, edited).fields;
  return (
    fieldDifferences(traitsOn(view, on)?.kubeletConfig || '{}', wanted, {}, () => false).length > 0 ||
    [...kubeletFlagsOf(view.desired, on)].some(([name, value]) => flagValue(flagsOf(argv), name) !== value)
  );
}
