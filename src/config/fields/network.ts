import * as z from 'zod';
import { ChartEntry } from './chart.ts';
import { dnsDomain, imageReference, NO_POD_SUBNET, networkPrefix, operatorPath, podNetworkPrefix } from './grammar.ts';

export const networkDefaults = { podSubnet: '10.244.0.0/16', serviceSubnet: '10.96.0.0/12' } as const;
/** The networks that a new cluster.yaml gets when its machines have IPv6 addresses. The schema's own defaults are IPv4 networks. */
export const ipv6Networks = { podSubnet: 'fd00:10:244::/56', serviceSubnet: 'fd00:10:96::/112' } as const;

/** Returns the networks of pods: one for each address family, or none. */
export function podSubnetsOf({ podSubnet }: { podSubnet: string }): readonly string[] {
  return podSubnet === NO_POD_SUBNET ? [] : podSubnet.split(',');
}

/** The networks for pods and Services, and the software for the pod network. */
export const Network = z
  .strictObject({
    podSubnet: podNetworkPrefix.default(networkDefaults.podSubnet).meta({
      description:
        'Addresses of pods. It may overlap neither the services’ nor the machines’ network. For dual stack, write an IPv4 and an IPv6 network with a comma between them. `none` is for a pod network that manages addresses itself: nodes then get no `podCIDR`.',
      examples: ['10.244.0.0/16'],
    }),
    serviceSubnet: networkPrefix.default(networkDefaults.serviceSubnet).meta({
      description: 'Addresses of Services. For dual stack, write two networks, as in `podSubnet`.',
      examples: ['10.96.0.0/12'],
    }),
    dnsDomain: dnsDomain.default('cluster.local').meta({
      description: 'DNS domain of Services.',
      examples: ['cluster.local'],
    }),
    cni: z
      .strictObject({
        kind: z
          .enum(['flannel', 'chart', 'manifest', 'none'])
          .default('flannel')
          .meta({
            description:
              'Which pod network is installed: `flannel` from keelson, `chart` from a Helm chart such as Cilium’s, `manifest` from your own files, or `none`, with which nodes stay NotReady until you install one. A later change replaces the pod network, with an outage that you confirm with `--remove`.',
            examples: ['flannel'],
          }),
        manifests: z
          .array(operatorPath)
          .default([])
          .meta({
            description:
              'Files with Kubernetes manifests, relative to this file; namespaces and new kinds in them are applied first. Needed with `kind: manifest`. With `kind: chart` they are applied before the chart.',
            examples: [['./cni/calico.yaml']],
          }),
        ...ChartEntry.partial().shape,
        crds: ChartEntry.shape.chart.optional().meta({
          description:
            'A second chart that has the CRDs of `chart`, as Calico publishes them. It is written like `chart`, and has the same `repo` and `version`. keelson applies only its CRDs, before each installation and upgrade.',
          examples: ['projectcalico.org.v3'],
        }),
        image: imageReference.optional().meta({
          description:
            'Image of flannel. A cluster keeps the version with which it began, until you name another one. Its VXLAN is UDP port 8472.',
          examples: ['registry.example.com/flannel:v0.29.0'],
        }),
        pluginImage: imageReference.optional().meta({
          description:
            'Image that has flannel’s CNI plug-in. Not used with `software.source: bundle`, which brings the plug-in itself.',
          examples: ['registry.example.com/flannel-cni-plugin:v1.10.0-flannel1'],
        }),
        networkPolicies: z
          .boolean()
          .optional()
          .meta({
            description:
              'flannel’s pods enforce NetworkPolicies, with the firewall of kube-router. New clusters have it. If you switch it on later, the plan names the policies that begin to take effect.',
            examples: [true],
          }),
        networkPoliciesImage: imageReference.optional().meta({
          description: 'Image of kube-router, for `networkPolicies`. By default the one that this keelson names.',
          examples: ['registry.example.com/kube-router:v2.12.1'],
        }),
      })
      .prefault({})
      .meta({ description: 'The pod network.' }),
    withoutKubeProxy: z
      .boolean()
      .optional()
      .meta({
        description:
          'The cluster gets no kube-proxy, because your pod network forwards connections to Services itself, as Cilium can. Not possible with flannel; choose before the first `apply`. With `false`, `apply` puts back a deleted kube-proxy beside any pod network.',
        examples: [true],
      }),
  })
  .meta({ description: 'Networks inside the cluster.' });
