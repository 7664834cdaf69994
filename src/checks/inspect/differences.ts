import { posix } from 'node:path';
import { imageOf } from '../../adoption/draft.ts';
import {
  ANY,
  extraArgsIn,
  isMounted,
  mapsIn,
  ownFields,
  ownFlags,
  ownProbes,
  ownRequests,
  sectionOf,
} from '../../adoption/kubeadm-defaults.ts';
import { paths } from '../../desired/paths.ts';
import { flagsOn, manifestPaths, type Seen, type StaticPod } from '../../facts/survey/cluster.ts';
import { type Fields, isMap } from '../../model/fields.ts';
import { minors } from '../../model/kubernetes/minors.ts';
import { type MinorRecord, namesIn } from '../../model/kubernetes/record.ts';
import { withoutPasswords } from '../../model/text.ts';
import { at, leavesOf, parsedFields, sameValue } from '../../render/fields.ts';
import { flagValue } from '../../render/flags.ts';
import { hostPathIn } from '../../render/manifest.ts';
import { addedFlags } from '../../state/adoption/adopted-kubelet.ts';
import { isOpenKubelet } from '../common/access.ts';
import { sanitizedLine } from '../text.ts';
import { kubeletOn } from './access.ts';

/** A setting on a machine that differs from what kubeadm would generate from its ConfigMaps. Values that may be secrets are replaced by `(hidden)`. */
export interface Difference {
  kind: 'flag' | 'volume' | 'env' | 'resources' | 'probe' | 'container' | 'image' | 'field';
  name: string;
  /** The value on the machine; null if the machine lacks the setting, and absent if the setting has no single value. */
  value?: string | null;
  /** The value after an upgrade; absent if the upgrade removes the setting. */
  becomes?: string;
}

const HIDDEN = '(hidden)';
const SECRET = /password|secret|token|credential|key$|header$/i;
/** Matches the etcd flags whose values may be shown. It is a pattern because keelson has no list of all etcd flags. */
const OF_ETCD = /-(?:urls|file|dir|bytes|interval|timeout|count|retention|mode|auth|suites|gates|level)$|^metrics$/;

function isRecorded(names: (record: MinorRecord) => string, name: string): boolean {
  return minors.some((minor) => namesIn(names(minor)).includes(name));
}

function flagShown(pod: StaticPod, name: string, values: readonly string[]): string {
  const isKnown = pod === 'etcd' ? OF_ETCD.test(name) : isRecorded(({ flags }) => flags[pod], name);
  const isHarmless = (value: string): boolean => !SECRET.test(name) || /^(?:true|false)$/.test(value) || isFile(value);
  const isFile = (value: string): boolean => /-(?:file|key)$/.test(name) && value.startsWith('/');
  // The query of a URL may contain a token.
  const shown = (value: string): string => withoutPasswords(value).replace(/\?.*/s, `?${HIDDEN}`);
  return sanitizedLine(values.map((value) => (isKnown && isHarmless(value) ? shown(value) : HIDDEN)).join(' and '));
}

function flagDifferences(config: Fields, { address, seen }: Seen, pod: StaticPod): readonly Difference[] {
  const [flags, extra] = [flagsOn(seen, pod), extraArgsIn(config, pod)];
  const own = ownFlags(config, pod, flagValue(flagsOn(seen, 'kube-apiserver'), 'advertise-address') ?? address);
  return [...new Set([...flags, ...extra].map(({ name }) => name))].flatMap((name): Difference[] => {
    const [has = [], given = []] = [flags, extra].map((all) => all.flatMap((f) => (f.name === name ? f.value : [])));
    const usual = Object.hasOwn(own, name) ? own[name] : undefined;
    if (given.length === 0 && usual === ANY) return [];
    // kubeadm leaves these flags empty for an external CA.
    if (name.startsWith('cluster-signing-') && has.join() === '' && given.length === 0) return [];
    const gets = given.length === 0 && typeof usual === 'string' ? [usual] : given;
    if (sameValue(has.toSorted(), gets.toSorted())) return [];
    const value = has.length === 0 ? null : flagShown(pod, name, has);
    const flag = `--${/^[\w.-]{1,80}$/.test(name) ? name : HIDDEN}`;
    return [{ kind: 'flag', name: flag, value, ...(gets.length > 0 && { becomes: flagShown(pod, name, gets) }) }];
  });
}

/** Returns what an upgrade by kubeadm would change in a static pod's manifest, besides the version. */
export function manifestDifferences(config: Fields, machine: Seen, pod: StaticPod): readonly Difference[] {
  const manifest = parsedFields(machine.seen.manifests.get(manifestPaths[pod]) ?? '');
  const containers = mapsIn(at(manifest, ['spec', 'containers']));
  const own = containers.find(({ name }) => name === pod) ?? containers[0];
  if (own === undefined) return [];
  const named = (kind: Difference['kind'], names: readonly unknown[]): Difference[] =>
    names.map((name) => ({ kind, name: sanitizedLine(String(name)) }));
  const keysOf = (fields: unknown): string[] => (isMap(fields) ? Object.keys(fields) : []);
  const others = [...containers.filter((one) => one !== own), ...mapsIn(at(manifest, ['spec', 'initContainers']))];
  const extraEnvs = mapsIn(sectionOf(config, pod, 'extraEnvs'));
  const isRootless = at(config, ['featureGates', 'RootlessControlPlane']) === true;
  const ofContainer = [...ownFields.container, ...keysOf(ownProbes), ...(isRootless ? ['securityContext'] : [])];
  const moved = pod === 'etcd' ? movedData(config, machine) : [];
  const mounts = named('volume', lostMounts(config, pod, own, mapsIn(at(manifest, ['spec', 'volumes']))));
  return [
    ...flagDifferences(config, machine, pod),
    ...moved,
    ...mounts.filter(({ name }) => name !== moved[0]?.name),
    ...named(
      'env',
      mapsIn(own.env).flatMap((variable) => (extraEnvs.some((one) => sameValue(one, variable)) ? [] : [variable.name])),
    ),
    ...resourceDifferences(own.resources, { requests: ownRequests[pod] }),
    ...named('probe', changedProbes(config, own)),
    ...named(
      'container',
      others.map(({ name }) => name),
    ),
    ...imageDifferences(config, machine, pod),
    ...named('field', [
      ...keysOf(at(manifest, ['spec'])).filter((name) => ![...ownFields.pod, 'initContainers'].includes(name)),
      ...keysOf(own).filter((name) => !ofContainer.includes(name)),
      ...['labels', 'annotations'].flatMap((marks) =>
        keysOf(at(manifest, ['metadata', marks])).flatMap((key) =>
          ownFields.marks.test(key) ? [] : `${marks}.${key}`,
        ),
      ),
    ]),
  ];
}

/** Compares etcd's data directory on the machine with the one after an upgrade. The restore on kubernetes.io changes only the volume, and not the flag. */
function movedData(config: Fields, { seen, address }: Seen): readonly Difference[] {
  const flag = flagValue(flagsOn(seen, 'etcd'), 'data-dir');
  if (flag === undefined) return [];
  const given = flagValue(extraArgsIn(config, 'etcd'), 'data-dir') ?? ownFlags(config, 'etcd', address)['data-dir'];
  const now = posix.resolve('/', hostPathIn(seen.manifests.get(manifestPaths.etcd) ?? '', flag) ?? flag);
  const then = posix.resolve('/', String(given));
  return now === then ? [] : [{ kind: 'volume', name: sanitizedLine(now), becomes: sanitizedLine(then) }];
}

function lostMounts(config: Fields, pod: StaticPod, container: Fields, volumes: readonly Fields[]): readonly unknown[] {
  return mapsIn(container.volumeMounts).flatMap(({ name, mountPath }) => {
    const volume = volumes.find((one) => one.name === name);
    const hostPath = at(volume, ['hostPath', 'path']);
    return typeof hostPath === 'string' && isMounted(config, pod, hostPath, String(mountPath))
      ? []
      : [hostPath ?? mountPath];
  });
}

export function resourceDifferences(resources: unknown, ofKubeadm: Fields): readonly Difference[] {
  return leavesOf(isMap(resources) ? resources : {}).flatMap((path): Difference[] => {
    const [value, usual] = [at(resources, path), at(ofKubeadm, path)];
    if (value === usual || path.length !== 2) return [];
    const becomes = typeof usual === 'string' && { becomes: usual };
    return [
      { kind: 'resources', name: sanitizedLine(path.join('.')), value: sanitizedLine(String(value)), ...becomes },
    ];
  });
}

function changedProbes(config: Fields, container: Fields): readonly string[] {
  // Up to v1beta3, kubeadm derives the startup probe's failure threshold from this field.
  const hasTimeout = (sectionOf(config, 'kube-apiserver', 'timeoutForControlPlane') ?? '4m0s') !== '4m0s';
  return Object.entries(ownProbes).flatMap(([name, usual]) => {
    const probe = container[name];
    if (!isMap(probe)) return [];
    const isOther = ([field, values]: [string, readonly number[]]): boolean =>
      probe[field] !== undefined &&
      !values.includes(Number(probe[field])) &&
      !(hasTimeout && name === 'startupProbe' && field === 'failureThreshold');
    // Up to 1.15, kubeadm probes etcd with etcdctl.
    const isOwnKind = probe.httpGet !== undefined || (container.name === 'etcd' && probe.exec !== undefined);
    return !isOwnKind || Object.entries(usual).some(isOther) ? [name] : [];
  });
}

function imageDifferences(config: Fields, machine: Seen, pod: StaticPod): readonly Difference[] {
  // kubeadm itself moves from the former registry to the present one.
  const present = (repository: unknown): string => String(repository).replace(/^k8s\.gcr\.io$/, 'registry.k8s.io');
  const becomes = present(sectionOf(config, pod, 'imageRepository') || config.imageRepository || 'registry.k8s.io');
  const { repository = becomes } = imageOf(machine.seen.manifests.get(manifestPaths[pod]));
  return present(repository) === becomes
    ? []
    : [{ kind: 'image', name: 'repository', value: sanitizedLine(repository), becomes: sanitizedLine(becomes) }];
}

/** Kubelet settings that kubeadm itself adds to a node's configuration file. They are not a difference if the shared ConfigMap lacks them. */
const OF_THE_NODE: Fields = { resolvConf: '/run/systemd/resolve/resolv.conf', cgroupDriver: 'systemd' };

/**
 * Compares a node's /var/lib/kubelet/config.yaml with `shared`, the kubelet's ConfigMap. `kubeadm upgrade` overwrites that file with the ConfigMap's content.
 * Returns no differences if the kubelet uses another path, as with Kubespray, because kubeadm leaves such a file alone.
 */
export function kubeletDifferences(shared: Fields, machine: Seen): readonly Difference[] {
  const { kubeletConfig } = machine.seen;
  const own = kubeletConfig?.path === paths.nodeKubeletConfig ? parsedFields(kubeletConfig.text) : null;
  if (own === null) return [];
  const isOpen = isOpenKubelet(kubeletOn(machine));
  const leaves = new Map([own, shared].flatMap((fields) => leavesOf(fields)).map((path) => [path.join('.'), path]));
  return [...leaves].flatMap(([name, path]): Difference[] => {
    const [value, gets] = [own, shared].map((fields) => {
      const found = at(fields, path);
      // A zero value such as `0s` counts as a missing field, because some kubeadm versions write it and others omit it.
      const isZero = [null, '', '0s', ...(path[0] === 'logging' ? [0, '0'] : [])].includes(found as string);
      return isZero || isMap(found) ? undefined : found;
    });
    const isOfNode = name === 'containerRuntimeEndpoint' || (gets === undefined && value === OF_THE_NODE[name]);
    // The settings that open a kubelet are not worth keeping. The topic `access` reports them.
    if (sameValue(value, gets) || isOfNode || (isOpen && /^auth(?:entic|oriz)ation\./.test(name))) return [];
    const isKnown = isRecorded(({ kubeletFields }) => kubeletFields, path[0] ?? '') && !name.startsWith('staticPodURL');
    const shown = (one: unknown): string =>
      isKnown ? sanitizedLine(typeof one === 'string' ? one : JSON.stringify(one)) : HIDDEN;
    const becomes = gets !== undefined && { becomes: shown(gets) };
    return [{ kind: 'field', name: sanitizedLine(name), value: value === undefined ? null : shown(value), ...becomes }];
  });
}

/** Returns the kubelet's flags in the package's 10-kubeadm.conf, which the next package replaces. */
export function dropInDifferences({ seen }: Seen): readonly Difference[] {
  return addedFlags(seen.packagedDropIn).map((name) => ({ kind: 'flag', name: sanitizedLine(name) }));
}
