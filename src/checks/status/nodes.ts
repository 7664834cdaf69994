import { controlPlaneCertificateFiles } from '../../desired/cluster-keys.ts';
import { componentKubeconfigs, staticPodComponents } from '../../desired/components.ts';
import { KUBELET } from '../../desired/units.ts';
import { type Cause, isOwnFault } from '../../diagnosis/component-cause.ts';
import type { PodTrouble } from '../../diagnosis/pod-trouble.ts';
import { type Advice, adviceOf, advise, ifLeft, kubectl } from '../../model/advice.ts';
import { errorCodes } from '../../model/codes.ts';
import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { type HostId, hostId } from '../../model/ids.ts';
import { minorOf } from '../../model/version.ts';
import { tryParseCertificate } from '../../model/x509.ts';
import { isAdopted } from '../../state/adoption/adopted.ts';
import { isEtcdSystemdUnit } from '../../state/adoption/conversion.ts';
import { liveCluster, liveNodeNamed } from '../../state/cluster-view.ts';
import { notJoined } from '../../state/etcd/new-member.ts';
import { factIfKnown } from '../../state/fact.ts';
import { hasLostKubeletCertificate } from '../../state/keys/lost-kubelet-certificate.ts';
import { isNetworkSeen } from '../../state/network/network-seen.ts';
import { formerSubnet } from '../../state/network/pod-subnet.ts';
import { hasKubeletKubeconfig } from '../../state/nodes/lost-kubelet-files.ts';
import { machineFacts } from '../../state/nodes/reboot.ts';
import type { Symptom } from '../causes.ts';
import { serverFindings } from '../common/api-servers.ts';
import { missingManifests } from '../common/manifests.ts';
import { nodeFindings } from '../common/nodes.ts';
import { joinWords, quoted, sanitizedLine } from '../text.ts';
import { unloadedNetwork } from './cni-files.ts';
import { afterRestore } from './data.ts';
import { generalRemedy } from './general-remedy.ts';
import { MISSING, nodeStateOf } from './kubernetes.ts';
import { insteadOfApply } from './refused.ts';
import { stoppedServices } from './services.ts';
import type { KubernetesReport, StatusCheck, StatusInput } from './types.ts';

/**
 * Makes a check that runs only if the Kubernetes cluster exists or may exist. The check is skipped while the cluster is being created, and when the vault
 * cannot be read. Other findings report these two cases.
 */
export function ofCluster(
  judge: (input: StatusInput, kubernetes: KubernetesReport) => readonly Symptom[],
): StatusCheck {
  return (input) => {
    const { kubernetes, view } = input;
    const made = kubernetes?.made !== false && view.desired.cluster.phase === 'handed-over';
    return kubernetes === null || !made ? [] : judge(input, kubernetes);
  };
}

/** Reports that etcd runs but Kubernetes does not exist yet. For a stacked etcd, the finding about the unfinished bootstrap reports this instead. */
export const notMade: StatusCheck = ({ view, kubernetes, plan }) => {
  const { name, phase } = view.desired.cluster;
  if (kubernetes?.made !== false || phase !== 'handed-over') return [];
  const message = `etcd runs, but the Kubernetes cluster of ${name} does not exist yet`;
  return [finding('status.not-made', 'warning', message, insteadOfApply(plan))];
};

export const apiServers = ofCluster(({ view, logs, plan }, { servers: all, asked }) => {
  const isSeen = (host: HostId): boolean => view.facts.hosts.get(host)?.machine.is === 'known';
  // A machine that is not a control plane yet is skipped here. It is reported as a missing node.
  const joined = all.filter(({ host, ready }) => ready || nodeStateOf(view, host)?.kubeconfigs.has('admin') !== false);
  const isUnseen = ({ host }: Finding): boolean => view.desired.machines.some(({ id }) => id === host && !isSeen(id));
  // The API still answers on control planes that cluster.yaml no longer lists. Other findings report listed machines that do not answer.
  if (joined.length === 0 && asked) return plan.ok ? [] : plan.refusals.filter((refusal) => !isUnseen(refusal));
  const servers = (joined.length === 0 ? all : joined).map((server) => {
    const { host } = server;
    const cause = logs.get(host)?.causes.get('kube-apiserver');
    return { ...server, isSeen: isSeen(host), exits: cause && causeFinding('status.api-server', cause, host) };
  });
  const isUp = servers.some(({ ready }) => ready);
  return serverFindings(servers, isUp);
});

/** Returns the machines of these nodes. */
export function hostsOf({ desired }: StatusInput['view'], names: readonly (string | null)[]): HostId[] {
  return desired.nodes.flatMap(({ name, host }) => (names.includes(name) ? [host] : []));
}

/** Returns the machines on which CoreDNS runs. */
export function dnsHosts(view: StatusInput['view']): HostId[] {
  return hostsOf(view, liveCluster(view)?.dns?.pods.map(({ node }) => node) ?? []);
}

/** Makes the finding for a component whose logs show why it does not run. */
export function causeFinding(code: Finding['code'], cause: Cause, host: HostId): Symptom {
  const found = finding(code, 'error', cause.message, { host, action: forStatus(cause) });
  return isOwnFault(cause) ? { ...found, isOwn: true } : found;
}

/** Adapts the advice of a diagnosis to `keelson status`. The original advice is written for a user who has just run `keelson apply`. */
function forStatus({ action }: Cause): string | undefined {
  return action
    ?.replace(
      /^Correct (spec\S+extraArgs) in cluster.yaml, .*/,
      'Run keelson apply, which undoes an edit of the manifest. If the setting is in $1, correct it there first.',
    )
    .replace('then run the same command again', 'then run keelson apply');
}

/** Returns the advice for a failing pod without "run the same command again", because the kubelet restarts the pod by itself. */
export function podAdvice({ action }: PodTrouble): string | undefined {
  return action?.replace(/[;,] then run the same command again\.$/, '.');
}

export const staticPods = ofCluster(({ view, plan }) => {
  const stacked = view.desired.config.spec.etcd.topology === 'stacked';
  return view.desired.nodes.flatMap(({ host, role }) => {
    const state = role === 'control-plane' ? nodeStateOf(view, host) : null;
    // kubeadm writes admin.conf before the manifests. A machine without admin.conf is not a control plane yet.
    if (state === null || !state.kubeconfigs.has('admin') || state.kubeadmPids.length > 0) return [];
    const pods = [...staticPodComponents, ...(stacked && !isEtcdSystemdUnit(view, host) ? ['etcd'] : [])];
    const missing = pods.filter((name) => !state.manifests.has(name));
    return missingManifests(missing, { host, ...(afterRestore(view, plan) ?? insteadOfApply(plan)) });
  });
});

/**
 * Finds certificates that an API server cannot use. A running API server keeps the certificates that it has loaded, and fails only at its next start. Another
 * check reports problems of etcd's certificates.
 */
export const controlPlaneCertificates = ofCluster(({ view, plan }) =>
  view.desired.nodes.flatMap(({ host, role }): Symptom[] => {
    const state = role === 'control-plane' ? nodeStateOf(view, host) : null;
    const files = factIfKnown(view.facts, host, 'files');
    if (state === null || !state.kubeconfigs.has('admin') || state.kubeadmPids.length > 0) return [];
    if (files === undefined) return [];
    return controlPlaneCertificateFiles.flatMap(({ certPath, keyPath }) => {
      const text = files.text.get(certPath);
      const hasKey = files.entries.some(({ path }) => path === keyPath);
      if (hasKey && text !== undefined && tryParseCertificate(text) !== null) return [];
      const lacking = text === undefined ? 'it does not exist' : hasKey ? null : 'its private key does not exist';
      const why = lacking ?? 'the file holds no certificate';
      const name = certPath.slice(certPath.lastIndexOf('/') + 1, -'.crt'.length);
      const message = `${name}.crt on ${host} cannot be used: ${why}; the API server there cannot start again`;
      const advice = lacking === null ? { action: issueAgain(name) } : insteadOfApply(plan);
      const found = finding('status.certificate-damaged', 'error', message, { host, ...advice });
      return [lacking === null ? { ...found, isGarbled: true } : found];
    });
  }),
);

/** Returns the advice for a certificate file that keelson does not overwrite, because it does not know who wrote the file. */
function issueAgain(name: string): string {
  return `Move ${name}.crt and ${name}.key in /etc/kubernetes/pki away, and run keelson apply.`;
}

export const kubeconfigs = ofCluster(({ view, plan }, kubernetes) =>
  view.desired.nodes.flatMap(({ host, role, name }): Finding[] => {
    const state = nodeStateOf(view, host);
    const joined = kubernetes.nodes.some((node) => node.name === name && node.kubeletVersion !== null);
    if (state === null || !joined || !state.kubeletConfigured || state.kubeadmPids.length > 0) return [];
    // The owner of an adopted cluster may have removed admin.conf on purpose.
    const own =
      role === 'control-plane' ? [...componentKubeconfigs, ...(isAdopted(view) ? [] : (['admin'] as const))] : [];
    const missing = [
      ...(hasKubeletKubeconfig(state) ? [] : ['kubelet']),
      ...own.filter((file) => !state.kubeconfigs.has(file)),
    ];
    if (missing.length === 0) return [];
    const usable = state.kubeletKubeconfigDamaged ? 'usable ' : '';
    const files = joinWords(missing.map((file) => `${file}.conf`));
    const message = `/etc/kubernetes on ${host} has no ${usable}${files}`;
    // A worker that has lost both kubelet.conf and the kubelet's certificate must join again.
    const lost = missing.includes('kubelet') && !state.kubeletCertificate && !hasLostKubeletCertificate(view, host);
    const advice = lost ? generalRemedy(host) : insteadOfApply(plan);
    return [finding('status.kubeconfig-missing', 'error', message, { host, ...advice })];
  }),
);

/**
 * Finds nodes whose pod network does not work, or was not tested yet. A Node object that was deleted and recreated may be Ready although its pod network is
 * broken.
 */
export const nodeNetworks = ofCluster(({ view, plan }) => {
  // keelson does not test a pod network that the user installs.
  if (!view.desired.podNetwork.isInstalled) return [];
  return view.desired.nodes.flatMap(({ host, name }): Symptom[] => {
    const node = liveNodeNamed(view, name);
    if (node?.ready !== true) return [];
    const former = nodeStateOf(view, host) === null ? null : formerSubnet(view, host);
    if (former !== null) {
      const message = `other machines do not reach the pods of ${host}: ${former}`;
      const details = { host, action: 'Run keelson apply, which restarts these pods.', ...insteadOfApply(plan) };
      return [finding('node.network', 'error', message, details)];
    }
    if (isNetworkSeen(node, machineFacts(view, host))) return [];
    const message = `the node ${name} is new: keelson has not checked yet whether other machines reach its pods`;
    const details = { host, action: 'Run keelson apply, which checks this.', ...insteadOfApply(plan) };
    return [{ ...finding('node.network', 'warning', message, details), part: 'sight' }];
  });
});

const STRANGE_CONTROL_PLANE =
  'Find out who has added the node. keelson does not take over control planes that were joined by hand: drain the node, run kubeadm reset on its machine, and run kubectl delete node. Then add the machine to cluster.yaml and run keelson apply.';

function strangeNode(name: HostId, role: string | null, ready: boolean | null): Advice {
  const usual = role === 'control-plane' ? STRANGE_CONTROL_PLANE : errorCodes['status.node-unknown'].action;
  if (ready === true) return { action: usual };
  return advise`A restore brings back the Nodes of its backup. ${ifLeft(name)}, ${kubectl('delete', 'node', name)}. Otherwise: ${usual}`;
}

export const nodes = ofCluster((input, kubernetes) => {
  const { view, plan } = input;
  if (!kubernetes.asked) return [];
  return kubernetes.nodes.flatMap(({ name, host, role, ready, kubeletVersion, problem }): Finding[] => {
    if (host === null) {
      if (view.desired.leaving.some((machine) => machine.host === name)) {
        const message = `${name} is still a node of the cluster, but cluster.yaml no longer lists it`;
        return [finding('status.node-leaving', 'warning', message, insteadOfApply(plan))];
      }
      // In an adopted cluster, an unlisted worker is already reported elsewhere: see `unlisted-nodes` in state/adoption/holds.ts.
      // A worker that is not Ready is reported here, because the hold describes working nodes. A restore can bring back the Node of a removed worker.
      if (role === 'worker' && view.desired.cluster.adoptedAt !== undefined && ready === true) return [];
      return [
        finding(
          'status.node-unknown',
          'warning',
          `the cluster has a node ${sanitizedLine(name)} that cluster.yaml does not list`,
          strangeNode(hostId(sanitizedLine(name)), role, ready),
        ),
      ];
    }
    const node = liveNodeNamed(view, name);
    if (node?.ready === true) return nodeFindings(name, node, { host });
    if (ready === null) return [];
    // An existing node always has a kubelet version, even before it is Ready. So a missing version means that the node does not exist.
    if (kubeletVersion === null && MISSING.includes(problem)) {
      if (notJoined(view).includes(host)) {
        // Another finding reports an etcd member that has yet to join.
        if (view.desired.members.some((member) => member.host === host)) return [];
        const details = { host, action: 'Run keelson apply, which adds it.', ...insteadOfApply(plan) };
        return [finding('status.node-missing', 'info', `${name} has not become a node of the cluster yet`, details)];
      }
      const message = `${name} is not a node of the cluster: ${problem}`;
      return [finding('status.node-missing', 'error', message, { host, ...insteadOfApply(plan) })];
    }
    const why = quoted(problem ?? '') || 'its kubelet does not say why';
    const [stopped] = stoppedServices(input, host);
    // If the kubelet has stopped reporting, the API's data about its pods is outdated.
    const isCurrent = node?.silent === false && stopped === undefined;
    const cause = isCurrent ? (blockingPod(input, name) ?? unloadedNetwork(view, host, why)) : undefined;
    const complaint = stopped === undefined ? input.logs.get(host)?.errors.get(KUBELET) : undefined;
    const ofKubelet =
      complaint === undefined ? why : `its kubelet runs, but has stopped reporting: ${quoted(complaint)}`;
    const advice = stopped === undefined ? { action: cause?.action } : adviceOf(stopped);
    const told = cause === undefined ? ofKubelet : `${cause.message}. The kubelet says: ${why}`;
    return nodeFindings(name, { ready, why: told, pressures: [] }, { host, ...advice });
  });
});

/**
 * Returns a failing pod on this node. Only pods that belong to a controller count. The pod may explain why the node is not Ready: for example, a node becomes
 * Ready only when the pod network's pod runs on it.
 */
function blockingPod({ troubles }: StatusInput, node: string): Cause | undefined {
  const own = troubles.filter((trouble) => trouble.node === node && trouble.owned && !trouble.waits);
  const pod = own.find(({ lasting }) => lasting) ?? own[0];
  return pod && { message: `the pod ${sanitizedLine(pod.pod)}: ${pod.why}`, action: podAdvice(pod) };
}

export const leases = ofCluster((_input, { leases: found, servers }) =>
  found.flatMap(({ name, holder, renewedAt, held }): Symptom[] => {
    if (held) return [];
    const last =
      holder === null
        ? 'its lease in kube-system has no holder'
        : `${sanitizedLine(holder)} has not renewed its lease since ${sanitizedLine(renewedAt ?? 'it took it')}`;
    const on = servers.map(({ host }) => host);
    return [{ ...finding('status.no-lease-holder', 'error', `no ${name} is active: ${last}`), on }];
  }),
);

/** A kubelet may be at most this many minor versions older than any API server that it may connect to. */
const KUBELET_BEHIND = 3;

/** Finds versions that Kubernetes' "Version Skew Policy" does not allow in one cluster. */
export const kubernetesSkew = ofCluster((_input, { servers, nodes: all }) => {
  const versions = servers.flatMap(({ host, version }) =>
    version === null || Number.isNaN(minorOf(version)) ? [] : [{ host, version, minor: minorOf(version) }],
  );
  const [first, ...rest] = versions;
  if (first === undefined) return [];
  const oldest = rest.reduce((a, b) => (b.minor < a.minor ? b : a), first);
  const newest = rest.reduce((a, b) => (b.minor > a.minor ? b : a), first);
  const apart = `the API servers are more than one minor version apart: ${newest.version} on ${newest.host}, ${oldest.version} on ${oldest.host}`;
  return [
    ...(newest.minor - oldest.minor > 1 ? [finding('status.kubernetes-skew', 'error', apart)] : []),
    ...all.flatMap(({ name, host, kubeletVersion }): Finding[] => {
      const behind = kubeletVersion === null ? 0 : oldest.minor - minorOf(kubeletVersion);
      if (Number.isNaN(behind) || (behind >= 0 && behind <= KUBELET_BEHIND)) return [];
      const how = behind < 0 ? 'newer than' : `more than ${KUBELET_BEHIND} minor versions older than`;
      const message = `the kubelet of ${sanitizedLine(name)} is ${sanitizedLine(kubeletVersion ?? '')}, ${how} the API server on ${oldest.host} (${oldest.version})`;
      return [finding('status.kubernetes-skew', 'error', message, host === null ? {} : { host })];
    }),
  ];
});
