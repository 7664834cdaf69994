import { kubeadmConfigIn } from '../../adoption/draft.ts';
import { extraArgsIn, textOf } from '../../adoption/kubeadm-defaults.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { nodeFact } from '../../facts/kube.ts';
import { flagsOn, type Seen, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { type Finding, finding } from '../../model/finding.ts';
import { NEWEST_MINOR, nearestMinor, OLDEST_ADOPTED } from '../../model/kubernetes/minors.ts';
import { minorOf } from '../../model/version.ts';
import { parsedFields } from '../../render/fields.ts';
import type { NameValue } from '../../render/kubeadm-config.ts';
import { drainFindings } from '../drain/index.ts';
import { diskSpace } from '../preflight/disk.ts';
import { REFUSES_CGROUP_V1 } from '../preflight/platform.ts';
import { joinWords, plural } from '../text.ts';
import { upgradeNotes } from '../upgrade/advice.ts';
import { deprecated } from '../upgrade/deprecated.ts';
import { runtime } from '../upgrade/runtime.ts';
import { type Place, refusedIn, settings } from '../upgrade/settings.ts';
import { hostsOf, notChecked, serverVersions, unseenIn } from './common.ts';
import type { Answer, AsManaged, InspectInput } from './types.ts';

/** Advice for a cluster that keelson does not manage. It replaces these findings' usual advice, which refers to cluster.yaml or keelson's commands. */
const ACTIONS: Partial<Record<ErrorCode, string>> = {
  'drain.alone': 'Give these pods a controller, or save them and create them again after the drain.',
  'drain.budget': 'Add a replica, or change the budgets so that each pod has one, which allows an eviction.',
  'drain.worse-off': 'Find out why the node is cordoned before you drain it.',
  'drain.local-data': 'Make sure that these pods can do without that data.',
  'upgrade.webhook': 'Run ready pods of the webhook on two nodes, and exclude its own namespace from its rules.',
  'upgrade.api': 'Update these clients first.',
  'check.disk-space': 'Free disk space there first.',
};

/** Reports what blocks an upgrade to the next minor version of Kubernetes. If an upgrade has stopped halfway, reports what blocks its completion. */
export function upgrade({ survey, managed }: InspectInput): Answer {
  const [from] = serverVersions(survey);
  if (from === undefined || Number.isNaN(minorOf(from))) return notChecked('the API servers’ images have no version');
  if (survey.api.is === 'unknown') return notChecked('no API server answers');
  const next = minorOf(from) + 1;
  const change = { from, to: `v1.${next}.0` };
  const isKnown = next > OLDEST_ADOPTED && next <= NEWEST_MINOR;
  const all = [
    ...[kubeadmConfig, versions, cgroups].flatMap((check) => check(survey, next)),
    ...(isKnown ? [...refusedIn(placesOf(survey), change.to), ...etcdFlags(survey, change.to)] : []),
    ...('unread' in managed ? [] : ofManaged(survey, managed, change, isKnown)),
    ...upgradeNotes(change, JSON.stringify(seenIn(survey).map(settingsOn))).map(
      (note): Finding => ({ ...note, severity: 'info' }),
    ),
  ];
  const findings = all.filter(({ code }) => code !== 'check.unknown');
  const errors = findings.filter(({ severity }) => severity === 'error').length;
  const unread = 'unread' in managed ? [] : [...managed.upgrade.machines].filter(([, on]) => isUnread(on));
  return {
    summary: `${errors === 0 ? 'no blocker found' : plural(errors, 'blocker')} for 1.${next}`,
    findings,
    unchecked: [
      ...all.flatMap(({ code, message }) => (code === 'check.unknown' ? message : [])),
      ...(isKnown ? [] : [`removed flags and feature gates: keelson knows 1.${OLDEST_ADOPTED} to 1.${NEWEST_MINOR}`]),
      ...('unread' in managed ? [`drains, APIs in use, disks, kubelets and containerd: ${managed.unread}`] : []),
      ...(unread.length === 0 ? [] : [`disks and kubelet flags on ${joinWords(unread.map(([id]) => id))}: no answer`]),
      ...unseenIn(survey, 'control-plane', 'worker'),
    ],
  };
}

function settingsOn({ seen }: Seen): unknown {
  return [flagsOn(seen, 'kube-apiserver'), parsedFields(seen.kubeletConfig?.text ?? '')];
}

function isUnread(facts: Readonly<Record<string, { is: string }>>): boolean {
  return Object.values(facts).some(({ is }) => is === 'unknown');
}

function ofManaged(
  survey: Survey,
  { view: present, upgrade: facts }: AsManaged,
  change: { from: string; to: string },
  isKnown: boolean,
): readonly Finding[] {
  const { config } = present.desired;
  // `controlPlane` is left out here. Findings about it would name fields of cluster.yaml, but an inspected cluster has no such file. The caller checks the
  // control plane's settings in kubeadm-config and the static pod manifests instead.
  const spec = { ...config.spec, kubernetesVersion: change.to, controlPlane: undefined };
  const view = { ...present, desired: { ...present.desired, config: { ...config, spec } } };
  const input = { view, change, facts, now: Date.parse(survey.at) };
  const nodes = new Map(survey.machines.flatMap(({ id, node }) => (node === undefined ? [] : [[id as string, id]])));
  const found = [
    ...(isKnown ? [settings, runtime] : []).flatMap((check) => check(input)),
    ...diskSpace.judge({ view, preflight: facts.machines }),
    // Findings that ask for a flag of `apply` are left out.
    // A single-node cluster skips the drain checks. Its node is never drained, because the pods have nowhere to go.
    ...(facts.workloads === 'not-asked' || nodes.size < 2
      ? []
      : drainFindings({ view, purpose: 'upgrade', nodes, hasBegun: false }, facts.workloads).filter(
          ({ consent }) => consent === undefined,
        )),
    ...deprecated(input),
  ];
  return found.map((one) => ({
    ...one,
    severity: one.code === 'drain.local-data' ? 'info' : one.severity,
    action: ACTIONS[one.code] ?? one.action,
  }));
}

/**
 * Returns the control plane's settings, grouped by where they are set: in kubeadm-config or in a static pod manifest. A flag that is in both places is listed
 * only for kubeadm-config, so that it is reported once.
 */
function placesOf(survey: Survey): readonly Place[] {
  const config = kubeadmConfigIn(survey);
  const textOf = (flags: readonly NameValue[]): string => flags.map((f) => `--${f.name}=${f.value}`).join('\n');
  const where = 'the ConfigMap kube-system/kubeadm-config';
  const ofComponents = staticPodComponents.flatMap((pod): Place[] => {
    const [extra, kinds] = [extraArgsIn(config, pod), ['gate', 'api', pod] as const];
    const byHand = Map.groupBy(seenIn(survey, 'control-plane'), ({ seen }) =>
      textOf(flagsOn(seen, pod).filter((f) => f.name !== 'advertise-address' && !textOf(extra).includes(textOf([f])))),
    );
    return [
      { where: `${pod} in ${where}`, text: textOf(extra), kinds },
      ...[...byHand].map(([text, on]) => ({ where: `${pod}.yaml on ${hostsOf(on)}`, text, kinds })),
    ];
  });
  return [...ofComponents, { where, text: JSON.stringify(config.featureGates ?? {}), kinds: ['kubeadm-gate'] }];
}

function etcdFlags(survey: Survey, to: string): readonly Finding[] {
  const gone = extraArgsIn(kubeadmConfigIn(survey), 'etcd').filter(({ name }) => /^experimental-[\w-]+$/.test(name));
  if (gone.length === 0 || minorOf(nearestMinor(to).etcd) < 7) return [];
  const message = `kubeadm-config gives etcd ${joinWords(gone.map(({ name }) => `--${name}`))}, which etcd 3.7 no longer knows`;
  const action =
    'Before the upgrade, replace each flag in the ConfigMap kubeadm-config with the flag or feature gate that succeeds it. etcd 3.6 already accepts the replacements.';
  return [finding('upgrade.setting', 'error', message, { action })];
}

/** The first minor version whose kubeadm refuses v1beta3. */
const REFUSES_V1BETA3 = 37;

function kubeadmConfig(survey: Survey, next: number): readonly Finding[] {
  const { apiVersion } = kubeadmConfigIn(survey);
  if (apiVersion === undefined) {
    const action =
      'Write a ClusterConfiguration, and upload it with kubeadm init phase upload-config kubeadm --config FILE.';
    return [finding('upgrade.setting', 'error', 'the ConfigMap kubeadm-config is missing or invalid', { action })];
  }
  if (next < REFUSES_V1BETA3 || !/v1beta[1-3]$/.test(textOf(apiVersion))) return [];
  const message = `the ConfigMap kubeadm-config has an apiVersion older than v1beta4, and kubeadm 1.${next} cannot read it`;
  const action =
    'Before you upgrade kubeadm, save the ClusterConfiguration as old.yaml, and convert it with kubeadm config migrate --old-config old.yaml --new-config new.yaml. Then upload the result with kubeadm init phase upload-config kubeadm --config new.yaml.';
  return [finding('upgrade.setting', 'error', message, { action })];
}

function versions(survey: Survey, next: number): readonly Finding[] {
  // A kubelet may be three minor versions behind since 1.28, and two before.
  const oldest = next - (next >= 28 ? 3 : 2);
  const behind = survey.machines.filter(({ node }) => node && minorOf(nodeFact(node).kubeletVersion) < oldest);
  const all = serverVersions(survey);
  const mixed = finding(
    'status.kubernetes-skew',
    'warning',
    `the control planes run different versions of Kubernetes: ${joinWords(all)}`,
    {
      action: 'An upgrade has stopped halfway. Finish it with kubeadm upgrade node on the older machines.',
    },
  );
  const message = `the kubelet on ${hostsOf(behind)} is older than 1.${oldest}, the oldest version that a control plane of Kubernetes 1.${next} supports`;
  const old = finding('status.kubernetes-skew', 'error', message, {
    action: 'Upgrade these kubelets before you upgrade the control plane.',
  });
  return [...(all.length > 1 ? [mixed] : []), ...(behind.length > 0 ? [old] : [])];
}

function cgroups(survey: Survey, next: number): readonly Finding[] {
  const old = seenIn(survey).filter(
    ({ node, seen }) =>
      node && seen.machine.cgroup === 1 && parsedFields(seen.kubeletConfig?.text ?? '')?.failCgroupV1 !== false,
  );
  if (old.length === 0 || next < REFUSES_CGROUP_V1) return [];
  const message = `the kubelet 1.${next} does not start with the cgroup v1 of ${hostsOf(old)}`;
  const action =
    'Before the upgrade, switch to cgroup v2: boot with the kernel parameter systemd.unified_cgroup_hierarchy=1. Or set failCgroupV1: false in the ConfigMap kubelet-config.';
  return [finding('check.cgroup', 'error', message, { action })];
}
