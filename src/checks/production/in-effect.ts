import { backupSchedule } from '../../steps/backup/backup-schedule.ts';
import { encryptionMoved } from '../../steps/encryption/encryption-moved.ts';
import { objectsRewritten } from '../../steps/encryption/objects-rewritten.ts';
import { etcdMemberJoin } from '../../steps/etcd/etcd-member-join.ts';
import { controlPlaneComponent } from '../../steps/kubernetes/control-plane/control-plane-component.ts';
import { controlPlaneJoin } from '../../steps/kubernetes/kubeadm/control-plane-join.ts';
import { metricsPorts } from '../../steps/monitoring/metrics-ports.ts';
import { rightsGiven } from '../../steps/objects/rights-given.ts';
import { upkeepSchedule } from '../../steps/upkeep/upkeep-schedule.ts';
import type { Verdict, WaitingStep } from './types.ts';

type Concerns = (step: WaitingStep) => boolean;

const ofKind =
  (...kinds: readonly { kind: string }[]): Concerns =>
  (step) =>
    kinds.some(({ kind }) => kind === step.kind);

/** Finds a step that adds this flag to a component. */
const adds =
  (flag: string): Concerns =>
  ({ kind, changes }) =>
    kind === controlPlaneComponent.kind &&
    changes.some(({ diff = [] }) => diff.some((line) => line.startsWith('+') && line.includes(`--${flag}=`)));

/** The demands that are judged by cluster.yaml, with the steps that bring them into effect. */
const stepsOf: Readonly<Record<string, Concerns>> = {
  'control-plane.replicated': ofKind(controlPlaneJoin),
  'control-plane.etcd': ofKind(controlPlaneJoin, etcdMemberJoin),
  'control-plane.backups': ofKind(backupSchedule),
  'control-plane.certificates': ofKind(upkeepSchedule),
  'control-plane.secrets': ofKind(encryptionMoved, objectsRewritten),
  'control-plane.audit': adds('audit-policy-file'),
  'control-plane.monitoring': ofKind(metricsPorts),
  'people.authentication': adds('oidc-issuer-url'),
  'people.authorization': ofKind(rightsGiven),
  'people.admission': adds('admission-control-config-file'),
};

/** Returns the verdict as it holds for the running cluster. A line in cluster.yaml meets no demand until `apply` has brought it there. */
export function inEffect(id: string, verdict: Verdict, waiting: readonly WaitingStep[]): Verdict {
  const step = verdict.is === 'met' ? waiting.find((one) => stepsOf[id]?.(one)) : undefined;
  if (step === undefined) return verdict;
  return {
    is: 'missing',
    found: `cluster.yaml has it, but this step still waits: ${step.title}`,
    next: 'keelson apply',
  };
}
