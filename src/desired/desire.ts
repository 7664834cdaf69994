import { recordedEdition } from '../config/defaults.ts';
import { type ArgumentOwner, entriesOf, flagsSetBy, withEntries } from '../config/extra-args.ts';
import { memberHosts } from '../config/members.ts';
import type { ClusterConfig } from '../config/schema.ts';
import type { HostId } from '../model/ids.ts';
import { hostId } from '../model/ids.ts';
import type { VaultState } from '../ports/vault.ts';
import { type KubeadmCluster, kubeadmPhaseConfig } from '../render/kubeadm-cluster.ts';
import { etcdKubeadmConfig, type NameValue } from '../render/kubeadm-config.ts';
import { withOmissions } from '../render/omitted-flags.ts';
import { withPatches } from '../render/patches.ts';
import { withTrial } from '../render/trial.ts';
import { addonsOf } from './addons.ts';
import { authorityOf } from './authority.ts';
import { type CertificateSpec, certificatesFor } from './certificates.ts';
import { releasesOf } from './charts.ts';
import { companyState } from './company-ca.ts';
import { componentFields, staticPodComponents } from './components.ts';
import { etcdTagOf } from './etcd-versions.ts';
import { API_SERVER_PORT, kubeadmClusterOf, kubeadmNodeOf, withExistingEtcd } from './kubeadm-cluster.ts';
import { leavingOf } from './leaving.ts';
import { endpointOf, loadBalancerOf, localBalancerOf } from './load-balancer.ts';
import { memberUrls } from './members.ts';
import { networkOf } from './network.ts';
import { type Node, nodesOf } from './nodes.ts';
import { noFiles, type OperatorFiles } from './operator-files.ts';
import { paths } from './paths.ts';
import { podNetworkOf } from './pod-network.ts';
import { rightsOf } from './rights.ts';
import { trialOf } from './trial.ts';
import type { Desired, DesiredHost, DesiredMachine, Member, Software } from './types.ts';

/** A placeholder for the cluster's uid and token in generated files. It is used until the vault has the real values. */
export const TOKEN_PLACEHOLDER = 'made-by-this-run';

export const DEFAULT_CRI_SOCKET = 'unix:///run/containerd/containerd.sock';

/** Computes the desired state from the configuration and the vault. */
export function desire(
  config: ClusterConfig,
  vault: VaultState,
  software: Software,
  configuredCa: string | null = null,
  files: OperatorFiles = noFiles,
): Desired {
  const { spec, metadata } = config;
  const identity = vault.is === 'open' ? vault.identity : null;
  const criSocket = spec.runtime.criSocket ?? DEFAULT_CRI_SOCKET;
  const { topology } = spec.etcd;
  const members = memberHosts(config).map((h) => memberOf(config, h.name, h.address));
  const nodes = knownFirst(nodesOf(config), vault);
  const drains = drainsServers(config, vault);
  const rotating = vault.is === 'open' && vault.keyRotation !== undefined ? { keyRotation: vault.keyRotation } : {};
  const encrypting = vault.is === 'open' && vault.encryption !== undefined ? { encryption: vault.encryption } : {};
  const company = companyState(config, vault);
  const state = { drains, ...rotating, ...encrypting, ...company };
  const trial = trialOf(config, vault);
  const controlPlanes = new Map(
    nodes
      .filter((node) => node.role === 'control-plane')
      .map((node) => [node.host, withTrial(controlPlaneConfigOf(config, node, criSocket, files, state), trial)]),
  );
  const etcdClusterId = identity?.etcd.clusterId ?? null;
  const token = identity?.clusterToken ?? TOKEN_PLACEHOLDER;
  const adopted = identity?.adopted === undefined ? {} : { adoptedAt: identity.adopted.at };
  const machines = spec.hosts.map(({ name, address, roles }): DesiredMachine => {
    const [role] = roles;
    if (role === undefined) throw new Error(`${name} has no role`);
    const clusterUid = identity?.clusterUid ?? TOKEN_PLACEHOLDER;
    const founded = etcdClusterId === null ? {} : { etcdClusterId };
    return {
      id: hostId(name),
      address,
      role,
      record: {
        clusterUid,
        clusterName: metadata.name,
        host: name,
        ...adopted,
        ...recordedEdition(config),
        ...founded,
      },
    };
  });
  const hosts = new Map<HostId, DesiredHost>();
  for (const member of members) {
    if (topology === 'stacked') {
      const patches = files.patches[member.host] ?? [];
      // The `founding` configuration bootstraps etcd. It comes from the same function as for external etcd, because both topologies bootstrap in the same way.
      const founding = kubeadmConfigOf(config, member, members, token, 'founding', criSocket, patches.length > 0);
      const kubeadmConfig = { founding, running: stackedConfigOf(config, member, nodes, criSocket, files) };
      // These are the member's etcd certificates. If a control plane joins later, kubeadm usually issues them, and fills in the same fields.
      const certificates = leavesOf(config, member);
      hosts.set(member.host, { id: member.host, member, certificates, holdsCaKey: true, kubeadmConfig, patches });
      continue;
    }
    hosts.set(member.host, {
      id: member.host,
      member,
      certificates: leavesOf(config, member),
      holdsCaKey: spec.pki.caKeyPlacement === 'first-host' && member === members[0],
      patches: [],
      kubeadmConfig: {
        founding: kubeadmConfigOf(config, member, members, token, 'founding', criSocket),
        running: kubeadmConfigOf(config, member, members, token, 'running', criSocket),
      },
    });
  }
  const applied = vault.is === 'absent' ? undefined : vault.inventory?.dataDir;
  const network = networkOf(config, software, files);
  const rights = rightsOf(config, files, network);
  return {
    config,
    cluster: {
      name: metadata.name,
      uid: identity?.clusterUid ?? null,
      token: identity?.clusterToken ?? null,
      phase: identity?.etcd.phase ?? 'new',
      etcdClusterId,
      seed: identity?.seed ?? null,
      ...adopted,
    },
    caCertificate: authorityOf(vault, configuredCa, leavesOfAll(hosts)),
    ...(vault.is === 'open' && vault.rotation !== undefined ? { rotation: vault.rotation } : {}),
    ...rotating,
    ...encrypting,
    ...company,
    configuredCa,
    machines,
    nodes,
    leaving: leavingOf(config, vault),
    away: [],
    endpoint: endpointOf(config),
    loadBalancer: loadBalancerOf(config, identity?.clusterUid ?? null, drains),
    localBalancer: localBalancerOf(config),
    podNetwork: podNetworkOf(config),
    network,
    rights,
    addons: addonsOf(config, files, [...network, ...rights]),
    releases: releasesOf(config, files.charts),
    files,
    clusterKeys: vault.is === 'open' ? vault.clusterKeys : new Map(),
    members,
    controlPlanes,
    hosts,
    software,
    drains,
    ...(trial === undefined ? {} : { trial }),
    criSocket,
    ...(applied === undefined || applied === spec.etcd.dataDir ? {} : { formerDataDir: applied }),
  };
}

function drainsServers({ spec }: ClusterConfig, vault: VaultState): boolean {
  if (vault.is === 'absent' || (vault.is === 'open' && vault.identity.drains === true)) return true;
  const { inventory } = vault;
  return (
    inventory !== undefined && (inventory.drains === true || inventory.kubernetesVersion !== spec.kubernetesVersion)
  );
}

/** The configurations from which kubeadm makes a machine's manifests. */
export interface ManifestConfigs {
  /** The configuration for API server, controller manager and scheduler; null on a machine that is no control plane. */
  components: string | null;
  /** The configuration for etcd; null on a machine without a member. */
  etcd: string | null;
}

/** Returns the kubeadm configurations that an upgrade uses to generate a machine's manifests for another Kubernetes version. */
export function manifestConfigsFor(desired: Desired, on: HostId, kubernetesVersion: string): ManifestConfigs {
  const { criSocket, files, members, nodes, cluster } = desired;
  const config = { ...desired.config, spec: { ...desired.config.spec, kubernetesVersion } };
  const node = nodes.find(({ host, role }) => host === on && role === 'control-plane');
  const member = members.find(({ host }) => host === on);
  const token = cluster.token ?? TOKEN_PLACEHOLDER;
  const state = {
    drains: true,
    ...(desired.anchored && { anchored: desired.anchored }),
    ...(desired.encryption === undefined ? {} : { encryption: desired.encryption }),
  };
  const etcd =
    member === undefined
      ? null
      : config.spec.etcd.topology === 'stacked'
        ? withPatches(stackedConfigOf(config, member, nodes, criSocket, files), files.patches[on] ?? [])
        : kubeadmConfigOf(config, member, members, token, 'running', criSocket);
  return {
    components: node === undefined ? null : controlPlaneConfigOf(config, node, criSocket, files, state),
    etcd,
  };
}

/**
 * Within each role, sorts nodes that are already in the cluster before new nodes. keelson reads the cluster's state from the first control plane, and a new
 * control plane could not answer.
 */
function knownFirst(nodes: readonly Node[], vault: VaultState): readonly Node[] {
  const hosts = vault.is === 'open' ? (vault.inventory?.hosts ?? []) : [];
  const known = new Set(hosts.filter(({ replaced }) => replaced !== true).map(({ name }) => name));
  const rank = ({ host, role }: Node): number => (role === 'worker' ? 2 : 0) + (known.has(host) ? 0 : 1);
  return known.size === 0 ? nodes : nodes.toSorted((a, b) => rank(a) - rank(b));
}

/** Returns every certificate that etcd's CA signs for a machine. */
export function leavesOfAll(hosts: ReadonlyMap<HostId, DesiredHost>): readonly CertificateSpec[] {
  return [...hosts.values()].flatMap(({ certificates }) => certificates);
}

function leavesOf({ spec }: ClusterConfig, { name, address }: Member): readonly CertificateSpec[] {
  return certificatesFor({ name, address }, { server: spec.etcd.serverCertSANs, peer: spec.etcd.peerCertSANs });
}

function memberOf(config: ClusterConfig, name: string, address: string): Member {
  return { host: hostId(name), name, address, ...memberUrls(address, config.spec.etcd.ports) };
}

/**
 * Returns the kubeadm configuration of an etcd member. During the bootstrap it lists all members, with the state `new`. Afterwards it lists only the member
 * itself, with the state `existing`. A member with data ignores these settings. A member that has lost its data cannot start with the short list, so it never
 * votes with an empty log. With the full list it would rejoin under its old id after a leader change (tested with etcd 3.6.8).
 */
function kubeadmConfigOf(
  config: ClusterConfig,
  member: Member,
  members: readonly Member[],
  token: string,
  phase: 'founding' | 'running',
  criSocket: string,
  patched = false,
): string {
  const { etcd, pki, kubernetesVersion, controlPlane } = config.spec;
  const mirror = etcd.topology === 'stacked' ? controlPlane?.imageRepository : undefined;
  const tag = etcdTagOf(config);
  const listed = phase === 'founding' ? members : [member];
  const metricsHost = member.address.includes(':') ? '[::1]' : '127.0.0.1';
  const own: NameValue[] = [
    { name: 'initial-cluster', value: listed.map((m) => `${m.name}=${m.peerUrl}`).join(',') },
    { name: 'initial-cluster-state', value: phase === 'founding' ? 'new' : 'existing' },
    { name: 'initial-cluster-token', value: token },
    { name: 'name', value: member.name },
    { name: 'listen-peer-urls', value: member.peerUrl },
    { name: 'listen-client-urls', value: member.clientUrl },
    { name: 'advertise-client-urls', value: member.clientUrl },
    { name: 'initial-advertise-peer-urls', value: member.peerUrl },
    ...(etcd.ports.metrics === 2381
      ? []
      : [{ name: 'listen-metrics-urls', value: `http://${metricsHost}:${etcd.ports.metrics}` }]),
    ...optional('quota-backend-bytes', etcd.quotaBackendBytes),
    ...timers(config, phase, member),
  ];
  const extraArgs = flagsSetBy(withEntries(own, entriesOf(config, 'etcd', member.name)));
  const text = etcdKubeadmConfig({
    nodeName: member.name,
    advertiseAddress: member.address,
    criSocket,
    kubernetesVersion,
    encryptionAlgorithm: pki.algorithm === 'rsa-2048' ? 'RSA-2048' : 'ECDSA-P256',
    dataDir: etcd.dataDir,
    ...(mirror === undefined ? {} : { imageRepository: mirror }),
    etcdImage: {
      ...(etcd.imageRepository === undefined ? {} : { repository: etcd.imageRepository }),
      ...(tag === undefined ? {} : { tag }),
    },
    serverCertSANs: [member.address, ...etcd.serverCertSANs],
    peerCertSANs: [member.address, ...etcd.peerCertSANs],
    extraArgs,
    ...(patched ? { patchesDirectory: paths.patchDirectory } : {}),
  });
  return withOmissions(text, 'etcd', omitted(config, 'etcd', member.name));
}

/**
 * Returns the flags to remove from a component on this machine: those that `extraArgs` lists without a value. Flags in `set` are never removed, because other
 * fields of cluster.yaml, such as `spec.audit`, set them.
 */
function omitted(config: ClusterConfig, of: ArgumentOwner, host: string, set: readonly NameValue[] = []): string[] {
  const names = entriesOf(config, of, host).flatMap(({ name, value }) => (value === undefined ? name : []));
  return names.filter((name) => !set.some((flag) => flag.name === name));
}

/**
 * Returns the configuration for `kubeadm init phase etcd local`. That phase writes an etcd manifest whose `--initial-cluster` lists only the member itself.
 * Together with `--initial-cluster-state=existing`, this prevents a member from starting after it has lost its data. The manifest of `kubeadm join` lists all
 * members, and would let such a member start empty.
 */
function stackedConfigOf(
  config: ClusterConfig,
  member: Member,
  nodes: readonly Node[],
  criSocket: string,
  files: OperatorFiles,
): string {
  const node = nodes.find(({ host }) => host === member.host);
  if (node === undefined) throw new Error(`${member.host} is no control plane`);
  // The settings of the other components are left out, so that changing them does not change etcd's configuration.
  const nothing = { extraArgs: [], extraVolumes: [] };
  const others = { apiServer: { ...nothing, certSANs: [] }, controllerManager: nothing, scheduler: nothing };
  // Only the manifest gets an adopted image. In kubeadm's ConfigMap it would pin etcd's version, even after `keelson release`.
  const spec = { ...config.spec, etcd: { ...config.spec.etcd, imageTag: etcdTagOf(config) } };
  const cluster = { ...withExistingEtcd(kubeadmClusterOf({ ...config, spec }, {}, node.host)), ...others };
  return withOmissions(
    phaseConfigOf(config, node, criSocket, cluster, files),
    'etcd',
    omitted(config, 'etcd', node.host),
  );
}

/** Returns the configuration for API server, controller manager and scheduler. It is the same for the first control plane and for later ones. */
function controlPlaneConfigOf(
  config: ClusterConfig,
  node: Node,
  criSocket: string,
  files: OperatorFiles,
  state: Pick<Desired, 'drains' | 'anchored' | 'keyRotation' | 'encryption'>,
): string {
  const cluster = withExistingEtcd(kubeadmClusterOf(config, { ...state, files }, node.host));
  const text = staticPodComponents.reduce(
    (before, pod) => {
      const of = componentFields[pod];
      return withOmissions(before, pod, omitted(config, of, node.host, cluster[of].extraArgs));
    },
    phaseConfigOf(config, node, criSocket, cluster, files),
  );
  return withPatches(text, files.patches[node.host] ?? []);
}

function phaseConfigOf(
  config: ClusterConfig,
  node: Node,
  criSocket: string,
  cluster: KubeadmCluster,
  files: OperatorFiles,
): string {
  return kubeadmPhaseConfig({
    node: kubeadmNodeOf(config, node, criSocket, files),
    advertiseAddress: node.address,
    bindPort: config.spec.controlPlane?.apiServerPort ?? API_SERVER_PORT,
    cluster,
  });
}

/**
 * Returns the flags for etcd's heartbeat interval and election timeout. During the bootstrap they are half of etcd's defaults, which speeds up the first
 * election while nobody uses the cluster. Values in the configuration take precedence, because the user knows the network.
 */
function timers(config: ClusterConfig, phase: 'founding' | 'running', member: Member): NameValue[] {
  const { etcd } = config.spec;
  const chosen = [
    ...optional('heartbeat-interval', etcd.heartbeatIntervalMs),
    ...optional('election-timeout', etcd.electionTimeoutMs),
  ];
  const names = new Set(['heartbeat-interval', 'election-timeout']);
  if (
    phase === 'running' ||
    chosen.length > 0 ||
    entriesOf(config, 'etcd', member.name).some((arg) => names.has(arg.name))
  )
    return chosen;
  return [...optional('heartbeat-interval', 50), ...optional('election-timeout', 500)];
}

function optional(name: string, value: number | undefined): NameValue[] {
  return value === undefined ? [] : [{ name, value: String(value) }];
}
