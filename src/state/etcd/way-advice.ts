import type { View } from '../../facts/types.ts';
import {
  type Advice,
  adviceOf,
  advise,
  bringAllBack,
  ifAllLost,
  type Move,
  putHostBack,
  removeHost,
  replaceMachine,
  restoreAgain,
  run,
  runAgainWith,
  switchOff,
} from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { isDestroyed } from './destroyed.ts';
import { knownEtcd } from './disks.ts';
import { notMounted } from './missing-mount.ts';
import { keepsCluster, type Way, waysOut } from './ways-out.ts';

/** The third way matters only when two have failed, and the failing command names it then. */
const MOST_WAYS = 2;

export function waysIn(view: View): readonly Way[] {
  return waysOut(knownEtcd(view));
}

/** Returns the best ways to a whole etcd, with what each loses. */
export function wayOut(view: View, ways: readonly Way[] = waysIn(view)): Advice {
  const [first, ...others] = ways.slice(0, MOST_WAYS).map((way, n) => wordsOf(view, way, ways[n - 1]));
  return others.reduce((all, next) => advise`${all} ${next}`, first ?? { action: '' });
}

/** Returns the advice for destroyed machines that have come back as a second cluster; nothing if there are none. */
export function againstRival(view: View): Partial<Advice> {
  const ways = waysIn(view);
  return ways[0]?.is === 'stop-rival' ? wayOut(view, ways) : {};
}

/** Returns a warning for a restore of this kind if etcd has no quorum, and another way loses less. */
export function betterWay(view: View, than: 'survivor' | 'backup', destroyed: readonly HostId[]): readonly Finding[] {
  const etcd = knownEtcd(view, destroyed);
  const [best] = waysOut(etcd);
  const better: readonly unknown[] = ['wait', 'bring-back', 'list-again', 'replace', than === 'backup' && 'survivor'];
  if (etcd.hasQuorum || best === undefined || !better.includes(best.is)) return [];
  return [finding('restore.better-way', 'warning', 'another way to a quorum loses less', wayOut(view, [best]))];
}

/** Returns the advice for machines that a restore must stop or lock, and that do not answer. */
export function beforeRestore(hosts: readonly HostId[]): Advice {
  return advise`${bringAllBack(hosts)}, and ${runAgainWith([])}: keelson then stops etcd there. Only ${ifAllLost(hosts)}, ${runAgainWith(each('--destroyed', hosts))}.`;
}

/** Returns the advice for machines that were named with `--destroyed`, and that cluster.yaml still lists. */
export function whenDestroyed(view: View): Advice {
  const ways = waysIn(view);
  const hosts = view.desired.machines.flatMap(({ id }) => (isDestroyed(view, id) ? id : []));
  const [first] = hosts;
  if (first === undefined || !ways.every(keepsCluster)) return wayOut(view, ways);
  const isOne = hosts.length === 1;
  return advise`${removeHost(first, joinWords(hosts), hosts.slice(1))}, and ${run('apply', ...each('--remove', hosts))}. Kubernetes needs about a minute to notice the loss. To let an empty machine take the same name, run keelson hosts trust --replace ${isOne ? first : 'NAME'} instead, and then apply.`;
}

function each(flag: string, hosts: readonly HostId[]): readonly string[] {
  return hosts.flatMap((host) => [flag, host]);
}

function wordsOf(view: View, { is, hosts, ifLost, isTooFew }: Way, before: Way | undefined): Advice {
  const names = joinWords(hosts);
  const [first = '' as HostId, ...others] = hosts;
  const isOr = before !== undefined && before.ifLost.length === ifLost.length;
  const only = before === undefined ? '' : 'Only ';
  /** Begins a sentence with the way's condition. */
  const opens = (...moves: readonly Move[]): Advice => {
    const [move, next] = moves as [Move, Move?];
    const [and, last] = next === undefined ? ['', ''] : [', and ', next];
    const or = isOr ? 'Or ' : '';
    if (ifLost.length === 0) return advise`${or}${move}${and}${last}`;
    return advise`${or || only}${ifAllLost(ifLost)}, ${move}${and}${last}`;
  };
  const destroyed = each('--destroyed', ifLost);
  switch (is) {
    case 'stop-rival':
      return advise`${switchOff(first, others)} now: the restore was told that ${names} would never come back. Only the disks there keep what clients have written to the old cluster since.`;
    case 'mount':
      return adviceOf(notMounted(view, first)[0] ?? { action: '' });
    case 'wait':
      return advise`Bring back etcd on ${names || 'the members'}, with the data that is there: nothing is lost.`;
    case 'bring-back':
      return advise`${bringAllBack(hosts)}: ${isTooFew ? 'the newest data may be there' : 'etcd then continues by itself, and loses nothing'}.`;
    case 'list-again':
      return advise`${opens(putHostBack(first, others), run('apply'))}. etcd’s data is still there.`;
    case 'replace':
      return hosts.length === 0
        ? advise`${opens(run('apply'))}: the others have all data.`
        : advise`${opens(removeHost(first, names, others), run('apply'))}: the others have all data.`;
    case 'finish':
      return advise`${opens(restoreAgain(destroyed))}. Or ${run('restore', '--undo')}, which brings back the old data.`;
    case 'survivor':
      return advise`${opens(run('restore', '--from-member', ...destroyed))}: it loses only writes that did not reach ${joinWords(hosts).replace(' and ', ' or ')}.`;
    case 'backup':
      return advise`${opens(run('restore', 'latest', ...destroyed))}, or name a file: that loses all writes since the backup.`;
    case 'new-machines':
      // If no member answers, the fault is more likely on this computer. So the advice drops no host keys.
      return others.length > 0
        ? advise`${ifAllLost(ifLost)}, ${replaceMachine(first)} and of each other one, and ${run('restore', 'FILE')}: that loses all writes since the backup.`
        : advise`${ifAllLost(ifLost)}, ${replaceMachine(first)}, ${run('hosts', 'trust', '--replace-all')}, and ${run('restore', 'FILE')}: that loses all writes since the backup.`;
    case 'start-over':
      return advise`${opens(run('reset', ...each('--except', hosts)))}, which deletes all data. Then move the vault’s directory away, and begin again: keelson replaces no member before the first apply has ended.`;
  }
}
