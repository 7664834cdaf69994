import type { View } from '../../../facts/types.ts';
import { advise, run, runAgain } from '../../../model/advice.ts';
import type { ErrorCode } from '../../../model/codes.ts';
import { type Finding, refusal } from '../../../model/finding.ts';
import { quorumOf } from '../../../model/quorum.ts';
import { lossOf } from '../../../state/etcd/lost-member.ts';
import { voters } from '../../../state/etcd/new-member.ts';
import { factIfKnown } from '../../../state/fact.ts';
import { adminPlaces, endpointUrl, runningEndpoint } from '../../../state/network/endpoint-change.ts';
import {
  haveAllMoved,
  isOnlyVaultBehind,
  isRelocating,
  movedServer,
  movesIn,
} from '../../../state/network/relocation.ts';
import { isSameAddress } from '../../../state/network/virtual-ip.ts';
import type { Intent, IntentOf } from '../../types.ts';
import { lostData } from '../etcd/lost-data.ts';
import type { PlanRefusal } from '../types.ts';
import { endpointBehindProxy, networkUsesOldEndpoint, takenAddress } from './endpoint-change.ts';

/** A relocation removes the causes of these refusals. The plan after it asks them again. */
const CURED: readonly ErrorCode[] = ['change.address', 'change.endpoint'];

/** Adapts the refusals of `apply`, the only command that relocates a cluster. */
export function withRelocation<I extends Intent>(refusals: readonly PlanRefusal<I>[]): readonly PlanRefusal<I>[] {
  const others = refusals.map(
    (refuses): PlanRefusal<I> =>
      (view, intent) =>
        refuses(view, intent).filter(({ code }) => !(CURED.includes(code) && isRelocating(view))),
  );
  return [
    ...others,
    (view) =>
      isRelocating(view)
        ? [unusable, withoutData, endpointProblems, clientsLeft].flatMap((refuse) => refuse(view))
        : [],
  ];
}

export const relocationPending: PlanRefusal = (view) =>
  movesIn(view)
    .filter(({ hasBegun }) => hasBegun || isOnlyVaultBehind(view))
    .map(({ host, address }) => refusal('change.address', `the move of ${host} to ${address} is not complete`, host));

/** Refuses a restore in the middle of a move that `apply` can still finish. After a restore, the machines would keep a mix of old and new addresses. */
export const moveBeforeRestore: PlanRefusal<IntentOf<'restore'>> = (view, intent) => {
  if (intent.destroyed.length > 0 || lostData(view, { kind: 'apply' }).length > 0) return [];
  const advice = advise`${run('apply')}, which completes the move. Then ${runAgain}.`;
  return relocationPending(view, intent).map((found) => ({ ...found, ...advice }));
};

function unusable(view: View): readonly Finding[] {
  return movesIn(view).flatMap(({ host, address, from }) => {
    const refused = (message: string, action: string) => [{ ...refusal('change.address', message, host), action }];
    const own = [...(factIfKnown(view.facts, host, 'node')?.addresses ?? [])];
    if (own.length > 0 && !own.some((one) => isSameAddress(one, address)))
      return refused(
        `${host} does not have the address ${address}`,
        'Give it to the machine first, or correct cluster.yaml.',
      );
    if (from.some((old) => old.includes(':') !== address.includes(':')))
      return refused(`${host} would change between IPv4 and IPv6`, 'Choose an address of the old family.');
    const { machines, endpoint } = view.desired;
    const heir =
      machines.find((machine) => from.includes(machine.address))?.id ??
      (from.includes(endpoint?.host ?? '') && 'the endpoint');
    if (heir === false) return [];
    const action =
      'Use addresses that the cluster has not had, and run keelson apply. The old ones are free afterwards.';
    return refused(`${heir} has an old address of ${host}`, action);
  });
}

/** Refuses to move a control plane whose member has no data, because that would start the member. Without a quorum of others, `lostData` refuses. */
function withoutData(view: View): readonly Finding[] {
  const all = voters(view);
  if (all.filter(({ host }) => lossOf(view, host) !== 'data').length < quorumOf(all.length)) return [];
  return movesIn(view)
    .filter(({ host }) => view.desired.controlPlanes.has(host) && lossOf(view, host) === 'data')
    .map(({ host }) => ({
      ...refusal('safety.data-gone', `${host} has lost etcd’s data, so it cannot move to its new address`, host),
      action: `If the disk for ${view.desired.config.spec.etcd.dataDir} is not mounted, mount it. Otherwise switch ${host} off, remove it from cluster.yaml, and run keelson apply. Add a fresh machine afterwards.`,
    }));
}

/** Refuses a new virtual IP that is in use. Also refuses a new endpoint while the old one still has API servers and clients. */
function endpointProblems(view: View): readonly Finding[] {
  if (haveAllMoved(view, 'control-plane'))
    return movesIn(view).some(({ hasBegun }) => hasBegun) || isOnlyVaultBehind(view) ? [] : takenAddress(view);
  const running = runningEndpoint(view);
  if (!running || movedServer(view, `https://${running}`) === endpointUrl(view)) return [];
  const message = `the endpoint ${running} can change with the machines’ addresses only if all control planes move`;
  const action = 'Run keelson apply with the old endpoint first, and change the endpoint afterwards.';
  return [{ ...refusal('change.endpoint', message), action }];
}

/** Refuses a new endpoint that the pod network or a kubelet would not reach. The next plan checks kube-proxy, because nobody can edit its DaemonSet now. */
function clientsLeft(view: View): readonly Finding[] {
  const old = adminPlaces(view).filter((place) => movedServer(view, `https://${place}`) !== `https://${place}`);
  if (old.length === 0) return [];
  return [
    ...networkUsesOldEndpoint(view, old),
    ...(view.desired.endpoint === null ? [] : endpointBehindProxy(view, false)),
  ];
}
