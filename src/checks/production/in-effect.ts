import type { Verdict, WaitingStep } from './types.ts';

type Concerns = (step: WaitingStep) => boolean;

const ofKind =
  (...kinds: readonly string[]): Concerns =>
  (step) =>
    kinds.includes(step.kind);

/** Finds a step that adds this flag to a component. */
const adds =
  (flag: string): Concerns =>
  ({ kind, changes }) =>
    kind === 'control-plane-component' &&
    changes.some(({ diff = [] }) => diff.some((line) => line.startsWith('+') && line.includes(`--${flag}=`)));

/** The demands that are judged by cluster.yaml, with the steps that bring them into effect. A kind of step never changes its name. */
const stepsOf: Readonly<Record<string, Concerns>> = {
  'control-plane.replicated': ofKind('control-plane-join'),
  'control-plane.etcd': ofKind('control-plane-join', 'etcd-member-join'),
  'control-plane.backups': ofKind('backup-schedule'),
  'control-plane.certificates': ofKind('upkeep-schedule'),
  'control-plane.secrets': ofKind('encryption-moved', 'objects-rewritten'),
  'control-plane.audit': adds('audit-policy-file'),
  'control-plane.monitoring': ofKind('metrics-ports'),
  'people.authentication': adds('oidc-issuer-url'),
  'people.authorization': ofKind('rights-given'),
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
