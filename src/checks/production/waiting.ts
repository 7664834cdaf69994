import type { Verdict, WaitingStep } from './types.ts';

type Concerns = (step: WaitingStep) => boolean;

const ofKind =
  (...kinds: readonly string[]): Concerns =>
  (step) =>
    kinds.includes(step.kind);

const addsLine = ({ changes }: WaitingStep, text: string): boolean =>
  changes.some(({ diff = [] }) => diff.some((line) => line.startsWith('+') && line.includes(text)));

/** Finds a step that adds one of these flags to a component. */
const adds =
  (...flags: readonly string[]): Concerns =>
  (step) =>
    step.kind === 'control-plane-component' && flags.some((flag) => addsLine(step, `--${flag}=`));

/** Finds a step that adds a line with this text to any file or object. */
const writes =
  (text: string): Concerns =>
  (step) =>
    addsLine(step, text);

const hardens: Concerns = (step) =>
  step.kind === 'kubelet-files-closed' ||
  (step.kind === 'node-kubelet-config' && addsLine(step, 'tlsCipherSuites')) ||
  adds('profiling', 'kubelet-certificate-authority')(step);

/**
 * Maps each production requirement to a function that recognises the `apply` steps that put it into effect. Step kinds can be written as plain strings here,
 * because they are never renamed.
 */
const stepsOf: Readonly<Record<string, Concerns>> = {
  'control-plane.backups': ofKind('backup-schedule'),
  'control-plane.certificates': ofKind('upkeep-schedule'),
  'control-plane.secrets': ofKind('encryption-moved', 'objects-rewritten'),
  'control-plane.audit': adds('audit-policy-file'),
  'control-plane.hardening': hardens,
  'control-plane.monitoring': ofKind('metrics-ports'),
  'workers.reserved-memory': writes('Reserved:'),
  'workers.graceful-shutdown': writes('shutdownGracePeriod'),
  'workers.synced-pulls': writes('image_pull_with_sync_fs'),
  'workers.flannel': ofKind('pod-network'),
  'workers.network-policies': ofKind('pod-network'),
  'people.authentication': adds('oidc-issuer-url', 'authentication-config'),
  'people.authorization': ofKind('rights-given'),
  'people.admission': adds('admission-control-config-file'),
};

/** Changes a requirement's verdict from `met` to `missing` while the cluster still runs with an earlier setting, such as another schedule or issuer. */
export function unlessWaiting(id: string, verdict: Verdict, waiting: readonly WaitingStep[]): Verdict {
  const step = verdict.is === 'met' ? waiting.find((one) => stepsOf[id]?.(one)) : undefined;
  if (step === undefined) return verdict;
  return {
    is: 'missing',
    found: `cluster.yaml has it, but this step has not been applied yet: ${step.title}`,
    next: 'keelson apply',
  };
}
