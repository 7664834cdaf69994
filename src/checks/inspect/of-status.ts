import type { ErrorCode } from '../../model/codes.ts';
import { lacksKubeletCertificate } from '../../state/keys/lost-kubelet-certificate.ts';
import type { Symptom } from '../causes.ts';
import { guarded } from '../finding.ts';
import { brokenDisks } from '../status/disk-space.ts';
import { statusChecks } from '../status/index.ts';
import { causeFinding } from '../status/nodes.ts';
import { lostCertificate, stoppedServices } from '../status/services.ts';
import type { StatusCheck, StatusInput } from '../status/types.ts';
import { asWarning } from './common.ts';

type Name = keyof typeof statusChecks;

/** The checks of `keelson status` that do not run here, by reason. Every other one runs over a drafted configuration. */
const LEFT_OUT: Readonly<Record<string, readonly Name[]>> = {
  needVaultOrRecords: [
    'vault',
    'olderKeelson',
    'founding',
    'clusterId',
    'replaceable',
    'unopened',
    'rotations',
    'leftLock',
    'failedDrill',
    'unreadReports',
    'removals',
    'notMade',
  ],
  needPlan: ['mounts', 'lateNodes', 'refusals', 'drift', 'unread'],
  compareWithClusterFile: [
    'membership',
    'membersToJoin',
    'moves',
    'behind',
    'trial',
    'administrators',
    'serviceAccountKeyKind',
    'companyCas',
  ],
  judgeWhatKeelsonSetsUp: [
    'backups',
    'selfUpkeep',
    'metrics',
    'login',
    'loadBalancer',
    'nodeNetworks',
    'objectsLost',
    'incomplete',
    'formerNetwork',
    'heldRuntime',
    'uncompacted',
  ],
  // The survey needs no draft, so `inspect` also judges these where none can be made.
  etcdFromSurvey: ['quorum', 'membersDown', 'learners', 'alarms', 'databaseSize', 'versionSkew'],
  kubernetesFromSurvey: ['apiServers', 'staticPods', 'manifestCopies', 'standbys', 'nodes'],
  inTopicCertificates: ['certificateAges', 'authorityEndsFirst', 'certificatesServed'],
  inTopicBackups: ['restoreImages'],
  inTopicAccess: ['openAccess', 'credentials', 'networkPolicies'],
};

function warns(check: StatusCheck): StatusCheck {
  return (input) => check(input).map(asWarning);
}

function only(check: StatusCheck, counts: (found: Symptom) => boolean): StatusCheck {
  return (input) => check(input).filter(counts);
}

/** A cluster may keep its certificates elsewhere, so machines.ts finds the missing ones by the components' flags. */
const isGarbled = (found: Symptom): boolean => found.isGarbled === true;

/** The checks that run differently here. */
const ADAPTED: Partial<Record<Name, StatusCheck>> = {
  room: (input) => [...input.room.keys()].flatMap((host) => brokenDisks(input, host)),
  // machines.ts finds what would not start again.
  services: (input) =>
    input.view.desired.nodes.flatMap(({ host }) => [
      ...(lacksKubeletCertificate(input.view, host) ? [asWarning(lostCertificate(input, host))] : []),
      ...stoppedServices(input, host),
    ]),
  certificatesDamaged: only(statusChecks.certificatesDamaged, isGarbled),
  controlPlaneCertificates: only(statusChecks.controlPlaneCertificates, isGarbled),
  // The owner may be in the middle of a rotation.
  serviceAccountKeys: warns(statusChecks.serviceAccountKeys),
  reboots: only(statusChecks.reboots, ({ code }) => code === 'status.reboot-asked'),
  // The topic Production reports a support that has ended.
  supportEnds: only(statusChecks.supportEnds, ({ severity }) => severity === 'info'),
  // The draft names no pod network, but the cluster has one.
  foreignCniFiles: ({ view, ...input }) => {
    const desired = { ...view.desired, podNetwork: { ...view.desired.podNetwork, isInstalled: true } };
    return statusChecks.foreignCniFiles({ ...input, view: { ...view, desired } });
  },
  // The rest are only warnings, so that they do not change the exit code. Each may be meant: an address behind NAT, a kubeconfig in another place, a network
  // that keeps machines from pods, an upgrade in progress, or a leader election that is turned off.
  nodeSystems: warns(statusChecks.nodeSystems),
  kubeconfigs: warns(statusChecks.kubeconfigs),
  podReach: warns(statusChecks.podReach),
  kubernetesSkew: warns(statusChecks.kubernetesSkew),
  leases: warns(({ kubernetes, ...input }) => {
    // Old versions of Kubernetes elect their leaders without a Lease.
    const known = kubernetes && { ...kubernetes, leases: kubernetes.leases.filter(({ holder }) => holder !== null) };
    return statusChecks.leases({ ...input, kubernetes: known });
  }),
};

export function ofStatus(input: StatusInput): readonly Symptom[] {
  const leftOut = new Set<string>(Object.values(LEFT_OUT).flat());
  return Object.entries<StatusCheck>({ ...statusChecks, ...ADAPTED }).flatMap(([name, check]) =>
    leftOut.has(name) ? [] : guarded(name, 'warning', () => check(input)),
  );
}

function codeOf(component: string): ErrorCode {
  if (component === 'etcd') return 'status.member-down';
  return component === 'kube-apiserver' ? 'status.api-server' : 'status.component';
}

/** Replaces the findings that a program is down by that program's last fatal message. */
export function withLastWords(found: readonly Symptom[], { logs }: StatusInput): readonly Symptom[] {
  const told = [...logs].flatMap(([host, { causes }]) =>
    [...causes].map(([component, cause]) => causeFinding(codeOf(component), cause, host)),
  );
  const isTold = ({ code, part, host }: Symptom): boolean => {
    const isOfServer = part === 'api-server' || code === 'status.api-server-unknown';
    return told.some((one) => one.host === host && one.code === (isOfServer ? 'status.api-server' : code));
  };
  return [...found.filter((one) => one.isOwn || !isTold(one)), ...told];
}
