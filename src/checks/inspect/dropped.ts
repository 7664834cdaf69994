import { kubeadmConfigIn } from '../../adoption/draft.ts';
import { addonResources, mapsIn } from '../../adoption/kubeadm-defaults.ts';
import { extraNames } from '../../adoption/names.ts';
import { installerOf } from '../../adoption/refusals.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { type StaticPod, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { Fields } from '../../model/fields.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { at, parsedFields } from '../../render/fields.ts';
import { joinWords, plural, sanitizedLine } from '../text.ts';
import { notChecked, unseenIn } from './common.ts';
import {
  type Difference,
  dropInDifferences,
  kubeletDifferences,
  manifestDifferences,
  resourceDifferences,
} from './differences.ts';
import type { Answer, InspectedFinding } from './types.ts';

type Addon = keyof typeof addonResources;

/** A setting that the next `kubeadm upgrade` would remove or change, with all machines that have it. */
export interface DroppedSetting extends Difference {
  component: StaticPod | 'kubelet' | Addon;
  /** Empty for an add-on. */
  hosts: readonly HostId[];
}

const isReadable = ({ kind, apiVersion }: Fields): boolean =>
  kind === 'ClusterConfiguration' && /^kubeadm\.k8s\.io\/v1beta[1-4]$/.test(String(apiVersion));

function sharedKubeletConfig({ api }: Survey): Fields | null {
  return api.is === 'known' ? parsedFields(api.value.kubeletConfig ?? '') : null;
}

export function droppedSettings(survey: Survey): readonly DroppedSetting[] {
  const [config, shared] = [kubeadmConfigIn(survey), sharedKubeletConfig(survey)];
  if (!isReadable(config)) return [];
  // kubeadm does not upgrade an external etcd.
  const pods: readonly StaticPod[] = at(config, ['etcd', 'external'])
    ? staticPodComponents
    : [...staticPodComponents, 'etcd'];
  const all = [
    ...pods.flatMap((component) =>
      seenIn(survey, 'control-plane').flatMap((machine) =>
        manifestDifferences(config, machine, component).map((one) => ({ host: machine.id, component, ...one })),
      ),
    ),
    ...seenIn(survey).flatMap((machine) =>
      (machine.role === 'etcd'
        ? []
        : [...(shared === null ? [] : kubeletDifferences(shared, machine)), ...dropInDifferences(machine)]
      ).map((one) => ({
        host: machine.id,
        component: 'kubelet' as const,
        ...one,
      })),
    ),
  ];
  const same = Map.groupBy(all, ({ host: _host, ...setting }) => JSON.stringify(setting));
  const ofMachines = [...same.values()].flatMap((on) =>
    on.slice(0, 1).map(({ host: _host, ...setting }) => ({ ...setting, hosts: on.map(({ host }) => host) })),
  );
  return [...ofMachines, ...ofAddon(survey, 'coredns', 'dns'), ...ofAddon(survey, 'kube-proxy', 'proxy')];
}

/** Compares the resources of an add-on with kubeadm's, because an upgrade replaces the whole workload. Kubespray installs its own CoreDNS. */
function ofAddon(survey: Survey, component: Addon, section: string): readonly DroppedSetting[] {
  const isKubesprays = component === 'coredns' && installerOf(survey) === 'Kubespray';
  if (survey.api.is === 'unknown' || isKubesprays || at(kubeadmConfigIn(survey), [section, 'disabled'])) return [];
  const workload = survey.api.value.system.find(({ metadata }) => metadata.name === component);
  const own = mapsIn(at(workload, ['spec', 'template', 'spec', 'containers'])).find(({ name }) => name === component);
  return resourceDifferences(own?.resources, addonResources[component]).map((one) => ({
    component,
    ...one,
    hosts: [],
  }));
}

/** The flags whose loss makes stored Secrets unreadable, or points the API servers at other data. */
const VITAL = /^--(?:(?:experimental-)?encryption-provider-config|etcd-servers|etcd-prefix)$/;

function lineOf({ kind, name, value, becomes }: Difference): string {
  const setting = kind === 'flag' || kind === 'field' ? name : `${kind} ${name}`;
  const sign = kind === 'flag' ? '=' : ': ';
  if (value === null) return `${setting}${sign}${becomes} would be added`;
  if (kind === 'probe') return `the changes to ${name}`;
  if (kind === 'env' && /_proxy$/i.test(name)) return `${setting}, unless kubeadm itself runs with it`;
  return `${setting}${value === undefined ? '' : `${sign}${value}`}${becomes === undefined ? '' : ` would become ${becomes}`}`;
}

const isOfDropIn = (one?: DroppedSetting): boolean => one?.component === 'kubelet' && one.kind === 'flag';

function findingOf(same: readonly DroppedSetting[]): InspectedFinding {
  const [{ component, hosts }] = same as [DroppedSetting];
  const data = same.find(({ kind, becomes }) => kind === 'volume' && becomes !== undefined);
  if (data !== undefined) {
    const message = `an upgrade would start etcd on ${joinWords(hosts)} with the old or empty directory ${data.becomes}, and lose the data in ${data.name}`;
    const action = `Before an upgrade, set etcd.local.dataDir to ${data.name} in the ConfigMap kubeadm-config. All control planes must have their data there.`;
    return { ...finding('inspect.dropped', 'error', message, { action }), details: same.map(lineOf) };
  }
  if (isOfDropIn(same[0])) {
    const message = `the kubelet on ${joinWords(hosts)} would lose its flags in 10-kubeadm.conf, because the next package of kubeadm replaces that file`;
    const action =
      'Before an upgrade, move them to KUBELET_EXTRA_ARGS in /etc/default/kubelet, or in /etc/sysconfig/kubelet with rpm packages.';
    return { ...finding('inspect.dropped', 'warning', message, { action }), details: same.map(lineOf) };
  }
  const vital = same.find(({ name, value }) => value !== null && VITAL.test(name));
  const verb = same.some(({ value }) => value === null) ? 'change' : 'lose';
  const effect = vital?.name.includes('encryption') ? 'could not read its encrypted Secrets' : 'may not find its data';
  const message = `${component}${hosts.length === 0 ? '' : ` on ${joinWords(hosts)}`} would ${verb} ${same.length === 1 ? 'this setting' : 'these settings'}${vital === undefined ? '' : `, and then ${effect}`}`;
  const action =
    hosts.length === 0
      ? 'Save these settings, and apply them again after each upgrade.'
      : component === 'kubelet'
        ? 'Before an upgrade, put what all nodes share into the ConfigMap kubelet-config, and the rest into a directory for kubeadm upgrade --patches.'
        : 'Before an upgrade, put flags and volumes into the ConfigMap kubeadm-config, and the rest into a directory for kubeadm upgrade --patches.';
  const severity = vital === undefined ? 'warning' : 'error';
  return { ...finding('inspect.dropped', severity, message, { action }), details: same.map(lineOf) };
}

function lostNames(survey: Survey, config: Fields): readonly InspectedFinding[] {
  const given = at(config, ['apiServer', 'certSANs']);
  const names = extraNames(seenIn(survey, 'control-plane'), 'apiserver.crt', [String(config.controlPlaneEndpoint)]);
  const lost = names.filter((name) => !(Array.isArray(given) && given.includes(name)));
  if (lost.length === 0) return [];
  const message = `only the API servers’ certificates have the SANs ${joinWords(lost.map(sanitizedLine), 10)}. Renewals and upgrades keep them, but a new control plane would lack them, because kubeadm-config does not list them`;
  const action = 'Add them to apiServer.certSANs in the ConfigMap kubeadm-config.';
  return [finding('inspect.dropped', 'info', message, { action })];
}

/**
 * Finds the settings that `kubeadm upgrade` would drop or change. The upgrade regenerates static pod manifests and kubelet configurations from kubeadm's
 * ConfigMaps, so this check compares them with those ConfigMaps.
 */
export function dropped(survey: Survey): Answer {
  const config = kubeadmConfigIn(survey);
  if (survey.api.is === 'unknown') return notChecked('no API server answers');
  if (!isReadable(config)) return notChecked('kubeadm-config has no ClusterConfiguration of v1beta1 to v1beta4');
  const [settings, installer] = [droppedSettings(survey), installerOf(survey)];
  const groups = Map.groupBy(settings, (one) => [one.component, isOfDropIn(one), ...one.hosts].join());
  const caveat = finding(
    'inspect.dropped',
    'info',
    `keelson cannot see patches that you give to kubeadm with --patches${installer === null ? '' : `, nor the settings that ${installer} gives it`}`,
    {
      action:
        'Check whether they contain the settings that this report lists. An upgrade that uses them again keeps those settings.',
    },
  );
  const owners = joinWords([...new Set(settings.map(({ component }) => component))]);
  return {
    summary:
      settings.length === 0
        ? 'no setting found that it would drop'
        : `it would drop or change ${plural(settings.length, 'setting')} of ${owners}`,
    findings: [
      ...[...groups.values()].map(findingOf),
      ...lostNames(survey, config),
      ...(settings.length === 0 ? [] : [caveat]),
    ],
    unchecked: [
      ...unseenIn(survey, 'control-plane', 'worker'),
      ...(sharedKubeletConfig(survey) === null ? ['the kubelets: the ConfigMap kubelet-config is missing'] : []),
    ],
  };
}
