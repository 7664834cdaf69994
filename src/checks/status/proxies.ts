import { parseEndpoint } from '../../config/fields/address.ts';
import { controlPlaneEndpoint } from '../../desired/kubeadm-cluster.ts';
import { podNetworkOf } from '../../desired/pod-network.ts';
import { bypassesProxy } from '../../desired/proxy.ts';
import { serviceAddresses } from '../../desired/service-addresses.ts';
import type { Desired } from '../../desired/types.ts';
import { finding } from '../../model/finding.ts';
import { joinWords } from '../text.ts';
import { nodeStateOf } from './kubernetes.ts';
import { ofCluster } from './nodes.ts';

/** Finds running components whose environment sends requests for the cluster's own addresses to a proxy. Only a warning, because the proxy may forward them. */
export const proxies = ofCluster(({ view }) => {
  const components = componentsOf(view.desired);
  return view.desired.nodes.flatMap(({ host }) =>
    [...(nodeStateOf(view, host)?.noProxy ?? [])].flatMap(([name, noProxy]) => {
      const { calls = [], action = '' } = components[name] ?? {};
      const lacking = calls.filter((address) => !bypassesProxy(address, noProxy));
      if (lacking.length === 0) return [];
      const message = `${name} on ${host} runs with HTTPS_PROXY, and its NO_PROXY lacks ${joinWords(lacking, 3)}: its requests into the cluster go to the proxy`;
      return [finding('check.proxy', 'warning', message, { host, action })];
    }),
  );
});

/** Returns, for each component, the addresses in the cluster that it calls, and advice on where to add them to its `NO_PROXY`. */
function componentsOf({ config, nodes }: Desired): Record<string, { calls: readonly string[]; action: string }> {
  const endpoint = [parseEndpoint(controlPlaneEndpoint(config))?.host ?? ''];
  const { api } = serviceAddresses(config);
  const add = 'Add the endpoint and the networks of machines, pods and Services to NO_PROXY';
  const ofService = (name: string): string =>
    `${add} where the proxy is set: in a file that systemctl cat ${name} shows or names, or in DefaultEnvironment of systemd. Then run systemctl daemon-reload, and systemctl restart ${name}.`;
  return {
    kubelet: { calls: endpoint, action: ofService('kubelet') },
    // CNI plug-ins inherit containerd's environment. flannel's plug-in does not call the API server.
    containerd: { calls: podNetworkOf(config).isFlannel ? [] : [api], action: ofService('containerd') },
    'kube-proxy': { calls: endpoint, action: `${add}: kubectl -n kube-system edit daemonset kube-proxy.` },
    // The API server calls kubelets, webhooks and extension API servers.
    'kube-apiserver': {
      calls: [...nodes.map(({ address }) => address), api],
      action: `${add}, in /etc/environment and in /etc/kubernetes/manifests/kube-apiserver.yaml. The edit restarts the API server, so change one machine at a time.`,
    },
  };
}
