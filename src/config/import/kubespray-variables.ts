import { DERIVED_VALUES } from '../cilium.ts';
import { LOCAL_DNS } from '../fields/addons.ts';
import {
  ADDON,
  API,
  all,
  audit,
  boolean,
  CLOUD,
  CONTROLLERS,
  commandLine,
  DUAL_STACK,
  each,
  everywhere,
  fields,
  flag,
  flags,
  gates,
  ifOn,
  imageRepository,
  kubeletFlag,
  labels,
  number,
  OF_IPVS,
  only,
  proxyMode,
  type Rule,
  SCHEDULER,
  subnets,
  type Table,
  taints,
  text,
  to,
  turnsOn,
  unlessOff,
  unprotected,
  used,
  version,
  volumes,
  why,
  withoutKubeProxy,
} from './rules.ts';
import { at, isEmpty, isOff, isOn, keyOf, type Setting, textOf } from './setting.ts';

// The meaning of Kubespray's variables. Its templates are the source: kubeadm-config.v1beta4.yaml.j2, kubelet-config.v1beta1.yaml.j2 and Cilium's values.yaml.j2.

/** The defaults of Kubespray that differ from keelson's, and that a cluster's workloads or its protection depend on. */
export const DEFAULTS = {
  kube_network_plugin: 'calico',
  kube_pods_subnet: '10.233.64.0/18',
  kube_service_addresses: '10.233.0.0/18',
  kube_pods_subnet_ipv6: 'fd85:ee78:d8a6:8607::1:0000/112',
  kube_service_addresses_ipv6: 'fd85:ee78:d8a6:8607::1000/116',
  kube_network_node_prefix_ipv6: 120,
  cluster_name: 'cluster.local',
  dns_domain: '{{ cluster_name }}',
  kube_proxy_mode: 'ipvs',
  enable_nodelocaldns: true,
  kube_profiling: false,
  kube_encryption_resources: ['secrets'],
  kube_cpu_reserved: '100m',
  kube_memory_reserved: '256Mi',
  kube_ephemeral_storage_reserved: '500Mi',
  kube_pid_reserved: 1000,
  system_cpu_reserved: '500m',
  system_memory_reserved: '512Mi',
  system_ephemeral_storage_reserved: '500Mi',
  system_pid_reserved: 1000,
  kubelet_shutdown_grace_period: '60s',
  kubelet_shutdown_grace_period_critical_pods: '20s',
  kubelet_swap_behavior: 'LimitedSwap',
  etcd_heartbeat_interval: 250,
  etcd_election_timeout: 5000,
  cilium_encryption_type: 'ipsec',
  cilium_enable_hubble: false,
  cilium_ipam_mode: 'cluster-pool',
};

const ACCOUNT = why('is not used: keelson logs in with a key, and asks for the password of sudo');
/** The rule for a variable that Kubespray ignores, because of another one. */
const idle: Rule = (setting, draft) =>
  setting.line === 0 ? undefined : draft.leave(setting, 'has no effect, because of another variable', 'none');
const STRICTER = 'is not possible: keelson’s kubelets always authenticate and authorise requests';

export const HOST: Table = {
  ansible_user: 'ssh.user',
  ansible_ssh_user: 'ssh.user',
  ansible_port: to('ssh.port', number),
  ansible_ssh_port: to('ssh.port', number),
  ansible_ssh_private_key_file: 'ssh.identityFile',
  ansible_private_key_file: 'ssh.identityFile',
  ansible_become: used,
  ansible_password: ACCOUNT,
  ansible_ssh_pass: ACCOUNT,
  ansible_become_password: ACCOUNT,
  ansible_become_pass: ACCOUNT,
  ansible_ssh_common_args: why('has options of ssh; write them to ssh_config, or a jump host to spec.ssh.proxyJump'),
  etcd_member_name: why('is not used: a member of etcd has the name of its machine'),
};

/** Applies `rule` to a list or a mapping. Kubespray ignores these variables if they are text. */
function ifCollection(rule: Rule): Rule {
  const ignored = why('is text, which Kubespray ignores here');
  return (setting, ...rest) => (typeof setting.value === 'object' ? rule : ignored)(setting, ...rest);
}

export const NODE: Table = {
  node_labels: ifCollection(labels),
  node_taints: ifCollection(taints),
  additional_sysctl: each((entry, draft, host) => {
    const [name, value] = [textOf(at(entry, 'name')), at(entry, 'value')];
    draft.propose({ path: [...host, 'sysctls', name], value: textOf(value), from: entry });
  }),
  kubelet_custom_flags: (setting, draft, host) => {
    for (const one of commandLine(setting, draft)) kubeletFlag(one, draft, host);
  },
  kubelet_authentication_token_webhook: only(true, STRICTER),
  kubelet_authorization_mode_webhook: only(true, STRICTER),
  kubelet_systemd_hardening: ifOn(unprotected('limits who can reach the kubelets; use a firewall')),
};

type Convert = (value: unknown, setting: Setting) => unknown;
const same: Convert = (value) => value;

/** The variables that each set one field of KubeletConfiguration. */
const KUBELET: Readonly<Record<string, readonly [string, Convert]>> = {
  kubelet_max_pods: ['maxPods', number],
  kubelet_pod_pids_limit: ['podPidsLimit', number],
  kubelet_cpu_manager_policy: ['cpuManagerPolicy', same],
  kubelet_cpu_manager_policy_options: ['cpuManagerPolicyOptions', text],
  kubelet_topology_manager_policy: ['topologyManagerPolicy', same],
  kubelet_topology_manager_scope: ['topologyManagerScope', same],
  kubelet_shutdown_grace_period: ['shutdownGracePeriod', same],
  kubelet_shutdown_grace_period_critical_pods: ['shutdownGracePeriodCriticalPods', same],
  kubelet_logfiles_max_size: ['containerLogMaxSize', same],
  kubelet_logfiles_max_nr: ['containerLogMaxFiles', number],
  kubelet_status_update_frequency: ['nodeStatusUpdateFrequency', same],
  kubelet_streaming_connection_idle_timeout: ['streamingConnectionIdleTimeout', same],
  kubelet_image_gc_high_threshold: ['imageGCHighThresholdPercent', number],
  kubelet_image_gc_low_threshold: ['imageGCLowThresholdPercent', number],
  kubelet_max_parallel_image_pulls: ['maxParallelImagePulls', number],
  kubelet_event_record_qps: ['eventRecordQPS', number],
  kubelet_fail_swap_on: ['failSwapOn', boolean],
  kubelet_swap_behavior: ['memorySwap.swapBehavior', same],
  kubelet_fail_cgroup_v1: ['failCgroupV1', boolean],
  kubelet_seccomp_default: ['seccompDefault', boolean],
  kubelet_protect_kernel_defaults: ['protectKernelDefaults', boolean],
  kubelet_make_iptables_util_chains: ['makeIPTablesUtilChains', boolean],
  kubelet_rotate_certificates: ['rotateCertificates', boolean],
  kube_read_only_port: ['readOnlyPort', number],
  kube_resolv_conf: ['resolvConf', same],
  eviction_hard: ['evictionHard', text],
  tls_min_version: ['tlsMinVersion', same],
  tls_cipher_suites: ['tlsCipherSuites', same],
  ...Object.fromEntries(
    ['kube', 'system'].flatMap((scope) =>
      ['cpu', 'memory', 'ephemeral-storage', 'pid'].map((resource) => [
        `${scope}_${resource.replace('-', '_')}_reserved`,
        [`${scope}Reserved.${resource}`, text],
      ]),
    ),
  ),
};

/** Returns the rules for a component's feature gates. Its own list replaces `kube_feature_gates`, unless it is empty. */
function gatesOf(variables: Setting, own: string, rule: Rule): Table {
  const list = at(variables, own);
  return list === undefined || isEmpty(list) ? { [own]: used, kube_feature_gates: rule } : { [own]: rule };
}

/** Returns the rules for a node's KubeletConfiguration. A field of `kubelet_config_extra_args` replaces the whole field of the other variables. */
export function kubeletTable(variables: Setting): Table {
  const rules = Object.entries(KUBELET).map(([name, [field, convert]]) => {
    const isReplaced = at(variables, `kubelet_config_extra_args.${field.split('.')[0]}`) !== undefined;
    const isIdle = isReplaced || (name === 'kubelet_swap_behavior' && !isOff(at(variables, 'kubelet_fail_swap_on')));
    return [name, isIdle ? idle : fields(`kubelet.${field}`, convert)];
  });
  return {
    kubelet_config_extra_args: fields('kubelet'),
    ...Object.fromEntries(rules),
    ...gatesOf(variables, 'kubelet_feature_gates', gates('kubelet.featureGates')),
  };
}

const PROXY: Table = {
  kube_proxy_mode: proxyMode,
  kube_proxy_strict_arp: ifOn(OF_IPVS),
  kube_proxy_scheduler: OF_IPVS,
  kube_proxy_exclude_cidrs: OF_IPVS,
  kube_proxy_masquerade_all: turnsOn('kubeProxy.iptables.masqueradeAll', true),
  kube_proxy_metrics_bind_address: 'kubeProxy.metricsBindAddress',
  kube_proxy_healthz_bind_address: 'kubeProxy.healthzBindAddress',
  kube_proxy_nodeport_addresses: fields('kubeProxy.nodePortAddresses'),
  kube_proxy_conntrack_max_per_core: to('kubeProxy.conntrack.maxPerCore', number),
  kube_proxy_conntrack_min: to('kubeProxy.conntrack.min', number),
};

/** Returns the table itself if `isActive` is true. Otherwise its variables have no effect. */
function provided(isActive: boolean, table: Table): Table {
  return isActive ? table : Object.fromEntries(Object.keys(table).map((name) => [name, idle]));
}

export function proxyTable(variables: Setting, hasProxy: boolean): Table {
  const own = gatesOf(variables, 'kube_proxy_feature_gates', gates('kubeProxy.featureGates'));
  return hasProxy ? { ...PROXY, ...own } : provided(false, PROXY);
}

const mirrors = each((registry, draft, base) => {
  const servers = at(registry, 'mirrors')?.parts ?? [];
  const value = { name: at(registry, 'prefix')?.value, mirrors: servers.map((mirror) => at(mirror, 'host')?.value) };
  for (const part of [...registry.parts, ...servers.flatMap(({ parts }) => parts)])
    if (!['prefix', 'mirrors', 'host'].includes(keyOf(part))) draft.leaveRest(part);
  to('registries.+', () => value)(registry, draft, base);
});

const isReadOnly = (volume: Setting) =>
  at(volume, 'readOnly') === undefined ? !isOn(at(volume, 'writable')) : isOn(at(volume, 'readOnly'));
const ADMISSION = unprotected('needs an AdmissionConfiguration in spec.controlPlane.files; see also spec.hardening');
const OWN_KEY = why('is not used: keelson chooses the cipher, and makes a new key');

/** The rules for cluster-wide variables. The lists of flags come first, because they override the variables for single flags. */
const CLUSTER: Table = {
  kube_version: version,
  dns_domain: 'network.dnsDomain',
  cluster_name: used,
  dns_mode: only('coredns', 'is not possible: keelson installs one CoreDNS'),
  kube_kubeadm_apiserver_extra_args: flags(API),
  kube_kubeadm_controller_extra_args: flags(CONTROLLERS),
  kube_kubeadm_scheduler_extra_args: flags(SCHEDULER),
  apiserver_extra_volumes: volumes(API, isReadOnly),
  controller_manager_extra_volumes: volumes(CONTROLLERS, isReadOnly),
  scheduler_extra_volumes: volumes(SCHEDULER, isReadOnly),
  kube_apiserver_port: to('controlPlane.apiServerPort', number),
  supplementary_addresses_in_ssl_keys: each(to(`${API}.certSANs.+`)),
  kube_apiserver_node_port_range: flag(API, 'service-node-port-range'),
  kube_apiserver_enable_admission_plugins: flag(API, 'enable-admission-plugins'),
  kube_apiserver_disable_admission_plugins: flag(API, 'disable-admission-plugins'),
  kube_apiserver_admission_control_config_file: ifOn(ADMISSION),
  kube_apiserver_admission_event_rate_limits: unlessOff(ADMISSION),
  kube_apiserver_request_timeout: flag(API, 'request-timeout'),
  kube_apiserver_service_account_lookup: flag(API, 'service-account-lookup'),
  kube_apiserver_pod_eviction_not_ready_timeout_seconds: flag(API, 'default-not-ready-toleration-seconds'),
  kube_apiserver_pod_eviction_unreachable_timeout_seconds: flag(API, 'default-unreachable-toleration-seconds'),
  kube_api_runtime_config: flag(API, 'runtime-config'),
  kube_api_aggregator_routing: ifOn(flag(API, 'enable-aggregator-routing')),
  kube_api_anonymous_auth: (setting, ...rest) =>
    (isOn(setting) ? used : unprotected('closes anonymous access, which probes and joins need'))(setting, ...rest),
  remove_anonymous_access: ifOn(unprotected('closes anonymous access, which probes and joins need')),
  authorization_modes: flag(API, 'authorization-mode'),
  event_ttl_duration: flag(API, 'event-ttl'),
  kubelet_preferred_address_types: flag(API, 'kubelet-preferred-address-types'),
  kube_controller_manager_bind_address: flag(CONTROLLERS, 'bind-address'),
  kube_controller_node_monitor_grace_period: flag(CONTROLLERS, 'node-monitor-grace-period'),
  kube_controller_node_monitor_period: flag(CONTROLLERS, 'node-monitor-period'),
  kube_controller_terminated_pod_gc_threshold: flag(CONTROLLERS, 'terminated-pod-gc-threshold'),
  kube_scheduler_bind_address: flag(SCHEDULER, 'bind-address'),
  kube_profiling: (setting, ...rest) => everywhere('profiling')({ ...setting, value: isOn(setting) }, ...rest),
  tls_min_version: everywhere('tls-min-version'),
  tls_cipher_suites: everywhere('tls-cipher-suites'),
  kubelet_rotate_server_certificates: ifOn(
    all(to('pki.signKubelets', boolean), (setting, ...rest) =>
      flag(API, 'kubelet-certificate-authority')({ ...setting, value: '/etc/kubernetes/pki/ca.crt' }, ...rest),
    ),
  ),
  kubeadm_feature_gates: gates('controlPlane.featureGates'),
  kubeadm_ignore_preflight_errors: each(to('kubeadm.ignorePreflightErrors.+')),
  kube_image_repo: imageRepository,
  kube_encrypt_token: OWN_KEY,
  kube_encryption_algorithm: OWN_KEY,
  auto_renew_certificates: to('pki.autoRenew', boolean),
  kube_cert_validity_period: 'pki.leafValidity',
  kube_ca_cert_validity_period: 'pki.caValidity',
  kube_asymmetric_encryption_algorithm: to('pki.algorithm', (value) => String(value).toLowerCase()),
  container_manager: only('containerd', 'is not possible: keelson installs containerd'),
  containerd_registries_mirrors: mirrors,
  https_proxy: 'proxy.url',
  http_proxy: 'proxy.url',
  no_proxy: each(to('proxy.except.+')),
  additional_no_proxy: each(to('proxy.except.+')),
  cloud_provider: CLOUD,
  external_cloud_provider: CLOUD,
  metrics_server_enabled: turnsOn('addons.+', 'metrics-server'),
  enable_nodelocaldns: turnsOn('addons.+', 'node-local-dns'),
  nodelocaldns_ip: only(LOCAL_DNS, `is always ${LOCAL_DNS}`),
  ...Object.fromEntries(
    ['argocd', 'cert_manager', 'dashboard', 'gateway_api', 'ingress_nginx', 'local_path_provisioner', 'metallb'].map(
      (name) => [`${name}_enabled`, ifOn(ADDON)],
    ),
  ),
};

export function isDualStack(variables: Setting): boolean {
  const hasIpv6 = isOn(at(variables, 'ipv6_stack') ?? at(variables, 'enable_dual_stack_networks'));
  return hasIpv6 && !isOff(at(variables, 'ipv4_stack'));
}

function subnetTable(variables: Setting): Table {
  const isDual = isDualStack(variables);
  const second = (name: string) => (isDual ? at(variables, name) : undefined);
  return {
    enable_dual_stack_networks: isDual ? used : ifOn(DUAL_STACK),
    ipv6_stack: isDual ? used : ifOn(why('is for IPv6 alone; write the addresses and subnets into cluster.yaml')),
    kube_pods_subnet: subnets('podSubnet', second('kube_pods_subnet_ipv6')),
    kube_service_addresses: subnets('serviceSubnet', second('kube_service_addresses_ipv6')),
    kube_network_node_prefix: flag(CONTROLLERS, `node-cidr-mask-size${isDual ? '-ipv4' : ''}`),
    ...provided(isDual, {
      kube_pods_subnet_ipv6: used,
      kube_service_addresses_ipv6: used,
      kube_network_node_prefix_ipv6: flag(CONTROLLERS, 'node-cidr-mask-size-ipv6'),
    }),
  };
}

/** Returns the rules for the cluster-wide variables, given the values of the first control plane. */
export function clusterTable(variables: Setting): Table {
  const has = (name: string) => isOn(at(variables, name));
  const value = (name: string) => at(variables, name)?.value;
  const oidc = ['client_id', 'ca_file', 'username_claim', 'username_prefix', 'groups_claim', 'groups_prefix'];
  const components = { apiserver: API, controller: CONTROLLERS, scheduler: SCHEDULER };
  const ofGates = Object.entries(components).map(([name, component]) =>
    gatesOf(variables, `kube_${name}_feature_gates`, flag(component, 'feature-gates')),
  );
  const common = ofGates.flatMap(({ kube_feature_gates: rule }) => (typeof rule === 'function' ? rule : []));
  return {
    ...CLUSTER,
    ...subnetTable(variables),
    ...Object.assign({}, ...ofGates),
    kube_feature_gates: all(...common),
    kube_encrypt_secret_data: turnsOn('encryption.resources', value('kube_encryption_resources')),
    kube_encryption_resources: has('kube_encrypt_secret_data') ? used : idle,
    kubernetes_audit: ifOn(audit(value('audit_log_maxbackups') ?? 10, value('audit_log_maxsize') ?? 100)),
    ...provided(has('kubernetes_audit'), {
      audit_log_maxbackups: used,
      audit_log_maxsize: used,
      audit_log_maxage: flag(API, 'audit-log-maxage'),
      audit_log_path: why('is not used: the audit log is in /var/log/kubernetes/audit'),
    }),
    kube_pod_security_use_default: ifOn(ADMISSION),
    ...provided(
      has('kube_pod_security_use_default'),
      Object.fromEntries(
        variables.parts
          .map(keyOf)
          .filter((name) => /^kube_pod_security_(?:def|ex)/.test(name))
          .map((name) => [name, ADMISSION]),
      ),
    ),
    kube_oidc_auth: ifOn(used),
    ...provided(has('kube_oidc_auth'), {
      kube_oidc_url: flag(API, 'oidc-issuer-url'),
      ...Object.fromEntries(oidc.map((name) => [`kube_oidc_${name}`, flag(API, `oidc-${name.replace('_', '-')}`)])),
    }),
  };
}

/** The rules for etcd's variables. The values are those of the first member. */
export const ETCD: Table = {
  etcd_data_dir: 'etcd.dataDir',
  etcd_quota_backend_bytes: to('etcd.quotaBackendBytes', number),
  etcd_heartbeat_interval: to('etcd.heartbeatIntervalMs', number),
  etcd_election_timeout: to('etcd.electionTimeoutMs', number),
  etcd_snapshot_count: flag('etcd', 'snapshot-count'),
  etcd_max_request_bytes: flag('etcd', 'max-request-bytes'),
  etcd_compaction_retention: flag('etcd', 'auto-compaction-retention'),
  etcd_metrics: flag('etcd', 'metrics'),
  etcd_log_level: flag('etcd', 'log-level'),
  etcd_listen_metrics_urls: flag('etcd', 'listen-metrics-urls'),
  etcd_cert_alt_names: each(all(to('etcd.serverCertSANs.+'), to('etcd.peerCertSANs.+'))),
  etcd_cert_alt_ips: each(all(to('etcd.serverCertSANs.+'), to('etcd.peerCertSANs.+'))),
};

/** The switches that have the same meaning in Cilium's chart. */
const CILIUM_SWITCHES = {
  cilium_l2announcements: 'l2announcements.enabled',
  cilium_enable_bgp_control_plane: 'bgpControlPlane.enabled',
  cilium_enable_bpf_masquerade: 'bpf.masquerade',
  cilium_enable_host_legacy_routing: 'bpf.hostLegacyRouting',
  cilium_enable_ipv4_masquerade: 'enableIPv4Masquerade',
  cilium_enable_ipv6_masquerade: 'enableIPv6Masquerade',
  cilium_auto_direct_node_routes: 'autoDirectNodeRoutes',
  cilium_enable_bandwidth_manager: 'bandwidthManager.enabled',
  cilium_enable_bandwidth_manager_bbr: 'bandwidthManager.bbr',
  cilium_enable_host_firewall: 'hostFirewall.enabled',
  cilium_policy_audit_mode: 'policyAuditMode',
  cilium_enable_prometheus: 'prometheus.enabled',
  cilium_cni_exclusive: 'cni.exclusive',
  cilium_enable_hubble_ui: 'hubble.ui.enabled',
};

/** Returns the rules for the values of Cilium's chart. `cilium_extra_values` comes first, because it overrides the others. */
export function ciliumTable(variables: Setting): Table {
  const hasWireGuard = at(variables, 'cilium_encryption_type')?.value === 'wireguard';
  const hubble = [
    'hubble.enabled',
    'hubble.relay.enabled',
    ...(at(variables, 'cilium_enable_hubble_ui') ? [] : ['hubble.ui.enabled']),
  ];
  const IPSEC = unprotected(
    'needs a Secret with a key for IPsec; encryption.type: wireguard in cilium.yaml needs none',
  );
  return {
    cilium_extra_values: each((part, ...rest) =>
      (DERIVED_VALUES.includes(keyOf(part)) ? why('follows from cluster.yaml') : fields(keyOf(part)))(part, ...rest),
    ),
    cilium_kube_proxy_replacement: (setting, ...rest) =>
      (isOn(setting) || setting.value === 'strict' ? withoutKubeProxy : used)(setting, ...rest),
    ...Object.fromEntries(Object.entries(CILIUM_SWITCHES).map(([name, field]) => [name, to(field, boolean)])),
    cilium_enable_hubble: all(...hubble.map((field) => to(field, boolean))),
    cilium_hubble_metrics: fields('hubble.metrics.enabled'),
    cilium_encryption_enabled: ifOn(hasWireGuard ? to('encryption.enabled', boolean) : IPSEC),
    ...provided(hasWireGuard && isOn(at(variables, 'cilium_encryption_enabled')), {
      cilium_encryption_type: 'encryption.type',
      cilium_encryption_node_encryption: to('encryption.nodeEncryption', boolean),
    }),
    cilium_tunnel_mode: (setting, ...rest) =>
      (setting.value === 'disabled' ? to('routingMode', () => 'native') : to('tunnelProtocol'))(setting, ...rest),
    cilium_native_routing_cidr: 'ipv4NativeRoutingCIDR',
    cilium_native_routing_cidr_ipv6: 'ipv6NativeRoutingCIDR',
    cilium_loadbalancer_mode: 'loadBalancer.mode',
    cilium_mtu: to('MTU', number),
    cilium_operator_replicas: to('operator.replicas', number),
    cilium_cluster_name: 'cluster.name',
    cilium_cluster_id: to('cluster.id', number),
    cilium_config_extra_vars: fields('extraConfig', text),
    cilium_ipam_mode: only('kubernetes', 'is not used: nodes get their pod addresses from spec.network.podSubnet'),
  };
}
