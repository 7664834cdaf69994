import { minorOf } from '../model/version.ts';

/**
 * The feature gates that a minor version has locked, by the value to which they are locked. A program does not start if it
 * is given the other value. Source: `lockToDefault` in Kubernetes'
 * test/compatibility_lifecycle/reference/versioned_feature_list.yaml.
 */
const locked: Readonly<Record<number, { on: string; off?: string }>> = {
  34: {
    on: `AnonymousAuthConfigurableEndpoints APIServerTracing AuthorizeNodeWithSelectors AuthorizeWithSelectors
    ConsistentListFromCache JobPodReplacementPolicy KubeletCgroupDriverFromCRI KubeletTracing
    MultiCIDRServiceAllocator NodeSwap OrderedNamespaceDeletion PodLifecycleSleepAction
    PodLifecycleSleepActionAllowZero RecoverVolumeExpansionFailure RelaxedDNSSearchValidation
    RelaxedEnvironmentVariableValidation ResilientWatchCacheInitialization SchedulerQueueingHints
    SeparateTaintEvictionController StreamingCollectionEncodingToJSON StreamingCollectionEncodingToProtobuf
    StructuredAuthenticationConfiguration WinDSR WinOverlay`,
  },
  35: {
    on: `AggregatedDiscoveryRemoveBetaType DisableAllocatorDualWrite DynamicResourceAllocation ExecProbeTimeout
    ImageMaximumGCAge InPlacePodVerticalScaling JobManagedBy PodObservedGenerationTracking
    PreferSameTrafficDistribution SupplementalGroupsPolicy SystemdWatchdog`,
    off: `AllowOverwriteTerminationGracePeriodSeconds`,
  },
  36: {
    on: `CSIServiceAccountTokenSecrets DeclarativeValidation DisableNodeKubeProxyVersion DRAAdminAccess
    ExternalServiceAccountTokenSigner ImageVolume KubeletFineGrainedAuthz KubeletPodResourcesDynamicResources
    KubeletPodResourcesGet KubeletPSI MutableCSINodeAllocatableCount NodeLogQuery ProcMountType
    SELinuxChangePolicy SELinuxMountReadWriteOncePod UserNamespacesSupport VolumeAttributesClass`,
    off: `GitRepoVolumeDriver SeparateCacheWatchRPC`,
  },
};

export interface LockedGate {
  name: string;
  value: boolean;
  /** The first minor version in which the gate is locked. */
  since: number;
}

/** Returns the feature gates that v1.33 could still switch, and that this version has locked. */
export function lockedIn(version: string): readonly LockedGate[] {
  return Object.entries(locked)
    .filter(([since]) => Number(since) <= minorOf(version))
    .flatMap(([since, { on, off = '' }]) => {
      const gates = (names: string, value: boolean) =>
        (names.match(/\w+/g) ?? []).map((name) => ({ name, value, since: Number(since) }));
      return [...gates(on, true), ...gates(off, false)];
    });
}
