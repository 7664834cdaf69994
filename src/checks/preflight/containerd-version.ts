import { bundleIn, programOf } from '../../desired/bundle.ts';
import { advisedContainerd, OLDEST_CONTAINERD } from '../../desired/kubernetes-versions.ts';
import type { View } from '../../facts/types.ts';
import { componentVersions } from '../../model/components.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, isSameMinor } from '../../model/version.ts';
import { keepsRuntime } from '../../state/adoption/adopted-software.ts';
import { factIfKnown } from '../../state/fact.ts';
import { versionChangeOf } from '../../state/software/upgrade.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import { ARCHITECTURES } from './platform.ts';
import { ofEachKubelet } from './types.ts';

/** Returns the advice for each source of software. `architecture` is that of `uname -m`. */
function adviceFor(architecture = '') {
  const create = `keelson bundle create${ARCHITECTURES[architecture] === 'arm64' ? ' --arch arm64' : ''}`;
  return {
    bundle: `Make the bundle again with a newer containerd: ${create}.`,
    packages: `Run ${create} --out ./containerd in the directory of cluster.yaml, and set spec.software.containerdFrom to ./containerd. apply then installs containerd ${componentVersions.containerd}.`,
    preinstalled: 'Install a newer containerd on the machine.',
  };
}

/** Matches apt's `Inst containerd (1.7.24~ds1-6 …)`, and the row ` containerd.io x86_64 1.7.27-3.1.el9` of dnf's table. A version may have an epoch. */
const OFFERED = /^(?:Inst)? containerd(?:\.io)?\s+(?:\S+\s+)?\(?(?:\d+:)?(\d+\.\d+\.\d+)/m;

/** Checks containerd's version on each node. Skipped when an upgrade is pending, because the upgrade checks report the same finding. */
export const containerdVersion = ofEachKubelet('check.runtime', ({ id, node, view, preflight }) =>
  node === null || versionChangeOf(view) !== null
    ? []
    : oldContainerd(view, id, OFFERED.exec(preflight.packages?.install ?? '')?.[1]),
);

/**
 * Finds a containerd that is too old for the Kubernetes version in cluster.yaml. This is an error if the kubelet would not start, and a warning if the
 * containerd project does not support the combination. If containerd comes from a bundle, the bundle's version is checked. `offered` is the
 * version that the package manager would install on a machine without containerd.
 */
export function oldContainerd(view: View, host: HostId, offered?: string): readonly Finding[] {
  const { config } = view.desired;
  const software = keepsRuntime(view, host) ? ({ source: 'preinstalled' } as const) : view.desired.software;
  const bundle = bundleIn(software);
  const installed = factIfKnown(view.facts, host, 'tools')?.get('containerd');
  const present = ((bundle === undefined ? undefined : programOf(bundle.manifest, 'containerd')) ?? installed)?.version;
  const version = present ?? offered;
  if (version === undefined) return [];
  const { kubernetesVersion } = config.spec;
  const advised = advisedContainerd(kubernetesVersion);
  const oldest = advised.find((one) => isSameMinor(one, version)) ?? advised.at(-1) ?? OLDEST_CONTAINERD;
  if (compareVersions(version, oldest) >= 0) return [];
  const starts = compareVersions(version, OLDEST_CONTAINERD) >= 0;
  const supported =
    advised.length === 1
      ? `${oldest} and later`
      : joinWords(
          advised.map((one) => `${one}+`),
          advised.length,
        );
  const why = starts
    ? `its project supports only ${supported} with Kubernetes ${kubernetesVersion}`
    : `the kubelet of ${kubernetesVersion} needs ${OLDEST_CONTAINERD} or later`;
  const has = present === undefined ? `${host} would get containerd` : `containerd on ${host} is`;
  const action = adviceFor(factIfKnown(view.facts, host, 'machine')?.architecture)[
    bundle === undefined ? software.source : 'bundle'
  ];
  return [
    finding('check.runtime', starts ? 'warning' : 'error', `${has} ${sanitizedLine(version)}, and ${why}`, {
      host,
      action,
    }),
  ];
}
