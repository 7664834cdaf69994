import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import { lackingRestoreImages } from '../../state/etcd/restore-image.ts';
import { becauseOfLoad } from '../../state/nodes/overload.ts';
import { heldRuntime } from '../../state/software/held-runtime.ts';
import type { Symptom } from '../causes.ts';
import { guarded } from '../finding.ts';
import { alarms } from './alarms.ts';
import { backups } from './backups.ts';
import {
  authorityEndsFirst,
  certificateAges,
  certificatesDamaged,
  certificatesServed,
  serviceAccountKeyKind,
  serviceAccountKeys,
} from './certificates.ts';
import { foreignCniFiles } from './cni-files.ts';
import { companyCas } from './company-cas.ts';
import { databaseSize, uncompacted } from './database.ts';
import { room } from './disk-space.ts';
import { dnsService } from './dns-service.ts';
import { drift } from './drift.ts';
import { failedDrill, unreadReports } from './drill.ts';
import { formerNetwork } from './former-network.ts';
import { clusterId, founding, mounts, olderKeelson, refusals, replaceable, unopened, vault } from './identity.ts';
import { incomplete } from './incomplete.ts';
import { leftLock } from './left-lock.ts';
import { loadBalancer } from './load-balancer.ts';
import { localBalancers } from './local-balancer.ts';
import { login } from './login.ts';
import { objectsLost } from './lost-objects.ts';
import { clocks, lateNodes, moves, nodeSystems } from './machines.ts';
import { manifestCopies } from './manifest-copies.ts';
import { learners, membersDown, membership, membersToJoin, quorum, versionSkew } from './members.ts';
import { metrics } from './metrics.ts';
import { newPods } from './new-pods.ts';
import { nodeConditions, nodeDisks } from './node-troubles.ts';
import {
  apiServers,
  controlPlaneCertificates,
  kubeconfigs,
  kubernetesSkew,
  leases,
  nodeNetworks,
  nodes,
  notMade,
  staticPods,
} from './nodes.ts';
import { behind } from './outdated-nodes.ts';
import { podReach } from './pod-reach.ts';
import { proxies } from './proxies.ts';
import { reboots } from './reboots.ts';
import { removals } from './removals.ts';
import { rotations } from './rotations.ts';
import { administrators, credentials, networkPolicies, openAccess } from './security.ts';
import { selfUpkeep } from './self-upkeep.ts';
import { services } from './services.ts';
import { slowDisks } from './slow-disks.ts';
import { standbys } from './standbys.ts';
import { supportEnds } from './support-ends.ts';
import { trial } from './trial.ts';
import type { StatusCheck, StatusInput } from './types.ts';
import { unread } from './unread.ts';
import { waiting } from './waiting.ts';
import { workloads } from './workloads.ts';

/** `keelson inspect` runs these too, except those that inspect/of-status.ts names. */
export const statusChecks = {
  vault: (input) => vault(input).map((found) => ({ ...found, part: 'vault' })),
  olderKeelson,
  founding,
  clusterId,
  mounts,
  refusals,
  replaceable,
  unopened,
  quorum,
  membersDown,
  membership,
  membersToJoin,
  learners,
  alarms,
  databaseSize,
  uncompacted,
  backups,
  failedDrill,
  unreadReports,
  restoreImages: ({ view }) => lackingRestoreImages(view),
  selfUpkeep,
  metrics,
  leftLock,
  room,
  slowDisks,
  clocks,
  moves,
  lateNodes,
  nodeSystems,
  newPods,
  versionSkew,
  notMade,
  apiServers,
  loadBalancer,
  localBalancers,
  staticPods,
  manifestCopies,
  standbys,
  kubeconfigs,
  nodes,
  nodeConditions,
  nodeDisks,
  nodeNetworks,
  foreignCniFiles,
  podReach,
  proxies,
  leases,
  objectsLost,
  formerNetwork,
  dnsService,
  workloads,
  kubernetesSkew,
  behind,
  trial,
  supportEnds,
  certificateAges,
  authorityEndsFirst,
  serviceAccountKeyKind,
  companyCas,
  serviceAccountKeys,
  certificatesDamaged,
  controlPlaneCertificates,
  certificatesServed,
  services,
  incomplete,
  reboots,
  heldRuntime: ({ view }) => heldRuntime(view, 'info'),
  rotations,
  removals,
  login,
  openAccess,
  credentials,
  administrators,
  networkPolicies,
  waiting,
  unread,
  drift,
} satisfies Record<string, StatusCheck>;

export function statusFindings(input: StatusInput): Symptom[] {
  const seen = new Set<string>();
  return Object.entries<StatusCheck>(statusChecks)
    .flatMap(([name, check]) => guarded(name, 'warning', () => check(input)))
    .filter((found) => {
      const key = `${found.code} ${found.host ?? ''} ${found.message}`;
      if (seen.has(key)) return false;
      seen.add(key);
      return true;
    });
}

/** The codes of findings about missing answers from etcd or an API server. An overloaded machine can cause them although nothing is broken. */
const OF_SILENCE: ReadonlySet<ErrorCode> = new Set([
  'status.out-of-reach',
  'status.no-api-server',
  'status.api-server-unknown',
  'status.member-unknown-health',
  'status.no-leader',
]);

/** Names an overloaded machine in a finding that nothing else explains. */
export function withLoad(found: Finding, view: View): Finding {
  const because = OF_SILENCE.has(found.code) && found.cause === undefined ? becauseOfLoad(view, found.host) : '';
  return { ...found, message: `${found.message}${because}` };
}
