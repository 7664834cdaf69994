import { placedEntries } from '../../config/extra-args.ts';
import type { PatchesByHost } from '../../config/kubelet/machines.ts';
import { layersOf } from '../../config/node-layers.ts';
import { formatPath } from '../../config/yaml/path.ts';
import { componentFields, staticPodComponents } from '../../desired/components.ts';
import {
  FIRST_WITH_GATE_DEPENDENCIES,
  type Gone,
  goneIn,
  goneKubeletFlags,
  lockedIn,
} from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { sanitizedLine } from '../text.ts';
import type { UpgradeCheck, UpgradeInput } from './types.ts';

/** A file, ConfigMap or section of cluster.yaml with settings for programs that will be upgraded. */
export interface Place {
  /** The location, for messages: `spec.kubelet`, `/etc/default/kubelet on cp-0`. */
  where: string;
  text: string;
  host?: HostId;
  kinds: readonly Gone['kind'][];
}

/** Finds settings that would stop a component of the new Kubernetes version from starting. */
export const settings: UpgradeCheck = (input) =>
  refusedIn([...configPlaces(input.view), ...configMaps(input.view), ...machinePlaces(input)], input.change.to);

/** Finds settings in cluster.yaml with which a component of the configured Kubernetes version may fail to start. */
export function doubtfulInConfig(view: View): readonly Finding[] {
  return configPlaces(view).flatMap((place) => allAlphaIn(place, view.desired.config.spec.kubernetesVersion));
}

export function refusedIn(places: readonly Place[], to: string): readonly Finding[] {
  return places.flatMap((place) => [
    ...unknownIn(place, goneIn(to)),
    ...lockedGatesIn(place, to),
    ...allAlphaIn(place, to),
  ]);
}

function unknownIn({ where, text, host, kinds }: Place, gone: readonly Gone[]): readonly Finding[] {
  return gone
    .filter((one) => kinds.includes(one.kind) && isNamed(one, text))
    .map(({ kind, name, since }) =>
      finding(
        'upgrade.setting',
        'error',
        `${sanitizedLine(where)} has the ${WORDS[kind] ?? 'flag'} ${name}, which v1.${since} no longer knows`,
        {
          ...(host === undefined ? {} : { host }),
          action: `Take ${name} out of ${sanitizedLine(where)}. Then run the same command again.`,
        },
      ),
    );
}

/** Finds feature gates that are set to a different value from the one to which the new version locks them. */
function lockedGatesIn({ where, text, host, kinds }: Place, to: string): readonly Finding[] {
  // A component that emulates an older version is skipped, because it also has the feature gates of that version.
  if (!kinds.includes('gate') || text.includes('--emulated-version')) return [];
  return lockedIn(to)
    .filter(({ name, value }) => new RegExp(`\\b${name}["']?\\s*[=:]\\s*["']?${!value}`, 'i').test(text))
    .map(({ name, value, since }) => {
      const message = `${sanitizedLine(where)} sets the feature gate ${name} to ${!value}, but v1.${since} has locked it to ${value}`;
      const action = `Take ${name} out of ${sanitizedLine(where)}. Then run the same command again.`;
      return finding('upgrade.setting', 'error', message, { ...(host === undefined ? {} : { host }), action });
    });
}

/**
 * Warns about the feature gate `AllAlpha=true`, because it can make a component exit at startup. The upgrade's trial run of the new binaries cannot detect
 * this, because they parse the setting without error.
 */
function allAlphaIn({ where, text, host, kinds }: Place, to: string): readonly Finding[] {
  const isOn = /\bAllAlpha["']?\s*[=:]\s*["']?true/i.test(text);
  if (!isOn || !kinds.includes('gate') || minorOf(to) < FIRST_WITH_GATE_DEPENDENCIES) return [];
  const message = `${sanitizedLine(where)} has AllAlpha=true, with which a component of ${to} may fail to start: since v1.${FIRST_WITH_GATE_DEPENDENCIES} a component exits if an enabled feature gate depends on a disabled one`;
  const action = 'Name the feature gates that you need, instead of AllAlpha.';
  return [finding('upgrade.setting', 'warning', message, { ...(host === undefined ? {} : { host }), action })];
}

const WORDS: Readonly<Partial<Record<Gone['kind'], string>>> = {
  gate: 'feature gate',
  'kubeadm-gate': 'feature gate',
  api: 'API version',
};

function isNamed({ kind, name }: Gone, text: string): boolean {
  const escaped = name.replaceAll('.', '\\.');
  return new RegExp(WORDS[kind] === undefined ? `--${escaped}(?![\\w-])` : `(?<![\\w.])${escaped}(?!\\w)`).test(text);
}

function configPlaces(view: View): readonly Place[] {
  const { spec } = view.desired.config;
  const { controlPlane } = spec;
  const arguments_ = staticPodComponents.flatMap((component) => {
    const entries = placedEntries({ spec }, componentFields[component]).filter(({ value }) => value !== null);
    return [...Map.groupBy(entries, ({ path }) => formatPath(path.slice(0, -1)))].map(([where, list]): Place => {
      const text = list.map(({ name, value }) => `--${name}=${value}`).join('\n');
      return { where, text, kinds: ['gate', 'api', component] };
    });
  });
  return [
    ...arguments_,
    {
      where: 'spec.controlPlane.featureGates',
      text: JSON.stringify(controlPlane?.featureGates ?? {}),
      kinds: ['kubeadm-gate'],
    },
    { where: 'spec.kubelet', text: JSON.stringify(spec.kubelet), kinds: ['gate'] },
    { where: 'spec.kubeProxy', text: JSON.stringify(spec.kubeProxy), kinds: ['gate'] },
    ...patchPlaces(view.desired.files.patches),
    ...ofNodes(view),
  ];
}

function machinePlaces({ change, facts }: UpgradeInput): readonly Place[] {
  return [...facts.machines].flatMap(([host, { fitness }]): readonly Place[] => {
    if (fitness.is !== 'known') return [];
    const { kubeletArguments = [], kubeadmArguments = [] } = fitness.value;
    const placeOf = ({ file, text }: { file: string; text: string }): Place => {
      return { where: `${file} on ${host}`, text, host, kinds: ['gate', 'kubelet'] };
    };
    // An older kubeadm may have written flags that the new kubelet refuses. These flags are not reported, because the upgrade itself deletes them.
    const stays = (text: string): string =>
      goneKubeletFlags(change.to).reduce((left, flag) => left.replaceAll(`--${flag}`, ''), text);
    return [
      ...kubeletArguments.map(placeOf),
      ...kubeadmArguments.map(({ file, text }) => placeOf({ file, text: stays(text) })),
    ];
  });
}

/** Returns the `kubelet` settings of the groups and hosts in cluster.yaml. Kubelet flags are left out: `machinePlaces` takes them from the machines. */
function ofNodes({ desired: { config, nodes } }: View): readonly Place[] {
  const layers = nodes.flatMap(({ host }) => layersOf(config, host).slice(1));
  const texts = new Map(layers.map(({ path, fields }) => [formatPath([...path, 'kubelet']), fields.kubelet ?? {}]));
  return [...texts].map(([where, kubelet]) => ({ where, text: JSON.stringify(kubelet), kinds: ['gate'] }));
}

/** Finds settings in the kubeadm patches that would stop a component of this Kubernetes version from starting. */
export function refusedInPatches(patches: PatchesByHost, version: string): readonly Finding[] {
  return refusedIn(patchPlaces(patches), version).filter(({ severity }) => severity === 'error');
}

function patchPlaces(patches: PatchesByHost): readonly Place[] {
  const texts = new Map(Object.values(patches).flatMap((files) => files.map((file) => [file.name, file])));
  return [...texts.values()].map(({ name, content }) => ({
    where: `the patch ${name}`,
    text: content,
    kinds: ['gate', 'api'],
  }));
}

/**
 * Returns the ConfigMaps of the kubelets and of kube-proxy, to be checked for feature gates. kube-proxy and the kubelets of joining machines start with these
 * ConfigMaps as they are now, because changes in cluster.yaml are applied only after the upgrade. The kubelets of existing nodes are not affected, because the
 * upgrade corrects each node's config.yaml.
 */
function configMaps(view: View): readonly Place[] {
  const cluster = liveCluster(view);
  const texts = [
    { name: 'kubelet-config', text: cluster?.kubeletConfig },
    { name: 'kube-proxy', text: cluster?.kubeProxy?.config },
  ];
  return texts.flatMap(({ name, text }) =>
    typeof text === 'string' ? [{ where: `the ConfigMap kube-system/${name}`, text, kinds: ['gate'] as const }] : [],
  );
}
