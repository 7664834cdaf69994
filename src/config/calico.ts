import { stringify } from 'yaml';
import type { Fields } from '../model/fields.ts';
import { OLDEST_MINOR } from '../model/kubernetes/minors.ts';
import { minorOf } from '../model/version.ts';
import { yaml11 } from '../model/yaml-words.ts';
import { parseEndpoint } from './fields/address.ts';
import { podSubnetsOf } from './fields/network.ts';
import type { ClusterConfig } from './schema.ts';
import { flow } from './yaml/flow.ts';

/** The pod network that `keelson init` writes for Calico. */
export const CALICO = {
  kind: 'chart',
  repo: 'https://docs.tigera.io/calico/charts',
  chart: 'tigera-operator',
  crds: 'projectcalico.org.v3',
  version: 'v3.33.1',
  name: 'calico',
  namespace: 'tigera-operator',
  values: './calico.yaml',
} as const;

/** Calico's native CRDs need MutatingAdmissionPolicies, which Kubernetes serves by default from this minor version on. */
const NATIVE_SINCE = 36;

/** Returns {@link CALICO} with the CRDs that work on this version of Kubernetes. The operator takes its mode from the CRDs that it finds. */
export function calicoFor(kubernetesVersion: string): Fields {
  const minor = minorOf(kubernetesVersion);
  // An import replaces a version below `OLDEST_MINOR` by the default one.
  return minor >= OLDEST_MINOR && minor < NATIVE_SINCE ? { ...CALICO, crds: 'crd.projectcalico.org.v1' } : CALICO;
}

/** The settings of an imported Calico. */
interface Imported {
  /** Fields of the Installation's `calicoNetwork`. */
  network?: Fields;
  /** Fields of the IP pool of each address family. */
  pools?: { V4?: Fields; V6?: Fields };
  /** Fields of the FelixConfiguration `default`. */
  felix?: Fields;
}

/** Returns the text of Calico's values for a new cluster. `endpoint` is the control plane's `HOST:PORT`. */
export function calicoValues(config: ClusterConfig, endpoint: string, imported: Imported = {}): string {
  return [
    `# These are the values of Calico's chart. helm show values ${CALICO.chart} --repo ${CALICO.repo} lists all.`,
    'installation:',
    '  calicoNetwork:',
    ...networkLines(config, imported).map((line) => `    ${line}`),
    ...endpointLines(config, endpoint),
    '# These two collect flow logs, and show them without a login.',
    'goldmane: { enabled: false }',
    'whisker: { enabled: false }',
    imported.felix === undefined
      ? ''
      : `# These settings of Felix were converted.\n${stringify({ defaultFelixConfiguration: { enabled: true, ...imported.felix } }, yaml11.write)}`,
  ].join('\n');
}

function networkLines({ spec }: ClusterConfig, { network = {}, pools = {} }: Imported): string[] {
  const subnets = podSubnetsOf(spec.network).map(
    (cidr) => ({ cidr, family: cidr.includes(':') ? 'V6' : 'V4' }) as const,
  );
  const ipPools = subnets.map(({ cidr, family }) => ({
    cidr,
    encapsulation: 'VXLAN',
    natOutgoing: 'Enabled',
    ...pools[family],
  }));
  const needsBgp = ipPools.some(({ encapsulation }) => !encapsulation.startsWith('VXLAN'));
  const fields = {
    // Calico's default is the first interface, which may be another than the one of the machine's address.
    ...Object.fromEntries(
      subnets.map(({ family }) => [`nodeAddressAutodetection${family}`, { kubernetes: 'NodeInternalIP' }]),
    ),
    ...network,
    bgp: needsBgp ? 'Enabled' : (network.bgp ?? 'Disabled'),
  };
  const dataplane =
    spec.network.withoutKubeProxy === true ? 'BPF' : spec.kubeProxy.mode === 'nftables' ? 'Nftables' : 'Iptables';
  return [
    `# The pools must lie within spec.network.podSubnet.${needsBgp ? '' : ' VXLAN needs no BGP, and works in routed networks and clouds.'}`,
    ipPools.length === 0 ? 'ipPools: []' : 'ipPools:',
    ...ipPools.map((pool) => `  - ${flow(pool)}`),
    ...Object.entries(fields).map(([name, value]) => `${name}: ${flow(value)}`),
    '# The data plane must fit the mode of kube-proxy: Iptables, Nftables, or BPF without kube-proxy.',
    `linuxDataplane: ${dataplane}`,
  ];
}

/** Calico needs the endpoint without kube-proxy, and gains the health checks of a local load balancer. Otherwise it uses the API's Service, which never changes. */
function endpointLines({ spec }: ClusterConfig, endpoint: string): string[] {
  if (spec.network.withoutKubeProxy !== true && spec.controlPlane?.loadBalancer?.kind !== 'local') return [];
  const { host, port = 6443 } = parseEndpoint(endpoint) ?? {};
  return [
    '# Calico’s pods on the host network reach the API here. They start before CoreDNS, so they use the machine’s DNS.',
    `kubernetesServiceEndpoint: { host: "${host}", port: "${port}" }`,
    'dnsPolicy: Default',
  ];
}
