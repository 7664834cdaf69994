import { parseEndpoint } from '../config/fields/address.ts';
import { type PatchFile, patchProblems } from '../config/fields/kubeadm-patches.ts';
import { refusedArgument } from '../config/refused-argument.ts';
import { isOnlyUnsafe } from '../config/rules/component-arguments.ts';
import { newClusterMistakes } from '../config/rules/new-cluster.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { componentFields } from '../desired/components.ts';
import { paths } from '../desired/paths.ts';
import { secretKeysFile } from '../desired/secret-keys.ts';
import { mistakeFinding } from '../desired/setting-mistakes.ts';
import { flagsOn, manifestPaths, parseHostPorts, type Seen, type StaticPod } from '../facts/survey/cluster.ts';
import { encryptionFileOn } from '../facts/survey/machine.ts';
import type { Survey } from '../facts/survey/types.ts';
import type { Fields } from '../model/fields.ts';
import { type Finding, finding } from '../model/finding.ts';
import { type HostId, hostId } from '../model/ids.ts';
import { sanitizedLine } from '../model/text.ts';
import { at, sameValue } from '../render/fields.ts';
import { manifestImage } from '../render/manifest.ts';
import { merge } from '../render/merge.ts';
import { yamlText } from '../render/yaml.ts';
import { restoreImageWarnings } from '../state/etcd/restore-image.ts';
import { fieldsOfPatch, type OwnFlag, ownFlags, ownVolumes, patchBetween } from './differences.ts';
import { criSocketOf, type Draft, type DraftOptions, draftOf, imageOf, kubeadmConfigIn, listedIn } from './draft.ts';
import { validated } from './file.ts';
import { foreseenManifest } from './foreseen.ts';
import { converted, withPkiPaths } from './installers.ts';
import { adoptionRefusals, finalRefusals, notAdopted } from './refusals.ts';

/** Returns the manifests that a machine's own kubeadm makes from a configuration, in a dry run. */
export type Render = (
  machine: Seen,
  config: ClusterConfig,
  patches: readonly PatchFile[],
) => Promise<ReadonlyMap<StaticPod, string>>;

/** A cluster.yaml and its patches that describe an existing cluster. From them, kubeadm generates the same static pod manifests as the cluster runs now. */
export interface Description {
  text: string;
  config: ClusterConfig;
  /** The content of the patches, by their paths relative to cluster.yaml. */
  patches: ReadonlyMap<string, string>;
  /** The fields that each patch sets. The key is the patch's path, as in `patches`. */
  patched: ReadonlyMap<string, readonly string[]>;
  /** The number of running static pod manifests that were compared with generated ones. */
  proven: number;
  warnings: readonly Finding[];
}

/** A static pod on a machine: its manifest, and the one that kubeadm makes. */
interface Pair {
  machine: Seen;
  pod: StaticPod;
  running: string;
  made: string;
}

type Patch = { host: HostId; pod: StaticPod; fields: Fields };
type Refused = { refusals: readonly Finding[] };

const OWNERS = { ...componentFields, etcd: 'etcd' } as const;
const COMMON = 'patches/all-control-planes';

/** The obstacles to an adoption, and the values that a cluster may keep although no new cluster would get them. */
export interface Verdict {
  refusals: readonly Finding[];
  warnings: readonly Finding[];
}

/** Judges an adoption from the survey alone, and names all obstacles at once. Predicted manifests stand in for kubeadm's dry runs, which may find more. */
export function verdictOf(surveyed: Survey, options: DraftOptions): Verdict {
  const final = finalRefusals(surveyed);
  if (final.length > 0) return { refusals: final, warnings: [] };
  const survey = withPkiPaths(surveyed);
  const pairs = listedIn(survey).flatMap((machine) =>
    (Object.keys(OWNERS) as StaticPod[])
      .filter((pod) => machine.role !== 'worker' && flagsOn(machine.seen, pod).length > 0)
      .map((pod) => pairOf(survey, machine, pod, foreseenManifest(machine, pod))),
  );
  const file = validated(withPatchFolder(withFields(draftOf(survey, options), pairs, kubeadmConfigIn(survey))));
  return {
    refusals: [
      ...adoptionRefusals(surveyed),
      ...(file.ok ? movingLogins(file.config) : file.refusals),
      ...pairs.flatMap(refusedFlags),
      ...pairs.flatMap(refusedPatch),
    ],
    warnings: file.ok ? warningsOf(file.config, pairs) : [],
  };
}

function pairOf(survey: Survey, machine: Seen, pod: StaticPod, made: string): Pair {
  const running = machine.seen.manifests.get(manifestPaths[pod]) ?? '';
  return { machine, pod, made, running: converted(survey, machine, pod, running, made) };
}

/** A flag may name a file in a volume that only a patch adds. Without a directory of patches, the validation would refuse such a flag. */
function withPatchFolder(draft: Draft): Draft {
  return withSpec(draft, { kubeadm: { patches: COMMON } });
}

/**
 * Derives cluster.yaml from a running cluster. To do so, it generates the static pod manifests three times in dry runs, and compares them with the running
 * ones.
 * 1. Flags and volumes that kubeadm would not write become fields of cluster.yaml.
 * 2. The remaining differences become kubeadm patches.
 * 3. The manifests must now match.
 */
export async function describeCluster(
  surveyed: Survey,
  options: DraftOptions,
  render: Render,
): Promise<Description | Refused> {
  const survey = withPkiPaths(surveyed);
  const plain = adoptionRefusals(surveyed).length === 0 ? draftOf(survey, options) : null;
  // A dry run needs sound machines and a valid cluster.yaml.
  if (plain === null || !validated(plain).ok) return { refusals: verdictOf(surveyed, options).refusals };
  const machines = listedIn(survey).filter(({ role }) => role !== 'worker');
  const attempt = async (draft: Draft, patches: readonly Patch[]) => {
    const file = validated(draft);
    if (!file.ok) return file;
    const pairs = machines.map(async (machine) => {
      const own = patches.filter(({ host }) => host === machine.id).map(fileOf);
      return [...(await render(machine, file.config, own))].map(([pod, made]) => pairOf(survey, machine, pod, made));
    });
    return { ...file, pairs: (await Promise.all(pairs)).flat() };
  };

  const first = await attempt(plain, []);
  if (!first.ok) return first;
  const flagged = withFields(plain, first.pairs, kubeadmConfigIn(survey));
  const second = await attempt(withPatchFolder(flagged), []);
  const refusals = [
    ...movingLogins(first.config),
    ...first.pairs.flatMap(refusedFlags),
    ...(second.ok
      ? [...second.pairs.flatMap(otherImage), ...second.pairs.flatMap(refusedPatch)]
      : [...second.refusals, ...first.pairs.filter(({ machine }) => machine.role !== 'etcd').flatMap(refusedPatch)]),
  ];
  if (!second.ok || refusals.length > 0) return { refusals };

  const patches = second.pairs.flatMap(patchOf);
  const placed = new Map(
    patches.map((patch) => [`${folderOf(patch, patches, machines)}/${fileOf(patch).name}`, patch]),
  );
  const third = await attempt(withPatchFolders(flagged, [...placed.keys()]), patches);
  if (!third.ok) return third;
  const unproven = [...third.pairs.flatMap(remaining), ...machines.flatMap((one) => lostKeys(one, third.config))];
  if (unproven.length > 0) return { refusals: unproven };
  return {
    text: third.text,
    config: third.config,
    patches: new Map([...placed].map(([path, patch]) => [path, fileOf(patch).content])),
    patched: new Map([...placed].map(([path, { fields }]) => [path, fieldsOfPatch(fields)])),
    proven: third.pairs.length,
    warnings: warningsOf(third.config, first.pairs),
  };
}

const CHANGE_BY_HAND = 'Change the manifest by hand first, on one machine at a time. The pod restarts then.';
const CHANGE_SERVICE =
  'Change the setting of etcd.service first, often in /etc/etcd.env, and restart one member at a time.';

/**
 * Refuses a control plane whose SSH address is the cluster's endpoint. The endpoint may be a virtual IP, which moves to another machine as soon as that control
 * plane restarts.
 */
function movingLogins({ spec }: ClusterConfig): readonly Finding[] {
  const { host } = parseEndpoint(spec.controlPlane?.endpoint ?? '') ?? {};
  const servers = spec.hosts.filter(({ roles }) => roles.includes('control-plane'));
  // An address that leads to several machines forwards a port to each of them.
  if (spec.hosts.filter(({ ssh }) => ssh.address === host).length > 1) return [];
  return servers.flatMap(({ name, address, ssh }) => {
    if (servers.length === 1 || host === undefined || host === name || ssh.address !== host) return [];
    const message = `keelson has reached ${name} through the endpoint ${host}, which may move to another machine`;
    const action = `Name the machine by its own address, such as ${address}, or by a Host of your ssh_config.`;
    return [notAdopted(message, action, hostId(name))];
  });
}

/** The first apply gives this flag kubeadm's value again: keelson finds the active instance by its Lease, and a second control plane needs the election. */
const RESET = 'leader-elect';

function warningsOf(config: ClusterConfig, pairs: readonly Pair[]): readonly Finding[] {
  const action = 'If it loses its Lease on a slow machine, raise leader-elect-lease-duration in its extraArgs.';
  return [
    ...newClusterMistakes(config).map((one) => mistakeFinding(one, 'warning')),
    ...pairs
      .filter(({ made, running }) => ownFlags(made, running).some(({ name }) => name === RESET))
      .map(({ pod, machine: { id } }) => {
        const message = `the first keelson apply restarts ${pod} on ${id} with --${RESET}=true`;
        return finding('check.setting', 'warning', message, { action, host: id });
      }),
    ...restoreImageWarnings(
      pairs
        .filter(({ pod, machine }) => pod === 'etcd' && criSocketOf(machine).includes('containerd'))
        .map(({ machine, running }) => ({ host: machine.id, image: manifestImage(running) })),
      () => 'The first keelson apply pulls it, unless the machines have it. If they use a mirror, copy it there.',
    ),
  ];
}

/** Returns the flags that cluster.yaml has to give a static pod. */
function flagsToKeep({ made, running }: Pair): readonly OwnFlag[] {
  return ownFlags(made, running).filter(({ name }) => name !== RESET);
}

/** Returns why cluster.yaml cannot give a static pod this flag; undefined if it can. */
function whyNot(pod: StaticPod, { name, values }: OwnFlag): string | undefined {
  if (name === '') return 'kubeadm starts it by its plain name';
  return (values.length === 0 ? [null] : values)
    .filter((one) => !isOnlyUnsafe(OWNERS[pod], name, one))
    .map((one) => refusedArgument(OWNERS[pod], name, one))
    .find(Boolean);
}

/** Returns the flags as entries of `extraArgs`. */
function entries(pod: StaticPod, flags: readonly OwnFlag[]): readonly Fields[] {
  return flags.flatMap(({ name, values }) =>
    (values.length === 0 ? [null] : values).map((value) => ({
      name,
      ...(value === null ? { omit: true } : { value }),
      adopted: isOnlyUnsafe(OWNERS[pod], name, value) || undefined,
    })),
  );
}

function refusedFlags(pair: Pair): readonly Finding[] {
  const { machine, pod } = pair;
  return flagsToKeep(pair).flatMap(({ name, values }) => {
    const why = whyNot(pod, { name, values });
    if (why === undefined) return [];
    // A word that is no flag's name may be a secret.
    const hidden = (text: string) => (/^[\w.-]{0,80}$/.test(name) ? text : text.replaceAll(name, '(hidden)'));
    const has =
      name === '' ? 'has another command' : values.length === 0 ? `lacks kubeadm’s --${name}` : `has its own --${name}`;
    const action = pod === 'etcd' && machine.seen.etcd?.unit ? CHANGE_SERVICE : CHANGE_BY_HAND;
    const message = `${pod} on ${machine.id} ${hidden(has)}, which cluster.yaml cannot say (${hidden(why)})`;
    return [notAdopted(message, action, machine.id)];
  });
}

/**
 * Refuses to adopt a static pod if cluster.yaml cannot specify its current image. A kubeadm patch could set the image, but would pin its version through every
 * upgrade.
 */
function otherImage({ machine: { id }, pod, made, running }: Pair): readonly Finding[] {
  if (manifestImage(made) === manifestImage(running)) return [];
  return [
    notAdopted(
      `${pod} on ${id} runs ${manifestImage(running)}, but cluster.yaml can only give it ${manifestImage(made)}`,
      CHANGE_BY_HAND,
      id,
    ),
  ];
}

function patchOf({ machine, pod, made, running }: Pair): readonly Patch[] {
  const fields = patchBetween(made, running);
  return fields === null ? [] : [{ host: machine.id, pod, fields }];
}

function refusedPatch(pair: Pair): readonly Finding[] {
  return patchOf(pair).flatMap((patch) => {
    const { host, pod, fields } = patch;
    const problems =
      pair.machine.role === 'etcd' ? ['an external etcd takes no patches'] : patchProblems(fileOf(patch));
    if (problems.length === 0) return [];
    const message = `${pod} on ${host} differs from kubeadm’s manifest in ${sanitizedLine(fieldsOfPatch(fields).join(', '))}: ${problems.join('; ')}`;
    return [notAdopted(message, CHANGE_BY_HAND, host)];
  });
}

function remaining(pair: Pair): readonly Finding[] {
  const { machine, pod, made, running } = pair;
  const patch = patchBetween(made, running);
  const rest = [...flagsToKeep(pair).map(({ name }) => `--${name}`), ...(patch === null ? [] : fieldsOfPatch(patch))];
  if (rest.length === 0 && patch === null) return [];
  const message = `kubeadm cannot make the manifest of ${pod} on ${machine.id}: it differs in ${rest.join(', ') || 'the order of a list'}`;
  return [notAdopted(message, CHANGE_BY_HAND, machine.id)];
}

/**
 * Refuses to adopt a machine if the common API server settings in cluster.yaml do not name its encryption configuration, and only a per-host flag or a patch
 * does. Backups and new control planes would lack the encryption keys.
 */
function lostKeys({ id, seen }: Seen, config: ClusterConfig): readonly Finding[] {
  const path = encryptionFileOn(seen);
  if (path === undefined || path === secretKeysFile(config)) return [];
  const message = `keelson could not back up ${path} on ${id}, which has the keys that encrypt Secrets`;
  const action = `Put the file into ${paths.pkiDirectory}, or mount it on all control planes with only a name, a mountPath and readOnly. ${CHANGE_BY_HAND}`;
  return [notAdopted(message, action, id)];
}

/**
 * Adds the flags and volumes of the static pods, and etcd's image, to the draft. A setting that all machines share goes into `spec.etcd` or
 * `spec.controlPlane`. Other flags, and those that listen on a machine's own address, go into its entry in `spec.hosts`. Refused flags are left out.
 */
function withFields(draft: Draft, pairs: readonly Pair[], kubeadm: Fields): Draft {
  return [...Map.groupBy(pairs, ({ pod }) => pod)].reduce((before, [pod, all]) => {
    const flags = all.map((pair) => flagsToKeep(pair).filter((flag) => whyNot(pod, flag) === undefined));
    const common = shared(flags).filter((flag) => !all.some(({ machine }) => listensOn(flag, machine.address)));
    const section = { extraArgs: entries(pod, common) };
    const spec =
      pod === 'etcd'
        ? { etcd: { ...section, ...etcdImage(all, draft, kubeadm) } }
        : {
            controlPlane: {
              [OWNERS[pod]]: {
                ...section,
                // Volumes are compared only by their paths. If a volume has another name or type on one machine, a kubeadm patch keeps that difference.
                extraVolumes: shared(
                  all.map(({ made, running }) => ownVolumes(made, running)),
                  ({ hostPath, mountPath }) => [hostPath, mountPath],
                ),
              },
            },
          };
    return withSpec(before, spec, (host) => {
      const own = flags[all.findIndex(({ machine }) => machine.id === host)] ?? [];
      return {
        extraArgs: {
          [OWNERS[pod]]: entries(
            pod,
            own.filter(({ name }) => !common.some((flag) => flag.name === name)),
          ),
        },
      };
    });
  }, draft);
}

function listensOn({ name, values }: OwnFlag, address: string): boolean {
  if (name === 'bind-address') return values.includes(address);
  return name.startsWith('listen-') && parseHostPorts(values.join()).some((place) => place.address === address);
}

/** Returns the fields for an image of etcd that kubeadm would not choose. Its tag is pinned only if kubeadm's ConfigMap has pinned one. */
function etcdImage(members: readonly Pair[], { spec: { kubernetesVersion } }: Draft, kubeadm: Fields): Fields {
  const other = members.find(({ made, running }) => manifestImage(made) !== manifestImage(running));
  if (other === undefined) return {};
  const { repository, tag } = imageOf(other.running);
  const made = manifestImage(other.made) ?? '';
  const isPinned = Boolean(at(kubeadm, ['etcd', 'local', 'imageTag']));
  const kept = isPinned ? { imageTag: tag } : { adoptedImage: { tag, kubernetesVersion } };
  return {
    imageRepository: made.startsWith(`${repository}/etcd:`) ? undefined : repository,
    ...(tag === undefined || made.endsWith(`:${tag}`) ? {} : kept),
  };
}

/** Returns the items that all lists have, compared by `keyOf`. */
function shared<T>(
  [first = [], ...others]: readonly (readonly T[])[],
  keyOf = (item: T): unknown => item,
): readonly T[] {
  return first.filter((item) => others.every((list) => list.some((one) => sameValue(keyOf(one), keyOf(item)))));
}

function fileOf({ pod, fields }: Patch): PatchFile {
  return { name: `${pod}+strategic.yaml`, content: yamlText(fields) };
}

function folderOf({ host, pod, fields }: Patch, all: readonly Patch[], machines: readonly Seen[]): string {
  const has = ({ id, role }: Seen) =>
    role !== 'control-plane' || all.some((one) => one.host === id && one.pod === pod && sameValue(one.fields, fields));
  return machines.every(has) ? COMMON : `patches/${host}`;
}

function withPatchFolders(draft: Draft, files: readonly string[]): Draft {
  const ifUsed = (folder: string) => (files.some((file) => file.startsWith(`${folder}/`)) ? `./${folder}` : undefined);
  return withSpec(draft, { kubeadm: { patches: ifUsed(COMMON) } }, (host) => ({ patches: ifUsed(`patches/${host}`) }));
}

function withSpec(draft: Draft, fields: Fields, ofHost: (name: string) => Fields = () => ({})): Draft {
  const { hosts, ...spec } = draft.spec;
  const merged = hosts.map((host) => ({ ...merge(host, ofHost(host.name)), name: host.name }));
  return { ...draft, spec: { ...merge(spec, fields), hosts: merged } };
}
