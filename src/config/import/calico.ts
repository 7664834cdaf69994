import { parsePrefix } from '../fields/prefix.ts';
import { all, boolean, ifOn, number, only, type Rule, type Table, to, turnsOn, used, why } from './rules.ts';
import { at, isOn, type Setting, textOf } from './setting.ts';

// These tables convert the Calico of Kubespray and of k0s. Their fields are those that `calicoValues` takes. No schema checks a chart's values before the
// first `apply`, so the rules here refuse what Calico's operator would.

/** Writes a whole number of this range. 0 stands for the default. */
function between(least: number, most: number, field: string): Rule {
  return (setting, ...rest) => {
    const value = number(setting.value);
    const fits = Number.isInteger(value) && Number(value) >= least && Number(value) <= most;
    const wrong = why(`is no whole number from ${least} to ${most}`);
    (value === 0 ? used : fits ? to(field, number) : wrong)(setting, ...rest);
  };
}

/** Applies the rule that has the setting's value as its key. */
function byValue(rules: Readonly<Record<string, Rule>>): Rule {
  const known = new Map(Object.entries(rules));
  const wrong = why(`is none of ${[...known.keys()].join(', ')}`);
  return (setting, ...rest) => (known.get(textOf(setting)) ?? wrong)(setting, ...rest);
}

const set = (field: string, value: unknown): Rule => to(field, () => value);
const enabled = (_value: unknown, setting: Setting): string => (isOn(setting) ? 'Enabled' : 'Disabled');

type Family = 'V4' | 'V6';

/** Imports the mode of a tunnel. `never` is the rule for a tunnel that is switched off. */
function tunnel(kind: 'IPIP' | 'VXLAN', family: Family, never: Rule): Rule {
  const field = `pools.${family}.encapsulation`;
  return byValue({ Always: set(field, kind), CrossSubnet: set(field, `${kind}CrossSubnet`), Never: never });
}

/** The operator's form of each method of IP_AUTODETECTION_METHOD. */
const METHODS = new Map<string, (argument: string) => object>([
  ['first-found', () => ({ firstFound: true })],
  ['kubernetes-internal-ip', () => ({ kubernetes: 'NodeInternalIP' })],
  ['can-reach=', (canReach) => ({ canReach })],
  ['interface=', (pattern) => ({ interface: pattern.replaceAll(',', '|') })],
  ['skip-interface=', (pattern) => ({ skipInterface: pattern.replaceAll(',', '|') })],
  ['cidr=', (list) => ({ cidrs: list.split(',') })],
]);

function autodetection(family: Family): Rule {
  return (setting, ...rest) => {
    const [, name = '', argument = ''] = /^([a-z-]+(?:=(?=.)|$))(.*)$/.exec(textOf(setting)) ?? [];
    // `$(NODEIP)` is a variable of Kubespray's DaemonSet.
    const method = argument.includes('$(') ? undefined : METHODS.get(name);
    const wrong = why('is no method that Calico’s operator knows; Calico takes the node’s address');
    (method === undefined ? wrong : set(`network.nodeAddressAutodetection${family}`, method(argument)))(
      setting,
      ...rest,
    );
  };
}

function cidr(family: Family): Rule {
  return (setting, ...rest) => {
    const fits = parsePrefix(textOf(setting)) !== null && textOf(setting).includes(':') === (family === 'V6');
    (fits ? to(`pools.${family}.cidr`) : why(`is no IP${family.toLowerCase()} network`))(setting, ...rest);
  };
}

const MTU = between(576, 65_535, 'network.mtu');
const VXLAN_PORT = between(1, 65_535, 'felix.vxlanPort');
const VXLAN_VNI = between(1, 16_777_215, 'felix.vxlanVNI');
const WIREGUARD = turnsOn('felix.wireguardEnabled', true);
const BGP = why('is for BGP peers; list a BGPConfiguration and BGPPeers in spec.addons');

/** Applies `rule` unless the setting has Calico's default, which needs no FelixConfiguration. */
function unless(preset: number, rule: Rule): Rule {
  return (setting, ...rest) => (number(setting.value) === preset ? used : rule)(setting, ...rest);
}

/** Returns the rules for Kubespray's variables. Their source is roles/network_plugin/calico. */
export function kubesprayCalico(variables: Setting): Table {
  const hasIpip = ['Always', 'CrossSubnet'].includes(textOf(at(variables, 'calico_ipip_mode')));
  return {
    calico_ipip_mode: tunnel('IPIP', 'V4', used),
    calico_vxlan_mode: tunnel('VXLAN', 'V4', hasIpip ? used : set('pools.V4.encapsulation', 'None')),
    calico_ipip_mode_ipv6: only('Never', 'is not possible: IP-in-IP carries no IPv6'),
    calico_vxlan_mode_ipv6: tunnel('VXLAN', 'V6', set('pools.V6.encapsulation', 'None')),
    calico_network_backend: byValue({ bird: set('network.bgp', 'Enabled'), vxlan: used, none: used }),
    calico_pool_cidr: cidr('V4'),
    calico_pool_cidr_ipv6: cidr('V6'),
    calico_pool_blocksize: between(20, 32, 'pools.V4.blockSize'),
    calico_pool_blocksize_ipv6: between(116, 128, 'pools.V6.blockSize'),
    nat_outgoing: to('pools.V4.natOutgoing', enabled),
    nat_outgoing_ipv6: to('pools.V6.natOutgoing', enabled),
    calico_veth_mtu: MTU,
    calico_mtu: MTU,
    calico_ip_auto_method: autodetection('V4'),
    calico_ip6_auto_method: autodetection('V6'),
    calico_allow_ip_forwarding: turnsOn('network.containerIPForwarding', 'Enabled'),
    calico_vxlan_port: unless(4789, VXLAN_PORT),
    calico_vxlan_vni: unless(4096, VXLAN_VNI),
    calico_wireguard_enabled: WIREGUARD,
    calico_felix_prometheusmetricsenabled: ifOn(to('felix.prometheusMetricsEnabled', boolean)),
    calico_felix_prometheusmetricsport: unless(9091, between(1, 65_535, 'felix.prometheusMetricsPort')),
    calico_cni_name: only('k8s-pod-network', 'is always k8s-pod-network'),
    calico_datastore: only('kdd', 'is not possible: Calico’s operator keeps its data in the Kubernetes API'),
    calico_version: why('is not used: spec.network.cni.version has the version'),
    typha_enabled: used,
    peer_with_router: ifOn(BGP),
    calico_advertise_cluster_ips: ifOn(BGP),
    calico_advertise_service_external_ips: BGP,
    calico_advertise_service_loadbalancer_ips: BGP,
    global_as_num: BGP,
    peers: BGP,
  };
}

/** Returns the rules for `spec.network.calico` of k0s. */
export function k0sCalico(calico: Setting | undefined): Table {
  const isBird = ['bird', 'ipip'].includes(textOf(at(calico, 'mode')));
  const hasOverlay = at(calico, 'overlay') !== undefined;
  const bird = all(set('network.bgp', 'Enabled'), hasOverlay ? used : set('pools.V4.encapsulation', 'IPIP'));
  return {
    mode: byValue({ vxlan: used, bird, ipip: bird }),
    overlay: tunnel(isBird ? 'IPIP' : 'VXLAN', 'V4', set('pools.V4.encapsulation', 'None')),
    mtu: MTU,
    vxlanPort: unless(4789, VXLAN_PORT),
    vxlanVNI: unless(4096, VXLAN_VNI),
    wireguard: WIREGUARD,
    ipAutodetectionMethod: autodetection('V4'),
    ipV6AutodetectionMethod: autodetection('V6'),
  };
}
