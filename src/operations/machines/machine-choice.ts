import type { ClusterConfig } from '../../config/schema.ts';
import { nodesOf } from '../../desired/nodes.ts';
import type { View } from '../../facts/types.ts';
import { asKeelsonError, KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { selects } from '../../model/label-selector.ts';
import { parseSelector } from '../../model/selector-text.ts';
import { joinWords } from '../../model/text.ts';
import { nodesNotUpgraded } from '../../plan/excluded-nodes.ts';
import { isOfUpgrade } from '../../plan/follow-up.ts';
import type { Plan } from '../../plan/types.ts';
import type { KubeApi } from '../../ports/kube-api.ts';
import { listFacts } from '../../ports/kube-list.ts';

/**
 * Chooses the machines that a command upgrades or reboots. Each entry is a list of names or roles with commas between
 * them, or a label selector as in `kubectl -l`.
 */
export interface MachineChoice {
  /** A machine must match one of these entries. By default every machine does. */
  only?: readonly string[];
  /** A machine must match none of these entries. */
  except?: readonly string[];
}

type NodeLabels = ReadonlyMap<HostId, Readonly<Record<string, string>>>;

export function isChosen({ only = [], except = [] }: MachineChoice): boolean {
  return only.length > 0 || except.length > 0;
}

/**
 * Returns the machines that `only` and `except` exclude. `among` says which machines are considered: nodes for an upgrade, all machines for a reboot. Rejects
 * if an entry matches no machine, because that is probably a typing mistake.
 */
export async function heldBy(
  { only = [], except = [] }: MachineChoice,
  among: 'node' | 'machine',
  config: ClusterConfig,
  kube: KubeApi,
  signal: AbortSignal,
): Promise<readonly HostId[]> {
  const nodes = new Set<string>(nodesOf(config).map(({ host }) => host));
  const hosts = config.spec.hosts.filter(({ name }) => among === 'machine' || nodes.has(name));
  const named = (word: string): readonly HostId[] => {
    const own = hosts.filter(({ name }) => name === word);
    return (own.length > 0 ? own : hosts.filter(({ roles }) => roles[0] === word)).map(({ name }) => hostId(name));
  };
  let labels: Promise<NodeLabels> | undefined;
  const matching = async (flag: string, entry: string): Promise<readonly HostId[]> => {
    const words = entry.split(',').map((word) => word.trim());
    const unknown = words.filter((word) => named(word).length === 0);
    if (unknown.length === 0) return words.flatMap(named);
    const selector = unknown.length < words.length ? null : parseSelector(entry);
    if (selector !== null) labels ??= readLabels(config, kube, signal);
    const found = selector === null ? [] : [...((await labels) ?? [])].filter(([, own]) => selects(selector, own));
    if (found.length > 0) return found.map(([host]) => host);
    throw new KeelsonError('host.unknown', `${flag} ${unknown.join(',')} matches no ${among} of this cluster`, {
      action: `Give names (${joinWords(hosts.map(({ name }) => name))}), roles (control-plane, worker) or a label selector (pool=gpu). Repeat ${flag} to combine them.`,
    });
  };
  const all = async (flag: string, entries: readonly string[]) =>
    new Set((await Promise.all(entries.map((entry) => matching(flag, entry)))).flat());
  const [chosen, excepted] = [await all('--only', only), await all('--except', except)];
  return hosts
    .map(({ name }) => hostId(name))
    .filter((host) => excepted.has(host) || (only.length > 0 && !chosen.has(host)));
}

/**
 * Refuses a misleading use of `--only` or `--except`. In `apply` these flags limit only upgrades. Without the refusal, a user who wants to try another change
 * on one node would restart every kubelet.
 */
export function idleChoice({ intent, steps }: Plan, view: View): readonly Finding[] {
  if (intent.kind !== 'apply' || steps.some(isOfUpgrade) || nodesNotUpgraded(view, intent).length > 0) return [];
  const disturbed = (intent.held ?? []).filter((on) => steps.some((step) => step.on === on && step.risk !== 'safe'));
  if (disturbed.length === 0) return [];
  const message = `--only and --except choose which nodes are upgraded, and do not limit other changes. This plan upgrades no node, and its other changes would disrupt ${joinWords(disturbed)}`;
  return [finding('usage', 'error', message, { action: 'Run the command without these flags.' })];
}

/** Reads the labels of the Nodes. The labels in cluster.yaml count too, because `apply` sets them before it upgrades a worker. */
async function readLabels(config: ClusterConfig, kube: KubeApi, signal: AbortSignal): Promise<NodeLabels> {
  const nodes = nodesOf(config);
  let why = 'the cluster has no control plane';
  for (const { host: on } of nodes.filter(({ role }) => role === 'control-plane')) {
    const listed = await listFacts(kube, { on, signal }, { apiVersion: 'v1', kind: 'Node' }, {}, ({ metadata }) => [
      [metadata.name, metadata.labels] as const,
    ]).catch((error: unknown) => {
      signal.throwIfAborted();
      return { is: 'failed', message: asKeelsonError(error).message } as const;
    });
    if (listed.is === 'ok') {
      const live = new Map(listed.objects);
      return new Map(
        nodes.map(({ host, name, labels }) => [host, { ...live.get(name), ...Object.fromEntries(labels) }]),
      );
    }
    why = listed.message;
  }
  if (nodes.length === 0) return new Map();
  throw new KeelsonError('kube.unreachable', `the labels of the nodes cannot be read: ${why}`, {
    action: 'Give names or roles instead of a label selector.',
  });
}
