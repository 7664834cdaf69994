import { type FieldProblem, fieldChecker } from './component-fields.ts';

/** Checks a field of kube-proxy's configuration. The known fields are those of kubeproxy.config.k8s.io/v1alpha1 in all supported versions. */
const check = fieldChecker('KubeProxyConfiguration', 'mode', {
  'true or false': `bindAddressHardFail conntrack.tcpBeLiberal enableProfiling iptables.localhostNodePorts iptables.masqueradeAll
    ipvs.strictARP logging.options.json.splitStream logging.options.text.splitStream nftables.masqueradeAll windowsRunAsService
    winkernel.enableDSR winkernel.forwardHealthCheckVip`,
  'a whole number': `conntrack.maxPerCore conntrack.min iptables.masqueradeBit logging.verbosity nftables.masqueradeBit oomScoreAdj`,
  text: `bindAddress clusterCIDR detectLocal.bridgeInterface detectLocal.interfaceNamePrefix detectLocalMode healthzBindAddress
    hostnameOverride ipvs.scheduler logging.format metricsBindAddress mode portRange showHiddenMetricsForVersion winkernel.networkName
    winkernel.rootHnsEndpointName winkernel.sourceVip`,
  'a duration': `configSyncPeriod conntrack.tcpCloseWaitTimeout conntrack.tcpEstablishedTimeout conntrack.udpStreamTimeout
    conntrack.udpTimeout iptables.minSyncPeriod iptables.syncPeriod ipvs.minSyncPeriod ipvs.syncPeriod ipvs.tcpFinTimeout ipvs.tcpTimeout
    ipvs.udpTimeout nftables.minSyncPeriod nftables.syncPeriod`,
  'a list': 'ipvs.excludeCIDRs logging.vmodule nodePortAddresses',
  'a map': `clientConnection conntrack detectLocal featureGates iptables ipvs logging logging.options logging.options.json
    logging.options.text nftables winkernel`,
  anything: 'logging.flushFrequency logging.options.json.infoBufferSize logging.options.text.infoBufferSize',
});

/**
 * Returns why kube-proxy could not read the field; null when it can. A name such as `enabled` or `skip` gets special advice, because the user probably wants to
 * switch kube-proxy off.
 */
export function kubeProxyFieldProblem(name: string, value: unknown): FieldProblem | null {
  const found = check(name, value);
  if (found === null || !/^(?:enabled?|disabled?|skip\w*|replace\w*)$/i.test(name)) return found;
  return { ...found, action: 'for a cluster without kube-proxy set spec.network.withoutKubeProxy: true' };
}
