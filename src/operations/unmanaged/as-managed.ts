import { draftOf, listedIn } from '../../adoption/draft.ts';
import { withPkiPaths } from '../../adoption/installers.ts';
import type { AsManaged } from '../../checks/inspect/types.ts';
import type { StatusInput } from '../../checks/status/types.ts';
import { parsePrefix } from '../../config/fields/prefix.ts';
import { reservedArgument } from '../../config/fields/reserved-arguments.ts';
import { ClusterConfig } from '../../config/schema.ts';
import { type Component, componentFields, componentManifests, staticPodComponents } from '../../desired/components.ts';
import { desire } from '../../desired/desire.ts';
import { ZONE } from '../../desired/nodes.ts';
import { paths } from '../../desired/paths.ts';
import { hostFactNames, readHosts } from '../../facts/hosts.ts';
import { gatherIgnoredPolicies } from '../../facts/ignored-policies.ts';
import { readKube } from '../../facts/kube.ts';
import { gatherLiveUse } from '../../facts/live-use.ts';
import { gatherNewPods } from '../../facts/new-pods.ts';
import { gatherPodReach } from '../../facts/pod-reach.ts';
import { gatherDiskSpace } from '../../facts/preflight/disk-space.ts';
import { flagsOn, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { HostFactName, HostFacts, View } from '../../facts/types.ts';
import { gatherUpgrade } from '../../facts/upgrade/gather.ts';
import type { Unread } from '../../facts/upgrade/unread.ts';
import { gatherWaiting } from '../../facts/waiting-objects.ts';
import type { Fields } from '../../model/fields.ts';
import type { Clock } from '../../ports/clock.ts';
import type { VaultState } from '../../ports/vault.ts';
import { at } from '../../render/fields.ts';
import { flagValue } from '../../render/flags.ts';
import { manifestMounts } from '../../render/manifest.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { gatherLogs } from '../status/logs.ts';
import { statusInput, troublesOf } from '../status/status.ts';
import type { Surveyed } from './survey.ts';

/**
 * The facts to read from each machine, in addition to those in `survey`. Never add `manifests` or `components`. Reading them starts a dry run of kubeadm, which
 * writes to /run, and `keelson inspect` must write nothing.
 */
const READ: readonly HostFactName[] = ['files', 'units', 'etcdData', 'traits', 'images'];
const NOT_READ = { is: 'unknown', because: 'keelson inspect does not read it' } as const;
/** Matches the API server flags that the production checks look for: encryption at rest, auditing and authentication. */
const OF_PRODUCTION = /^(?:encryption-provider-config|audit-policy-file|oidc-issuer-url|authentication-.*config.*)$/;

/** Reads the cluster as keelson would see it after an adoption, with a configuration and a vault that exist only in memory. It writes nothing. */
export async function readView(
  { survey, hosts, kube }: Surveyed,
  clock: Clock,
  signal: AbortSignal,
): Promise<View | Unread> {
  const config = configOf(survey);
  if ('unread' in config) return config;
  const vault = vaultOf(survey);
  const desired = desire(config, vault, { source: 'preinstalled' });
  const known = <T>(value: T) => ({ is: 'known', value, at: survey.at }) as const;
  const surveyed = listedIn(survey).map(({ id, seen }) => {
    const own = (['machine', 'record', 'node', 'tools', 'runtime'] as const).map((name) => [name, known(seen[name])]);
    return [id, Object.fromEntries([...hostFactNames.map((name) => [name, NOT_READ]), ...own]) as HostFacts] as const;
  });
  const before: View = {
    desired,
    facts: { hosts: new Map(surveyed), etcd: NOT_READ, kube: NOT_READ, vault: known(vault) },
  };
  const cache = { read: async () => null, write: async () => {} };
  const refs = desired.machines.flatMap(({ id }) => READ.map((fact) => ({ on: id, fact })));
  const [machines, cluster] = await Promise.all([
    readHosts({ hosts, clock, cache, bundleKubeadm: null }, { kept: null }, desired, refs, before, signal),
    kube && readKube(desired, kube, signal),
  ]);
  return { desired, facts: { ...before.facts, hosts: machines, kube: cluster === null ? NOT_READ : known(cluster) } };
}

/** Reads what the checks of upgrades and of production need besides the view. */
export async function readAsManaged(
  { survey, hosts, kube }: Surveyed,
  view: View,
  clock: Clock,
  signal: AbortSignal,
): Promise<AsManaged | Unread> {
  if (survey.api.is === 'unknown' || kube === null) return { unread: 'no API server answers' };
  if (liveCluster(view) === null) return { unread: 'no API server has returned the cluster’s objects' };
  const [use, upgrade] = await Promise.all([
    gatherLiveUse(kube, { on: survey.api.value.through, signal }).catch(() => null),
    gatherUpgrade(view, { hosts, kube, clock }, { drains: true, apis: true }, signal),
  ]);
  return { view, upgrade, use };
}

/** Reads what the checks of `keelson status` need besides the view. A dry run of a pod stores nothing. */
export async function readStatusInput(
  { survey, hosts, kube }: Surveyed,
  view: View,
  clock: Clock,
  signal: AbortSignal,
): Promise<StatusInput> {
  const through = liveCluster(view)?.through;
  const down = seenIn(survey).filter(({ id, seen }) => {
    const status = survey.members.find(({ host }) => host === id)?.status;
    return seen.manifests.has(paths.manifest) && seen.etcd === null && status?.is !== 'ok';
  });
  const [room, logs, newPods, troubles, waiting, ignoredPolicies, reach] = await Promise.all([
    gatherDiskSpace(view, hosts, clock, signal, [...view.desired.members, ...view.desired.nodes]),
    gatherLogs(view, hosts, signal, new Set(down.map(({ id }) => id))),
    kube && through
      ? gatherNewPods(kube, { on: through, signal }, clock.now().getTime()).catch(() => undefined)
      : undefined,
    kube ? troublesOf(view, new Map(), kube, signal).catch(() => []) : [],
    kube && through ? gatherWaiting(kube, { on: through, signal }) : null,
    kube && through ? gatherIgnoredPolicies(view.desired, kube, { on: through, signal }) : undefined,
    kube ? gatherPodReach(view, { hosts, kube }, signal) : new Map(),
  ]);
  signal.throwIfAborted();
  const result = { ok: false, refusals: [], warnings: [] } as const;
  return statusInput({ view, result }, room, clock.now(), { logs, newPods, troubles, waiting, ignoredPolicies, reach });
}

/**
 * Drafts a cluster.yaml for the surveyed cluster, and parses it into a `ClusterConfig`. The validation rules for new clusters are not applied. Fields that no
 * check needs are left out.
 */
function configOf(survey: Survey): ClusterConfig | Unread {
  const { spec, ...draft } = draftOf(survey, { name: 'inspected' });
  const hosts = spec.hosts.map(({ address, roles, taints }, n) => ({ name: `host-${n}`, address, roles, taints }));
  const { endpoint, apiServerPort } = spec.controlPlane as Fields;
  const controlPlane = { endpoint, apiServerPort };
  const etcd = { topology: at(spec, ['etcd', 'topology']), dataDir: at(spec, ['etcd', 'dataDir']) };
  const network = { cni: { kind: 'none' }, withoutKubeProxy: at(spec, ['network', 'withoutKubeProxy']) };
  const { kubernetesVersion, runtime } = spec;
  const software = { source: 'preinstalled' };
  const { data, error } = ClusterConfig.safeParse({
    ...draft,
    spec: { kubernetesVersion, software, runtime, controlPlane, etcd, network, hosts },
  });
  if (data?.spec.controlPlane === undefined)
    return { unread: `keelson cannot describe this cluster’s ${String(error?.issues[0]?.path.at(-1))}` };
  const usual = data.spec.controlPlane;
  const own = staticPodComponents.map((pod) => [
    componentFields[pod],
    { ...usual[componentFields[pod]], ...filesOf(withPkiPaths(survey), pod) },
  ]);
  const listed = listedIn(survey);
  const subnet = String(at(spec, ['network', 'serviceSubnet']));
  const serviceSubnet = parsePrefix(subnet.split(',')[0] ?? '') === null ? data.spec.network.serviceSubnet : subnet;
  const domain = at(spec, ['network', 'dnsDomain']);
  const dnsDomain = typeof domain === 'string' ? domain : data.spec.network.dnsDomain;
  return {
    ...data,
    spec: {
      ...data.spec,
      controlPlane: { ...usual, ...Object.fromEntries(own) },
      // The network and the names are added after the validation, because a cluster may have values that cluster.yaml does not accept.
      network: { ...data.spec.network, serviceSubnet, dnsDomain },
      hosts: data.spec.hosts.map((host, n) => ({
        ...host,
        name: listed[n]?.id ?? host.name,
        zone: listed[n]?.node?.metadata.labels?.[ZONE],
      })),
    },
  };
}

/**
 * Returns a component's volumes and some of its flags. A flag is included if all control planes have it, and if it either names a file or matches
 * `OF_PRODUCTION`. Other flags are left out, because their values may be secrets. So are the flags that keelson sets itself after an adoption.
 */
function filesOf(survey: Survey, pod: Component): Fields {
  const [first, ...others] = seenIn(survey, 'control-plane').map(({ seen }) => seen);
  const flags = first === undefined ? [] : flagsOn(first, pod);
  const extraArgs = flags
    .filter(({ name, value }) => OF_PRODUCTION.test(name) || value.startsWith('/'))
    .filter(({ name }) => reservedArgument(componentFields[pod], name) === undefined)
    .filter(({ name }) => others.every((seen) => flagValue(flagsOn(seen, pod), name) !== undefined));
  const mounts = flags.length === 0 ? [] : manifestMounts(first?.manifests.get(componentManifests[pod]) ?? '');
  return { extraArgs, extraVolumes: mounts.map((mount, n) => ({ name: `volume-${n}`, ...mount })) };
}

function vaultOf(survey: Survey): VaultState {
  const ca = seenIn(survey, 'control-plane')[0]?.seen.certificates.get(paths.kubernetesCa) ?? '';
  const { at: createdAt } = survey;
  return {
    is: 'open',
    identity: {
      clusterUid: '',
      clusterToken: '',
      createdAt,
      etcd: { phase: 'handed-over' },
      adopted: { at: createdAt },
    },
    hasCaKey: false,
    clusterKeys: new Map([['kubernetes-ca', ca]]),
    reseal: null,
  };
}
