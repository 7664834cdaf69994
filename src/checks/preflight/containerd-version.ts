import { bundleIn, programOf } from '../../desired/bundle.ts';
import { advisedContainerd, OLDEST_CONTAINERD } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { keepsRuntime } from '../../state/adoption/adopted-software.ts';
import { factIfKnown } from '../../state/fact.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { sanitizedLine } from '../text.ts';
import { ofEachKubelet } from './types.ts';

const ADVICE = {
  bundle: 'Make the bundle again with a newer containerd: keelson bundle create.',
  packages: 'Make a bundle with keelson bundle create, and name it in spec.software.containerdFrom.',
  preinstalled: 'Install a newer containerd on the machine.',
};

/** Checks containerd's version on each node. Skipped when an upgrade is pending, because the upgrade checks report the same finding. */
export const containerdVersion = ofEachKubelet('check.runtime', ({ id, node, view }) =>
  node === null || versionChangeOf(view) !== null ? [] : oldContainerd(view, id),
);

/**
 * Finds a containerd that is too old for the Kubernetes version in cluster.yaml. This is an error if the kubelet would not start, and a warning if the
 * containerd project does not support the combination. If containerd comes from a bundle, the bundle's version is checked.
 */
export function oldContainerd(view: View, host: HostId): readonly Finding[] {
  const { config } = view.desired;
  const software = keepsRuntime(view, host) ? ({ source: 'preinstalled' } as const) : view.desired.software;
  const bundle = bundleIn(software);
  const installed = factIfKnown(view.facts, host, 'tools')?.get('containerd');
  const version = ((bundle === undefined ? undefined : programOf(bundle.manifest, 'containerd')) ?? installed)?.version;
  const { kubernetesVersion } = config.spec;
  const advised = advisedContainerd(kubernetesVersion);
  if (version === undefined || compareVersions(version, advised) >= 0) return [];
  const starts = compareVersions(version, OLDEST_CONTAINERD) >= 0;
  const why = starts
    ? `its project supports only ${advised} and later with Kubernetes ${kubernetesVersion}`
    : `the kubelet of ${kubernetesVersion} needs ${OLDEST_CONTAINERD} or later`;
  const action = ADVICE[bundle === undefined ? software.source : 'bundle'];
  return [
    finding(
      'check.runtime',
      starts ? 'warning' : 'error',
      `containerd on ${host} is ${sanitizedLine(version)}, and ${why}`,
      {
        host,
        action,
      },
    ),
  ];
}
