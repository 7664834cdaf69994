import type { View } from '../../facts/types.ts';
import { advise, run } from '../../model/advice.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { type EtcdPhase, isBootstrapped } from '../../ports/vault.ts';
import { isUnmounted, kubeletNotMounted, notMounted } from '../../state/etcd/missing-mount.ts';
import { isToJoin } from '../../state/etcd/new-member.ts';
import { returnedData } from '../../state/etcd/returned-data.ts';
import { wayOut, waysIn } from '../../state/etcd/way-advice.ts';
import { newerKeelson } from '../../state/newer-keelson.ts';
import { joinWords, quoted, sanitizedLine } from '../text.ts';
import { GO_ON, isInRestore, lostData, recordOf, traces } from './data.ts';
import type { StatusCheck } from './types.ts';

/** Returns the clusters that the machines belong to, according to the host record on each machine. */
function owners(view: View): string[] {
  const records = view.desired.members.map((m) => recordOf(view, m.host)).filter((record) => record !== null);
  return [...new Set(records.map((r) => `cluster ${sanitizedLine(r.clusterName)} (${sanitizedLine(r.clusterUid)})`))];
}

/** Finds problems of the vault. keelson cannot query the members without the vault, so the message also says on which machines etcd runs or has data. */
export const vault: StatusCheck = ({ view }) => {
  const { vault: fact } = view.facts;
  const shown = `this status comes only from the machines: ${whatRuns(view)}`;
  if (fact.is === 'unknown') {
    const { code = 'vault.unreadable', because } = fact;
    // The message says "opened" if only the age identity that decrypts the vault is unreadable. The vault itself may be fine.
    const what = code === 'vault.identity-unreadable' ? 'opened' : 'read';
    return [finding(code, 'error', `the vault cannot be ${what}: ${sanitizedLine(because)}; ${shown}`)];
  }
  if (fact.value.is === 'sealed') {
    const { code, because, action } = fact.value;
    const why = quoted(because).replace(/\.$/, '');
    return [finding(code, 'error', `the vault cannot be opened: ${why}; ${shown}`, { action })];
  }
  if (fact.value.is === 'absent') {
    const whose = owners(view);
    if (whose.length === 0) return strangersEtcd(view);
    return [
      finding(
        'safety.vault-lost',
        'error',
        `there is no vault here, but machines belong to ${joinWords(whose)}; ${shown}`,
      ),
    ];
  }
  if (fact.value.hasCaKey || view.desired.cluster.phase === 'new') return [];
  const lost = 'the private key of the CA is missing in the vault, so keelson cannot ask the members';
  return [finding('vault.ca-key-missing', 'error', `${lost}; ${shown}`)];
};

/** Warns that this keelson is too old to change the cluster. */
export const olderKeelson: StatusCheck = ({ view: { facts } }) =>
  newerKeelson(facts.vault.is === 'known' ? facts.vault.value : null, 'warning');

/** Returns a text such as `etcd runs on etcd-0 and etcd-1; etcd-2 could not be looked at`. */
function whatRuns(view: View): string {
  const { running, unknown } = traces(view);
  const runs = running.length === 0 ? 'no running etcd was found' : `etcd runs on ${joinWords(running)}`;
  return unknown.length === 0 ? runs : `${runs}; ${joinWords(unknown)} could not be looked at`;
}

/** Finds an etcd whose owner is unknown: there is no vault on this computer, and no host record on the etcd's machine. */
function strangersEtcd(view: View): Finding[] {
  const { running, data } = traces(view);
  if (running.length + data.length === 0) return [];
  const what = running.length > 0 ? `etcd runs on ${joinWords(running)}` : `${joinWords(data)} hold etcd’s data`;
  const message = `${what}, but neither a vault on this computer nor a record on the machines says which cluster this etcd belongs to`;
  return [finding(running.length > 0 ? 'check.foreign-etcd' : 'safety.foreign-data', 'error', message)];
}

/**
 * Reports that the cluster does not exist yet, or how far its first `keelson apply` has got. Reports nothing once etcd is hardened and verified (phase
 * `handed-over`).
 */
export const founding: StatusCheck = ({ view }) => {
  const { vault: fact } = view.facts;
  if (fact.is === 'unknown' || fact.value.is === 'sealed') return [];
  if (fact.value.is === 'absent' && owners(view).length > 0) return [];
  const { name, phase } = view.desired.cluster;
  if (fact.value.is === 'absent') {
    const { running, data, unknown } = traces(view);
    if (running.length + data.length > 0) return [];
    // The machines' host keys are stored in the vault. So without a vault keelson may fail to connect to machines that do belong to a cluster.
    if (unknown.length > 0) {
      const message = `cannot tell whether ${name} exists already: there is no vault here, and ${joinWords(unknown)} could not be asked`;
      return [{ ...finding('status.not-founded', 'error', message, { action: VAULT_OR_MACHINES }), part: 'vault' }];
    }
  }
  const messages: Readonly<Record<EtcdPhase, string | null>> = {
    new:
      fact.value.is === 'absent'
        ? `${name} does not exist yet`
        : `${name} does not exist yet, but an installation was started`,
    founding: `the first keelson apply of ${name} is not finished: not all members have a vote yet`,
    founded: `the first keelson apply of ${name} is not finished: not all members are secured and checked yet`,
    'handed-over': null,
  };
  const message = messages[phase];
  if (message === null) return [];
  return [finding('status.not-founded', 'warning', message, fact.value.is === 'absent' ? {} : { action: GO_ON })];
};

const VAULT_OR_MACHINES =
  'If there was a vault, put its directory back, or name it with --vault. Otherwise make the machines reachable: run keelson hosts trust, then keelson check.';

/** Matches the error codes with which a plan is refused because of the machines' state, such as lost etcd data. Other codes concern only the plan. */
const STATE = /^safety\.(?:data-gone|all-data-gone|foreign-|machine-id|twin|vault-old|cluster-id)/;
/** Matches the codes with which a plan is refused because of local files, such as a missing bundle or a wrong patch. `status` does not need these files. */
const OF_FILES = /^(?:software\.|config\.|kubeadm\.patch$|kube\.(?:manifest|chart)$)/;
const OF_CONFIGURATION = /^(?:change\.|adopt\.hold$|etcd\.kubeadm-refuses$)/;

export const refusals: StatusCheck = ({ view, plan, cluster }) => {
  const unread = plan.warnings.filter(({ waiting }) => waiting !== undefined);
  // The planner treats every machine as foreign when there is no vault. Another check reports the missing vault.
  const { vault: fact } = view.facts;
  const open = fact.is === 'known' && fact.value.is === 'open';
  return [...unread, ...(plan.ok ? [] : plan.refusals)].flatMap((refusal): Finding[] => {
    if (OF_FILES.test(refusal.code)) {
      const message = `cannot tell whether the machines differ from cluster.yaml: ${refusal.message}`;
      return [{ ...refusal, severity: 'warning', message }];
    }
    if (OF_CONFIGURATION.test(refusal.code)) return [{ ...refusal, severity: 'warning' }];
    // An open vault may still not be the newest, and then nothing that it says is certain.
    if (refusal.code === 'vault.diverged' || (open && refusal.code === 'vault.identity-wrong')) return [refusal];
    if (!STATE.test(refusal.code) || !(open || refusal.code === 'safety.twin')) return [];
    if (refusal.code !== 'safety.data-gone' || cluster.quorumSeen) return [refusal];
    return [{ ...refusal, ...advise`Do not start this member. ${wayOut(view)}` }];
  });
};

/** Finds disks of etcd and of kubelets that are not mounted. The cluster does not depend on a machine that has yet to join. */
export const mounts: StatusCheck = ({ view, plan }) => [
  ...view.desired.members.flatMap(({ host }) =>
    notMounted(view, host).map((found) => (isToJoin(view, host) ? { ...found, severity: 'warning' as const } : found)),
  ),
  ...view.desired.nodes.flatMap(({ host }) => kubeletNotMounted(view, host)),
  // The plan also names a member that cluster.yaml no longer lists, if the others need its data.
  ...(plan.ok ? [] : plan.refusals.filter(({ code }) => code === 'safety.not-mounted')),
];

/** Finds etcd members that have lost their data, or that a restore has stopped, and that `apply` would replace. */
export const replaceable: StatusCheck = ({ view, plan, cluster }) => {
  const { vault: fact } = view.facts;
  const isRefused = !plan.ok && plan.refusals.some(({ code }) => LOST.test(code));
  if (isRefused || fact.is !== 'known' || fact.value.is !== 'open') return [];
  return view.desired.members.flatMap(({ host }) => {
    const what = lostData(view, host);
    if (what === null || isUnmounted(view, host)) return [];
    const replaces = isInRestore(view, host)
      ? advise`${run('apply')}: the member gets its data from the others.`
      : advise`First check whether the disk is simply not mounted. If the data is really lost, do not start the member, and ${run('apply')}, which replaces it.`;
    return [
      finding('safety.data-gone', 'error', `${host}: ${what}`, {
        host,
        ...(cluster.quorumSeen ? replaces : wayOut(view)),
      }),
    ];
  });
};

const LOST = /^safety\.(?:all-)?data-gone$/;

/** Finds lost data, and machines of other clusters, when the vault cannot be opened. The check uses the host records on the machines. */
export const unopened: StatusCheck = ({ view }) => {
  const { vault: fact } = view.facts;
  if (fact.is === 'known' && fact.value.is === 'open') return [];
  const inventory = fact.is === 'known' && fact.value.is === 'sealed' ? fact.value.inventory : undefined;
  const { members, cluster } = view.desired;
  const lost = members.flatMap(({ host }) => {
    const what = lostData(view, host);
    return what === null || isUnmounted(view, host) ? [] : [{ host, what }];
  });
  const all = lost.length > 0 && lost.length === members.length;
  const gone = all
    ? [finding('safety.all-data-gone', 'error', `no machine of ${cluster.name} has any etcd data left`)]
    : lost.map(({ host, what }) => finding('safety.data-gone', 'error', `${host}: ${what}`, { host }));
  const foreign = members.flatMap(({ host }): Finding[] => {
    const record = recordOf(view, host);
    if (inventory === undefined || record === null || record.clusterUid === inventory.clusterUid) return [];
    return [
      finding(
        'safety.foreign-host',
        'error',
        `${host} belongs to another cluster, ${sanitizedLine(record.clusterName)}`,
        {
          host,
        },
      ),
    ];
  });
  return [...gone, ...foreign];
};

/** Finds etcd members of a bootstrapped cluster whose cluster id differs from the one recorded in the vault. */
export const clusterId: StatusCheck = ({ view, cluster }) => {
  const ours = view.desired.cluster.etcdClusterId;
  if (ours === null || !isBootstrapped(view.desired.cluster.phase)) return [];
  const returned = returnedData(view);
  if (returned !== null) return [{ ...returned, part: 'vault' }];
  const strangers = cluster.clusterIds.filter((id) => id !== ours);
  // The plan's refusal reports destroyed machines that have come back.
  if (strangers.length === 0 || waysIn(view)[0]?.is === 'stop-rival') return [];
  const message = `etcd members report the cluster ID ${strangers.join(', ')}, but the vault records the ID ${ours}`;
  return [finding('safety.cluster-id', 'error', message)];
};
