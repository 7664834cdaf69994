import type { Description } from '../../adoption/describe.ts';
import { controllerOf, listedIn } from '../../adoption/draft.ts';
import { installerOf } from '../../adoption/refusals.ts';
import { componentFields, staticPodComponents } from '../../desired/components.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { Finding } from '../../model/finding.ts';
import { addedFlags } from '../../state/adoption/adopted-kubelet.ts';
import type { Hold } from '../../state/adoption/holds.ts';

/** The summary that `keelson adopt` shows before it asks the user to confirm the adoption. It contains the names of settings, but never their values. */
export interface AdoptionProposal {
  cluster: string;
  kubernetesVersion: string;
  topology: 'stacked' | 'external';
  /** The installer found in the cluster, such as Kubespray or KubeOne; null if none was found. */
  installer: string | null;
  hosts: readonly { name: string; role: string }[];
  /** The Nodes that cluster.yaml does not list. keelson leaves them alone. */
  leftOut: readonly { name: string; because: string }[];
  /** Whether an API server has answered. If not, keelson knows only the workers that the user has named. */
  sawNodes: boolean;
  /**
   * The settings that differ from kubeadm's defaults, and are kept in cluster.yaml or in a patch. `what` names a group of them, such as `flags of etcd`. `host`
   * is absent if they apply to all machines.
   */
  kept: readonly { what: string; host?: string; names: readonly string[] }[];
  /**
   * The number of verified static pod manifests. For each one, a kubeadm dry run with the new configuration files has reproduced the manifest on the machine.
   */
  proven: number;
  /** The settings that the cluster may keep although no new cluster would get them, and those that the first apply resets. */
  warnings: readonly Finding[];
  files: { configuration: string; patches: string | null; vault: string; backup: string | null };
}

export interface AdoptionReport extends AdoptionProposal {
  /** The path of the age identity, if keelson has just created it. */
  identityMade: string | null;
  holds: readonly Hold[];
  /** A preview of the first `keelson apply`: its number of steps and the titles of those that restart something, or its refusals. */
  firstApply: { steps: number; disruptive: readonly string[] } | { refusals: readonly Finding[] };
  /** False if no API server has answered for the preview. `holds` and `firstApply` may then lack something. */
  isPreviewComplete: boolean;
}

export function proposalOf(survey: Survey, described: Description, files: AdoptionProposal['files']): AdoptionProposal {
  const { metadata, spec } = described.config;
  const others = survey.machines.filter(({ id }) => !spec.hosts.some(({ name }) => name === id));
  return {
    cluster: metadata.name,
    kubernetesVersion: spec.kubernetesVersion,
    topology: spec.etcd.topology,
    installer: installerOf(survey),
    hosts: spec.hosts.map(({ name, roles }) => ({ name, role: roles[0] ?? 'worker' })),
    leftOut: others.map((one) => ({
      name: one.id,
      because:
        controllerOf(one) === null && one.seen.is === 'unknown' ? one.seen.because : `${controllerOf(one)} manages it`,
    })),
    sawNodes: survey.api.is === 'known',
    kept: keptIn(survey, described),
    proven: described.proven,
    warnings: described.warnings,
    files,
  };
}

function keptIn(survey: Survey, { config: { spec }, patched }: Description): AdoptionProposal['kept'] {
  const flags = (entries: readonly { name: string; value?: string | undefined }[] = []) => [
    ...new Set(entries.map(({ name, value }) => (value === undefined ? `no --${name}` : `--${name}`))),
  ];
  const owners = [...staticPodComponents.map((pod) => [pod, componentFields[pod]] as const), ['etcd', 'etcd'] as const];
  return [
    ...owners.flatMap(([pod, of]) => [
      { what: `flags of ${pod}`, names: flags((of === 'etcd' ? spec.etcd : spec.controlPlane?.[of])?.extraArgs) },
      ...spec.hosts.map(({ name, extraArgs }) => ({
        what: `flags of ${pod}`,
        host: name,
        names: flags(extraArgs?.[of]),
      })),
      {
        what: `volumes of ${pod}`,
        names: of === 'etcd' ? [] : (spec.controlPlane?.[of].extraVolumes ?? []).map(({ hostPath }) => hostPath),
      },
    ]),
    { what: 'version of etcd, also through upgrades', names: [spec.etcd.imageTag ?? []].flat() },
    { what: 'version of etcd, until an upgrade', names: [spec.etcd.adoptedImage?.tag ?? []].flat() },
    { what: 'SANs of kube-apiserver', names: spec.controlPlane?.apiServer.certSANs ?? [] },
    { what: 'SANs of etcd', names: [...new Set([...spec.etcd.serverCertSANs, ...spec.etcd.peerCertSANs])] },
    { what: 'kubelet settings', names: Object.keys(spec.kubelet) },
    ...spec.hosts.map(({ name, kubelet = {} }) => ({
      what: 'kubelet settings',
      host: name,
      names: Object.keys(kubelet),
    })),
    ...listedIn(survey).map(({ id, role, seen }) => ({
      what: 'kubelet flags of 10-kubeadm.conf',
      host: id,
      names: role === 'etcd' ? [] : addedFlags(seen.packagedDropIn),
    })),
    ...[...patched].map(([what, names]) => ({ what, names })),
  ].filter(({ names }) => names.length > 0);
}
