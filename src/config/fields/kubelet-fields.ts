import { isMap } from '../../model/fields.ts';
import { fieldChecker } from './component-fields.ts';

/** Returns why the kubelet could not read a field. The fields are those of kubelet.config.k8s.io/v1beta1 in all supported versions. */
export const kubeletFieldProblem = fieldChecker('KubeletConfiguration', 'maxPods', {
  'true or false': `cgroupsPerQOS cpuCFSQuota enableContentionProfiling enableControllerAttachDetach enableDebugFlagsHandler
    enableDebuggingHandlers enableProfilingHandler enableServer enableSystemLogHandler enableSystemLogQuery failCgroupV1 failSwapOn
    kernelMemcgNotification localStorageCapacityIsolation makeIPTablesUtilChains mergeDefaultEvictionSettings protectKernelDefaults
    registerNode rotateCertificates runOnce seccompDefault serializeImagePulls serverTLSBootstrap singleProcessOOMKill
    logging.options.json.splitStream logging.options.text.splitStream`,
  'a whole number': `containerLogMaxFiles containerLogMaxWorkers eventBurst eventRecordQPS evictionMaxPodGracePeriod healthzPort
    imageGCHighThresholdPercent imageGCLowThresholdPercent iptablesDropBit iptablesMasqueradeBit kubeAPIBurst kubeAPIQPS maxOpenFiles
    maxParallelImagePulls maxPods nodeLeaseDurationSeconds nodeStatusMaxImages oomScoreAdj podPidsLimit podsPerCore port readOnlyPort
    registryBurst registryPullQPS logging.verbosity tracing.samplingRatePerMillion userNamespaces.idsPerPod`,
  'a number': 'memoryThrottlingFactor',
  text: `address cgroupDriver cgroupRoot clientCertificateKeyAlgorithm clusterDomain configMapAndSecretChangeDetectionStrategy containerLogMaxSize
    containerRuntimeEndpoint contentType cpuManagerPolicy hairpinMode healthzBindAddress imagePullCredentialsVerificationPolicy
    imageServiceEndpoint kubeReservedCgroup kubeletCgroups memoryManagerPolicy memoryReservationPolicy podCIDR podLogsDir providerID
    reservedSystemCPUs resolvConf serverCertificateKeyAlgorithm showHiddenMetricsForVersion staticPodPath staticPodURL systemCgroups systemReservedCgroup tlsCertFile
    tlsMinVersion tlsPrivateKeyFile topologyManagerPolicy topologyManagerScope volumePluginDir
    logging.format memorySwap.swapBehavior tracing.endpoint`,
  'a duration': `containerLogMonitorInterval cpuCFSQuotaPeriod cpuManagerReconcilePeriod evictionPressureTransitionPeriod
    fileCheckFrequency httpCheckFrequency imageMaximumGCAge imageMinimumGCAge nodeStatusReportFrequency nodeStatusUpdateFrequency
    runtimeRequestTimeout shutdownGracePeriod shutdownGracePeriodCriticalPods streamingConnectionIdleTimeout syncFrequency
    volumeStatsAggPeriod crashLoopBackOff.maxContainerRestartPeriod`,
  'a list': `allowedUnsafeSysctls clusterDNS enforceNodeAllocatable preloadedImagesVerificationAllowlist registerWithTaints
    reservedMemory shutdownGracePeriodByPodPriority tlsCipherSuites tlsCurvePreferences logging.vmodule`,
  'a map': `authentication authorization crashLoopBackOff featureGates logging logging.options logging.options.json logging.options.text
    memorySwap staticPodURLHeader tracing userNamespaces`,
  'a map of text': `cpuManagerPolicyOptions defaultPodSysctls evictionHard evictionMinimumReclaim evictionSoft evictionSoftGracePeriod kubeReserved
    qosReserved systemReserved topologyManagerPolicyOptions`,
  anything: 'logging.flushFrequency logging.options.json.infoBufferSize logging.options.text.infoBufferSize',
});

/**
 * Kubelet fields that are not pointers in Go, so that `false` and 0 are the same as a missing value. An empty string is the same as a missing value in every
 * field except resolvConf.
 */
const notPointers = new Set(
  `enableContentionProfiling kernelMemcgNotification protectKernelDefaults rotateCertificates runOnce serverTLSBootstrap eventBurst
  evictionMaxPodGracePeriod kubeAPIBurst maxOpenFiles maxPods nodeLeaseDurationSeconds podsPerCore port readOnlyPort registryBurst`.split(
    /\s+/,
  ),
);
const structs = new Set(['logging', 'memorySwap']);

/** Whether kubeadm omits a field when it writes the configuration, because Go treats its value as missing. */
export function isLeftOut([name = '', ...deeper]: readonly string[], value: unknown): boolean {
  if (value === '') return name !== 'resolvConf' && (deeper.length === 0 || structs.has(name));
  if (value === false || value === 0) return deeper.length === 0 ? notPointers.has(name) : structs.has(name);
  return Array.isArray(value) ? value.length === 0 : isMap(value) && Object.keys(value).length === 0;
}
