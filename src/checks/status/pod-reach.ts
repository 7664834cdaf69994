import { podSubnetsOf } from '../../config/fields/network.ts';
import { verifiesKubelets } from '../../desired/hardening.ts';
import { serviceAddresses } from '../../desired/service-addresses.ts';
import { type PodReach, TIMED_OUT } from '../../facts/pod-reach.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { word } from '../../model/shell-word.ts';
import { plainText } from '../../model/text.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { RESTART_FLANNEL } from '../../state/network/flannel-address.ts';
import type { Symptom } from '../causes.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { dnsHosts, ofCluster } from './nodes.ts';
import { outsideDns } from './outside-dns.ts';
import { narrowPaths } from './packet-sizes.ts';

type Tested = readonly (readonly [HostId, PodReach])[];

/** Finds Ready nodes on which no pod starts, whose pods cannot reach DNS or other nodes, or whose kubelet the API server cannot reach. */
export const podReach = ofCluster(({ view, reach }) => {
  const tested = [...reach];
  const resolvers = tested.flatMap(([host, { missingResolver: file }]) =>
    file === null ? [] : [noResolver(host, file)],
  );
  const failing = tested.flatMap(([host, { dns }]) => (dns?.problem ? [host] : []));
  return [
    ...[...resolvers, ...noPlugins(view, tested)].map((found): Symptom => ({ ...found, isOwn: true })),
    ...[...narrowPaths(view, reach), ...lostHostPorts(tested)].map((found): Symptom => ({ ...found, isOwn: true })),
    ...unreachedKubelets(view, tested).map((found): Symptom => ({ ...found, part: 'sight' })),
    ...brokenPaths(view, tested),
    ...outsideDns(view, reach),
    ...silentDns(view, tested).map(
      (found): Symptom => ({ ...found, part: 'dns', on: [...failing, ...dnsHosts(view)] }),
    ),
  ];
});

/** Finds the nodes whose pods cannot reach other nodes or DNS. */
export function networkFindings(view: View, reach: ReadonlyMap<HostId, PodReach>): readonly Finding[] {
  const cutOff = brokenPaths(view, [...reach]);
  // The DNS Service forwards to pods on other nodes, so broken node-to-node traffic also explains failed DNS lookups.
  return [...(cutOff.length > 0 ? cutOff : silentDns(view, [...reach])), ...narrowPaths(view, reach)];
}

function noResolver(host: HostId, file: string): Finding {
  return finding(
    'node.network',
    'error',
    `no new pod starts on ${host}: the kubelet’s resolvConf ${sanitizedLine(file)} is missing`,
    {
      host,
      action: `Start the service that writes the file, such as systemd-resolved. Or set spec.kubelet.resolvConf to a file that every node has, such as /etc/resolv.conf, and run keelson apply.`,
    },
  );
}

function noPlugins(view: View, tested: Tested): readonly Finding[] {
  return tested.flatMap(([host, { missingPlugins = [] }]) => {
    if (missingPlugins.length === 0) return [];
    const isBundled = view.desired.software.source === 'bundle';
    const action = isBundled ? 'Run keelson apply, which puts back what is missing.' : undefined;
    const message = `no new pod starts on ${host}: it lacks ${joinWords(missingPlugins.map(sanitizedLine))}`;
    return finding('node.network', 'error', message, { host, action });
  });
}

function lostHostPorts(tested: Tested): readonly Finding[] {
  return tested.flatMap(([host, { lostHostPorts: pods = [] }]) =>
    pods.map(({ namespace, pod, ports }) => {
      const message = `the pod ${namespace}/${pod} gets no traffic from host port ${joinWords(ports)} of ${host}: its NAT rules are gone, as after a reload of the firewall`;
      const action = `Only the start of a pod writes these rules. Delete the pod, so that its controller creates a new one: kubectl -n ${namespace} delete pod ${pod}`;
      return finding('node.network', 'error', plainText(message), { host, action: plainText(action) });
    }),
  );
}

function unreachedKubelets({ desired }: View, tested: Tested): readonly Finding[] {
  return tested.flatMap(([host, { kubeletProblem: why }]) => {
    if (why === undefined) return [];
    const awaitsApproval =
      desired.config.spec.kubelet.serverTLSBootstrap === true && why.includes('tls: internal error');
    const action = awaitsApproval
      ? 'With serverTLSBootstrap, somebody must approve each kubelet’s request: kubectl get csr, then kubectl certificate approve NAME. Or remove that field, and set spec.pki.signKubelets to true.'
      : verifiesKubelets(desired.config) && why.includes('x509')
        ? 'Run keelson apply, which signs the kubelet’s serving certificate.'
        : 'Check that the control planes reach the kubelet’s port, by default TCP 10250, and that they accept its certificate.';
    const message = `kubectl logs and exec fail on ${host}, because the API server does not reach its kubelet: ${sanitizedLine(why)}`;
    // A timeout is only a warning, because a busy API server can cause it.
    return [finding('node.network', why === TIMED_OUT ? 'warning' : 'error', message, { host, action })];
  });
}

/**
 * Returns the severity of a failed network test: a warning if a policy may have blocked the test. That is possible if kube-system has a NetworkPolicy, or if
 * the pod network is not flannel.
 */
function severityIn(view: View, tested: Tested): Finding['severity'] {
  const isFlannel = view.desired.podNetwork.isFlannel;
  return isFlannel && !tested.some(([, { mayBeFiltered }]) => mayBeFiltered) ? 'error' : 'warning';
}

function brokenPaths(view: View, tested: Tested): readonly Finding[] {
  const targets = new Set(tested.flatMap(([, { peers }]) => [...peers.keys()]));
  const unreached = [...targets].filter((name) => {
    const results = tested.flatMap(([, { peers }]) => peers.get(name) ?? []);
    return results.length > 1 && !results.includes(true);
  });
  const found = (node: string, message: string): Finding => {
    const host = view.desired.nodes.find(({ name }) => name === node)?.host;
    const { tunnelPort } = view.desired.podNetwork;
    const way =
      tunnelPort === undefined ? '' : `: the pod network’s packets (UDP port ${tunnelPort}) do not get through`;
    return finding('node.network', severityIn(view, tested), `${message}${way}`, {
      ...(host && { host }),
      action: pathAdvice(view, node),
    });
  };
  return [
    ...unreached.map((name) => found(name, `no other node reaches the CoreDNS pod on ${sanitizedLine(name)}`)),
    ...tested.flatMap(([host, { peers }]) => {
      const { name } = desiredNode(view, host);
      const lost = [...peers].flatMap(([peer, answers]) =>
        answers || unreached.includes(peer) ? [] : [sanitizedLine(peer)],
      );
      if (lost.length === 0 || unreached.includes(name)) return [];
      return [found(name, `${name} does not reach the pods on ${joinWords(lost)}`)];
    }),
  ];
}

function pathAdvice(view: View, node: string): string {
  if (!view.desired.podNetwork.isFlannel)
    return `Check that the firewall of ${sanitizedLine(node)} allows the pod network’s traffic, and restart the pod network’s pod there. If a NetworkPolicy blocks traffic from nodes to CoreDNS, you can ignore this finding.`;
  // The lost route may be on any node of a dual-stack cluster, because flannel ignores a change of one IP family.
  const restart =
    podSubnetsOf(view.desired.config.spec.network).length > 1
      ? `New flannel pods restore lost routes: ${RESTART_FLANNEL}`
      : `A new flannel pod restores lost routes: kubectl -n kube-flannel delete pod --field-selector spec.nodeName=${word(node)}`;
  return `Check that the firewall of ${sanitizedLine(node)} allows UDP port 8472. ${restart}`;
}

function silentDns(view: View, tested: Tested): readonly Finding[] {
  const failing = tested.flatMap(([host, { dns }]) => (dns === null || dns.problem === null ? [] : [{ host, ...dns }]));
  const { dns: service } = serviceAddresses(view.desired.config);
  return [...new Set(failing.map(({ address }) => address))].map((address) => {
    const same = failing.filter((one) => one.address === address);
    const hosts = same.map(({ host }) => host);
    const message = `pods on ${joinWords(hosts, 3)} cannot resolve names: their DNS address ${address} ${same[0]?.problem}`;
    const action =
      address === service
        ? 'New pods of kube-proxy write the rules for Services again: kubectl -n kube-system delete pod -l k8s-app=kube-proxy'
        : `CoreDNS has the address ${service}. Start the DNS server that should answer at ${address}. Or, to use CoreDNS, set spec.kubelet.clusterDNS to [${service}], run keelson apply, and restart the pods.`;
    // Every pod network lets a node reach its own pods, so its own policies cannot fail the lookups of all nodes.
    const isEverywhere = hosts.length === tested.length && !tested.some(([, { mayBeFiltered }]) => mayBeFiltered);
    return finding('node.network', isEverywhere ? 'error' : severityIn(view, tested), message, {
      ...(hosts.length === 1 && { host: hosts[0] }),
      action,
    });
  });
}
