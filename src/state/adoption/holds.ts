import { refusesAnonymous } from '../../config/rules/new-cluster.ts';
import { hostFilesOf } from '../../desired/host-files.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { signsKubelets } from '../../desired/kubelet-serving.ts';
import { FIRST_WITH_UPGRADE_PHASES } from '../../desired/kubernetes-versions.ts';
import { paths } from '../../desired/paths.ts';
import { HAPROXY, KEEPALIVED, KUBELET } from '../../desired/units.ts';
import { parseHostPorts } from '../../facts/survey/cluster.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { joinWords } from '../../model/text.ts';
import { minorOf } from '../../model/version.ts';
import { liveCluster } from '../cluster-view.ts';
import { isUp, textOn } from '../fact.ts';
import { hasForeignKubelet, hasOtherRuntime, isAdopted, traitsOn, unitOn } from './adopted.ts';
import { hasEditedDropIn } from './adopted-kubelet.ts';
import { convertsKubelet, hasInstallersDirectories, isEtcdSystemdUnit } from './conversion.ts';
import {
  apiPortOf,
  hasLastingEndpoint,
  mayLeaveProxies,
  otherProxyUsers,
  ownProxyOn,
  usesOwnProxies,
} from './own-proxies.ts';
import { getsNamedPorts, namedPorts } from './proxy-port.ts';

/** A trait of an adopted cluster that cluster.yaml cannot express. keelson keeps it, and refuses the operations that would lose or break it. */
export interface Hold {
  /** A stable name, for scripts. */
  name: string;
  /** The machines to which this hold applies; empty if it applies to the whole cluster. */
  hosts: readonly HostId[];
  what: string;
  /**
   * The operations that keelson refuses on the affected machines, such as `upgrade`. They could lose or break the part of the adopted cluster that `what`
   * describes.
   */
  blocks: readonly string[];
  lift: string;
}

export type Operation =
  | `joining ${'a node' | 'a control plane' | 'an etcd member'}`
  | `removing ${'a control plane' | 'an etcd member'}`
  | 'upgrade'
  // This operation is only shown in the `blocks` list of a hold, and no hold ever refuses it. The version skew of all Nodes is checked elsewhere, for every
  // cluster.
  | 'an upgrade beyond the version skew'
  | 'restore'
  | 'certificates renew'
  | 'reset'
  | 'release'
  | `rotate ${'etcd-ca' | 'kubernetes-ca' | 'front-proxy-ca' | 'service-account'}`
  | 'changing kubelet settings'
  | `spec.${'backup' | 'etcd.maintenance' | 'pki.autoRenew'}`;

/** Like {@link Hold}, but `blocks` maps each operation to a function. The function returns whether keelson refuses the operation on the given machine. */
export type Guard = Omit<Hold, 'blocks'> & { blocks: Partial<Record<Operation, (on: HostId) => boolean>> };

/**
 * Returns the holds that the collected facts show. A hold is a trait of an adopted cluster that cluster.yaml cannot express. A cluster that keelson has created
 * has none.
 */
export function holdsOf(view: View): readonly Hold[] {
  return guardsOf(view).map((guard) => ({ ...guard, blocks: Object.keys(guard.blocks) }));
}

export function guardsOf(view: View): readonly Guard[] {
  return isAdopted(view)
    ? Object.entries(table).flatMap(([name, row]) => row(view).map((one) => ({ name, ...one })))
    : [];
}

type Row = (view: View) => readonly Omit<Guard, 'name'>[];

const always = (): boolean => true;

/** Returns one {@link Hold} for all machines that match `has`; none if no machine matches. */
function among(
  view: View,
  has: (on: HostId) => boolean,
  hold: (hosts: readonly HostId[]) => Omit<Guard, 'name' | 'hosts'>,
): ReturnType<Row> {
  const hosts = [...view.facts.hosts.keys()].filter(has);
  return hosts.length === 0 ? [] : [{ hosts, ...hold(hosts) }];
}

function namesOn(hosts: readonly HostId[], namesOf: (on: HostId) => Iterable<string> | undefined): string {
  return joinWords([...new Set(hosts.flatMap((on) => [...(namesOf(on) ?? [])]))]);
}

function machineOf({ desired }: View, on: HostId): { address: string; role: string } | undefined {
  return desired.machines.find(({ id }) => id === on) ?? desired.leaving.find(({ host }) => host === on);
}

/** Returns `host:port` of a control plane's API server in two forms: with the machine's name, and with its address. */
function placesOf(view: View, on: HostId): readonly string[] {
  return [on, urlHost(machineOf(view, on)?.address ?? '')].map((host) => `${host}:${apiPortOf(view)}`);
}

/** Returns `host:port` of the server in a node's kubelet.conf. */
export function kubeletServerOn(view: View, on: HostId): string | undefined {
  const [place] = parseHostPorts(traitsOn(view, on)?.servers.get('kubelet'));
  return place && `${urlHost(place.address)}:${place.port}`;
}

/**
 * Whether any of `hosts` sends its requests to the control plane `server`, through its load balancer, its kubelet.conf or its /etc/hosts. Machines that
 * cluster.yaml no longer lists do not count.
 */
function isNamedBy(view: View, hosts: readonly HostId[], server: HostId): boolean {
  const others = hosts.filter((on) => view.desired.machines.some(({ id }) => id === on));
  return others.some(
    (on) =>
      placesOf(view, server).some(
        (one) => traitsOn(view, on)?.backends.has(one) || kubeletServerOn(view, on) === one,
      ) || traitsOn(view, on)?.endpointInHosts.includes(machineOf(view, server)?.address ?? ''),
  );
}

const otherRuntime: Row = (view) => {
  const has = (on: HostId): boolean => hasOtherRuntime(view, on);
  return among(view, has, () => ({
    what: 'The container runtime is not containerd, whose ctr keelson needs to start containers itself.',
    blocks: {
      upgrade: has,
      restore: has,
      'joining an etcd member': has,
      'spec.backup': has,
      'spec.etcd.maintenance': has,
      'spec.pki.autoRenew': has,
    },
    lift: 'Move the nodes to containerd, one at a time, and then remove spec.runtime.criSocket.',
  }));
};

const ROTATIONS = {
  'rotate etcd-ca': always,
  'rotate kubernetes-ca': always,
  'rotate front-proxy-ca': always,
  'rotate service-account': always,
};

const etcdService: Row = (view) => {
  const has = (on: HostId): boolean => isEtcdSystemdUnit(view, on);
  return among(view, has, () => ({
    what: 'etcd runs as etcd.service, and keelson manages it only as a static pod.',
    blocks: {
      upgrade: has,
      restore: has,
      reset: has,
      release: always,
      'certificates renew': always,
      'removing a control plane': has,
      'removing an etcd member': has,
      ...ROTATIONS,
    },
    lift: 'Run keelson apply with the machines and the version that were adopted. It converts one member at a time. If etcd is too damaged for that, run systemctl disable --now etcd.service on these machines.',
  }));
};

const installerDirectories: Row = (view) => {
  const has = (on: HostId): boolean => hasInstallersDirectories(view, on);
  return among(view, has, () => ({
    what: `keelson cannot write to /etc/kubernetes: directories there belong to another user than root, or ${paths.pkiDirectory} is a link.`,
    blocks: { restore: has, 'certificates renew': always, ...ROTATIONS },
    lift: 'Run keelson apply, which changes that without a restart. Or make /etc/kubernetes, manifests and pki real directories of root, and ssl a link to pki.',
  }));
};

const nodeBalancer: Row = (view) => {
  const { config, controlPlanes } = view.desired;
  const serverPort = apiPortOf(view);
  const ports = namedPorts(view);
  const lacksPort = (on: HostId): boolean => ports.length > 0 && !getsNamedPorts(view, on);
  const has = (on: HostId): boolean => {
    const server = kubeletServerOn(view, on);
    if (server === undefined) return false;
    if (lacksPort(on)) return true;
    const own = [...placesOf(view, on), `127.0.0.1:${serverPort}`, `localhost:${serverPort}`];
    if (controlPlanes.has(on) && own.includes(server)) return false;
    const pods = controlPlanes.has(on) ? [] : [...(traitsOn(view, on)?.staticPods.keys() ?? [])];
    return server !== controlPlaneEndpoint(config) || pods.some((file) => /nginx|haproxy|lvscare/.test(file));
  };
  const serves = (on: HostId, port: number): boolean =>
    traitsOn(view, on)?.ports.includes(port) === true || (controlPlanes.has(on) && port === serverPort);
  const needsProxy = liveCluster(view)?.localhostUsers !== undefined || (ports.length > 0 && !mayLeaveProxies(view));
  const isCutOff = (on: HostId): boolean => lacksPort(on) && !ports.every((port) => serves(on, port ?? serverPort));
  return among(
    view,
    (on) => view.desired.nodes.some(({ host }) => host === on) && has(on),
    (hosts) => ({
      what: 'Nodes reach the API through a load balancer of their own, or through another server than the endpoint.',
      blocks: {
        ...(needsProxy && { 'joining a node': isCutOff }),
        'removing a control plane': (on) => isNamedBy(view, hosts, on),
      },
      lift: `${leavingBalancers(view, hosts)} Until then, take a control plane out of the nodes’ configuration before it leaves.`,
    }),
  );
};

const SET_LOCAL = 'remove spec.controlPlane.endpoint, set loadBalancer: { kind: local } there, and run keelson apply';

/** Says how nodes get to an endpoint that works as long as any control plane does. */
function leavingBalancers(view: View, hosts: readonly HostId[]): string {
  const { config, localBalancer } = view.desired;
  const [endpoint, port] = [controlPlaneEndpoint(config), `localhost:${apiPortOf(view)}`];
  if (!hasLastingEndpoint(view))
    return `In cluster.yaml, ${SET_LOCAL}. keelson’s haproxy on each node then replaces the proxies of Kubespray and KubeKey, also at ${port}.`;
  const isReplaced = localBalancer !== null && hosts.some((on) => ownProxyOn(view, on) !== undefined);
  const users = isReplaced ? '' : joinWords([...new Set(hosts.flatMap((on) => otherProxyUsers(view, on)))], 5);
  const takeOver =
    localBalancer === null ? SET_LOCAL : 'stop the workers’ own load balancers, and run keelson apply at once';
  const others =
    users === ''
      ? ''
      : ` The proxies stay for ${users}: replace localhost there with the endpoint, restart the pods, and run keelson apply again. Or let keelson serve ${port}: ${takeOver}.`;
  if (isReplaced || usesOwnProxies(view))
    return `First run keelson apply while all machines are up and no rotation is under way, which moves kubelets and kube-proxy from localhost to ${endpoint}.${others}`;
  const rest = `Point kubelet.conf at ${endpoint}, restart the kubelet, and remove the node’s load balancer. keelson apply removes those of Kubespray and KubeKey.`;
  return others === '' ? rest : `The endpoint is ${endpoint}.${others}`;
}

const hostsFile: Row = (view) =>
  among(
    view,
    (on) => (traitsOn(view, on)?.endpointInHosts.length ?? 0) > 0,
    (hosts) => ({
      what: `The endpoint’s name ${view.desired.endpoint?.host} comes from /etc/hosts.`,
      blocks: {
        'joining a node': (on) => traitsOn(view, on)?.resolvesEndpoint !== true,
        'removing a control plane': (on) => isNamedBy(view, hosts, on),
      },
      lift: `Put the name into DNS, and remove it from /etc/hosts. Or add it to apiServer.certSANs, ${SET_LOCAL}. Until then, add the line on a new machine before it joins, and change lines with the address of a control plane before it leaves.`,
    }),
  );

const foreignBalancer: Row = (view) => {
  const { loadBalancer, localBalancer, controlPlanes } = view.desired;
  const leave =
    localBalancer === null
      ? `Move the endpoint to a load balancer on other machines, or ${SET_LOCAL}.`
      : 'The nodes have their own after keelson apply.';
  const isActive = (on: HostId, unit: string): boolean => unitOn(view, on, unit)?.active === 'active';
  const programs = (on: HostId): readonly string[] => [
    ...[...(traitsOn(view, on)?.staticPods.keys() ?? [])].flatMap(
      (file) => /kube-vip|haproxy|keepalived/.exec(file) ?? [],
    ),
    ...(isActive(on, KEEPALIVED) ? ['keepalived'] : []),
    ...(isActive(on, HAPROXY) && (traitsOn(view, on)?.backends.size ?? 0) > 0 ? ['haproxy'] : []),
  ];
  return among(
    view,
    (on) => loadBalancer === null && machineOf(view, on)?.role === 'control-plane' && programs(on).length > 0,
    (hosts) => ({
      what: `Control planes run a load balancer that keelson does not configure (${namesOn(hosts, programs)}), so a new control plane does not get it.`,
      blocks: {
        'removing a control plane': (on) =>
          isActive(on, KEEPALIVED) || isNamedBy(view, hosts, on) || !hosts.some((one) => controlPlanes.has(one)),
      },
      lift: `${leave} Remove the old load balancer when no client uses it. Until then, before a control plane leaves: run the load balancer on one that stays, take the leaving one out of its backends, and stop keepalived on it.`,
    }),
  );
};

const podKubeconfig: Row = (view) => {
  // Lists the static pods that would keep using an old kubeconfig after keelson has replaced the file. kube-vip.yaml is left out, because keelson restarts that
  // pod.
  const readers = (on: HostId): readonly string[] =>
    [...(traitsOn(view, on)?.staticPods ?? [])].flatMap(([file, reads]) =>
      reads && file !== 'kube-vip.yaml' ? file : [],
    );
  return among(
    view,
    (on) => readers(on).length > 0,
    (hosts) => ({
      what: `Static pods read one of kubeadm’s kubeconfigs (${namesOn(hosts, readers)}), and keelson does not restart them when it replaces that file.`,
      blocks: { 'rotate kubernetes-ca': always },
      lift: 'Run them as DaemonSets with a service account, or name kube-vip’s manifest kube-vip.yaml. Until then, restart them after each renewal of certificates.',
    }),
  );
};

const hostFiles: Row = ({ desired, facts }) => {
  const files = hostFilesOf(desired.config);
  if (files.length === 0) return [];
  return [
    {
      hosts: [...desired.controlPlanes.keys()],
      what: `The control plane needs files that keelson neither copies nor backs up: ${joinWords(files)}.`,
      blocks: { 'joining a control plane': (on) => traitsOn({ desired, facts }, on)?.lacking.length !== 0 },
      lift: 'List them in spec.controlPlane.files, and point the flags there. Until then, copy them to a new control plane before it joins.',
    },
  ];
};

const kmsPlugin: Row = (view) => {
  const sockets = (on: HostId): ReadonlyMap<string, boolean> => traitsOn(view, on)?.kmsSockets ?? new Map();
  return among(
    view,
    (on) => sockets(on).size > 0,
    (hosts) => ({
      what: `API servers decrypt objects with a KMS plug-in at ${namesOn(hosts, (on) => sockets(on).keys())}, which keelson does not install.`,
      blocks: {
        'joining a control plane': (on) => sockets(on).size === 0 || [...sockets(on).values()].includes(false),
      },
      lift: 'The hold stays as long as you use KMS. Before a control plane joins, copy the encryption configuration there, and start the plug-in as a service.',
    }),
  );
};

const foreignKubelet: Row = (view) => {
  const isEdited = (on: HostId): boolean => hasEditedDropIn(view, on) && isUp(unitOn(view, on, KUBELET));
  const has = (on: HostId): boolean => (hasForeignKubelet(view, on) || isEdited(on)) && !convertsKubelet(view, on);
  return among(view, has, () => ({
    what: `The kubelet does not start with kubeadm’s ${paths.kubeletFlags} and ${paths.nodeKubeletConfig}.`,
    blocks: { upgrade: has, 'changing kubelet settings': has, 'joining a node': has },
    lift: 'Set spec.software.convertKubelets: true, and run keelson apply while the kubelet and the control planes run. If the hold stays, remove the drop-ins that set ExecStart after 10-kubeadm.conf, and the flags with spaces or quotes.',
  }));
};

const kubeletCertificates: Row = (view) =>
  among(
    view,
    (on) =>
      !signsKubelets(view.desired.config) &&
      textOn(view, on, paths.apiServerManifest)?.includes(`--kubelet-certificate-authority=${paths.kubernetesCa}`) ===
        true,
    () => ({
      what: 'API servers verify the kubelets’ serving certificates, which keelson does not issue, so kubectl logs and exec would fail with a new CA.',
      blocks: { 'rotate kubernetes-ca': always },
      lift: 'Remove serverTLSBootstrap and tlsCertFile from spec.kubelet, set spec.pki.signKubelets, and run keelson apply. Or go without the flag kubelet-certificate-authority until all kubelets have a certificate of the new CA.',
    }),
  );

const anonymousAuth: Row = (view) => {
  const hosts = [...view.desired.controlPlanes.keys()];
  if (hosts.length === 0 || !hosts.every((on) => refusesAnonymous(view.desired.config, on))) return [];
  return [
    {
      hosts,
      what: 'API servers refuse anonymous requests, so kubeadm join cannot read the ConfigMap kube-public/cluster-info.',
      // A restore onto a new machine starts the first API server without a join.
      blocks: { 'joining a node': () => liveCluster(view) !== null },
      lift: 'Remove anonymous-auth from extraArgs, and run keelson apply before you add machines. An AuthenticationConfiguration can limit anonymous access to /healthz, /livez, /readyz and that ConfigMap.',
    },
  ];
};

const renewalTimer: Row = (view) => {
  const jobs = (on: HostId): readonly string[] => traitsOn(view, on)?.renewalJobs ?? [];
  const has = (on: HostId): boolean => jobs(on).length > 0;
  return among(view, has, (hosts) => ({
    what: `A job that is not keelson’s renews certificates: ${namesOn(hosts, jobs)}.`,
    blocks: {
      'spec.pki.autoRenew': has,
      'rotate kubernetes-ca': always,
      'rotate front-proxy-ca': always,
      'rotate etcd-ca': always,
    },
    lift: 'Disable the timer, or remove the cron entry. Then set spec.pki.autoRenew, which does the same work.',
  }));
};

const unlistedNodes: Row = (view) => {
  const { config, leaving } = view.desired;
  const listed = new Set([...config.spec.hosts.map(({ name }) => name), ...leaving.map(({ host }) => host)]);
  const hosts = [...(liveCluster(view)?.nodes.keys() ?? [])].filter((name) => !listed.has(name)) as HostId[];
  if (hosts.length === 0) return [];
  return [
    {
      hosts,
      what: 'The cluster has Nodes that cluster.yaml does not list, so keelson gives them no new CA and no new kubelet.',
      blocks: { 'rotate kubernetes-ca': always, 'an upgrade beyond the version skew': always },
      lift: 'Add their machines to cluster.yaml under the names of their Nodes, and run keelson apply. Or drain and delete these Nodes, and let them join again afterwards.',
    },
  ];
};

const oldKubernetes: Row = (view) => {
  const version = view.desired.config.spec.kubernetesVersion;
  if (minorOf(version) >= FIRST_WITH_UPGRADE_PHASES) return [];
  return [
    {
      hosts: [],
      what: `kubeadm ${version} cannot skip the phases of an upgrade that keelson does itself.`,
      blocks: { upgrade: always },
      lift: `Upgrade to v1.${FIRST_WITH_UPGRADE_PHASES} or later, in spec.kubernetesVersion.`,
    },
  ];
};

const table: Readonly<Record<string, Row>> = {
  'old-kubernetes': oldKubernetes,
  'etcd-service': etcdService,
  'installer-directories': installerDirectories,
  'other-runtime': otherRuntime,
  'node-load-balancer': nodeBalancer,
  'hosts-file': hostsFile,
  'foreign-load-balancer': foreignBalancer,
  'static-pod-kubeconfig': podKubeconfig,
  'host-files': hostFiles,
  'kms-plugin': kmsPlugin,
  'foreign-kubelet': foreignKubelet,
  'kubelet-certificates': kubeletCertificates,
  'anonymous-auth': anonymousAuth,
  'renewal-timer': renewalTimer,
  'unlisted-nodes': unlistedNodes,
};
