import { patchedKubeletFields } from '../../config/fields/kubeadm-patches.ts';
import { staticPodComponents } from '../../desired/components.ts';
import { signsKubelets } from '../../desired/kubelet-serving.ts';
import { paths } from '../../desired/paths.ts';
import { plainPaths } from '../../desired/release.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import type { Ports } from '../../engine/types.ts';
import { askComponents, componentsOf } from '../../facts/components.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { word } from '../../model/shell-word.ts';
import { runRead } from '../../ports/answer.ts';
import { etcdManifest } from '../../ports/commands/etcd/etcd.ts';
import type { ReadHost } from '../../ports/host.ts';
import { parsedFields } from '../../render/fields.ts';
import { sameManifest } from '../../render/manifest-difference.ts';
import { withPatches } from '../../render/patches.ts';
import { hasForeignKubelet } from '../../state/adoption/adopted.ts';
import { hasPatches, releasedManifest } from '../../state/adoption/release.ts';
import { liveCluster } from '../../state/cluster-view.ts';
import { factOf, textOn } from '../../state/fact.ts';
import { wantedKubeadmConfig } from '../../steps/kubernetes/kubeadm/kubeadm-config-settings.ts';
import { type ListedCertificate, readCertificates } from '../credentials/certificates.ts';
import type { Subject } from '../run/run.ts';

/** The facts that the user needs to run a cluster without keelson. */
export interface Handover {
  /** The tasks that stop when keelson releases the cluster, such as scheduled backups. */
  ends: readonly string[];
  /** The certificate that expires first, among those that no kubelet renews; null if none could be read. */
  firstCertificate: ListedCertificate | null;
  /**
   * The settings of static pods and kubelets that the next `kubeadm upgrade` would drop or add; null if no API server has returned kubeadm-config.
   */
  differences: readonly Finding[] | null;
  /** The commands that upgrade the first control plane and each other node; null for an etcd without Kubernetes. */
  upgrade: { first: string; others: string } | null;
}

/** Reads what the user must know to run the cluster alone after `keelson release`. Changes nothing. */
export async function readHandover(
  context: { subject: Subject; ports: Ports },
  view: View,
  signal: AbortSignal,
): Promise<Handover> {
  const { certificates } = await readCertificates(context, signal);
  const present = liveCluster(view)?.kubeadmConfig ?? null;
  const dryRuns = [...context.ports.machines]
    .filter(([on]) => present !== null && view.desired.controlPlanes.has(on))
    .map(([, { read }]) => differencesOn(read, view, wantedKubeadmConfig(view, present ?? ''), signal));
  return {
    ends: endsOf(view),
    firstCertificate: certificates.find(({ renewedBy }) => renewedBy !== 'kubelet') ?? null,
    differences: present === null ? null : [...(await Promise.all(dryRuns)).flat(), ...lostAddresses(view)],
    upgrade: view.desired.nodes.length === 0 ? null : upgradeOf(view),
  };
}

/** An adopted kubelet may listen on one address only. cluster.yaml cannot say so, and therefore keelson leaves no patch for it. */
function lostAddresses(view: View): readonly Finding[] {
  const addressIn = (text?: string | null): string => {
    const address = parsedFields(text ?? '')?.address;
    return typeof address === 'string' ? address : '0.0.0.0';
  };
  const shared = addressIn(liveCluster(view)?.kubeletConfig);
  return view.desired.nodes.flatMap(({ host }) => {
    const own = addressIn(textOn(view, host, paths.nodeKubeletConfig));
    const isPatched = patchedKubeletFields(view.desired.files.patches[host] ?? []).has('address');
    if ([shared, '0.0.0.0'].includes(own) || isPatched || hasForeignKubelet(view, host)) return [];
    const message = `in the kubelet on ${host}, the next kubeadm upgrade would change address from ${own} to ${shared}`;
    const action =
      'To keep it, put it into a patch for kubeletconfiguration, and give that to kubeadm upgrade --patches.';
    return [finding('release.differs', 'warning', message, { host, action })];
  });
}

function endsOf({ desired: { config, nodes } }: View): readonly string[] {
  const { backup, pki, etcd, monitoring } = config.spec;
  return [
    backup !== undefined && `scheduled backups (${backup.schedule})`,
    pki.autoRenew === true && 'automatic renewal of certificates',
    etcd.topology === 'external' && 'renewal of an external etcd’s certificates, which kubeadm upgrade does not renew',
    nodes.length > 0 &&
      signsKubelets(config) &&
      'renewal of the kubelets’ serving certificates, which kubeadm cannot renew',
    etcd.maintenance !== undefined && 'scheduled defragmentation of etcd',
    monitoring !== undefined && 'the metrics ports of spec.monitoring, and so the alerts that use them',
  ].filter((line) => line !== false);
}

function upgradeOf(view: View): Handover['upgrade'] {
  const { network, upgrade, kubeadm } = view.desired.config.spec;
  const skipped = [network.withoutKubeProxy && 'addon/kube-proxy', upgrade?.skipCoreDNS && 'addon/coredns'];
  const flags = Object.entries({
    patches: hasPatches(view) ? plainPaths.patchDirectory : '',
    'skip-phases': skipped.filter(Boolean).join(','),
    'ignore-preflight-errors': kubeadm.ignorePreflightErrors.join(','),
  })
    .map(([name, value]) => (value === '' ? '' : ` --${name} ${word(value)}`))
    .join('');
  return { first: `kubeadm upgrade apply VERSION${flags}`, others: `kubeadm upgrade node${flags}` };
}

/**
 * Returns findings on how a kubeadm upgrade would change the machine's manifests. For the comparison, the machine's kubeadm generates manifests as an upgrade
 * does: only from kubeadm-config, the machine's address and name, and the patches.
 */
async function differencesOn(host: ReadHost, view: View, shared: string, signal: AbortSignal): Promise<Finding[]> {
  const { controlPlanes, files, hosts } = view.desired;
  const on = host.id;
  const [init] = (controlPlanes.get(on) ?? '').split('\n---\n');
  const config = withPatches(`${init}\n---\n${shared.replace(/^---\n/, '').trimEnd()}\n`, files.patches[on] ?? []);
  const made = componentsOf(await runRead(host, askComponents(config, []), signal), config, []);
  const etcd = hosts.has(on) ? await runRead(host, etcdManifest(config), signal) : null;
  if (made.is !== 'made' || (etcd?.exitCode ?? 0) !== 0) {
    const why =
      made.is === 'no-kubeadm'
        ? 'kubeadm is not installed'
        : errorIn(made.is === 'failed' ? made.output : (etcd?.stderr ?? ''));
    return [
      finding('release.differs', 'warning', `a dry run of kubeadm with kubeadm-config fails on ${on}: ${why}`, {
        host: on,
        action: `Fix this before you run kubeadm upgrade on ${on}. The upgrade generates the static pod manifests in the same way, from the ConfigMap kube-system/kubeadm-config and the patches.`,
      }),
    ];
  }
  const member = factOf(view, on, 'files').text.get(paths.manifest) ?? '';
  return [
    ...staticPodComponents.flatMap((name) => difference(on, name, releasedManifest(view, on, name), made.texts[name])),
    ...(etcd === null ? [] : difference(on, 'etcd', member, etcd.stdout)),
  ];
}

function difference(on: HostId, name: string, running: string, next: string): Finding[] {
  if (running === '' || sameManifest(running, next)) return [];
  const lines = (text: string): string[] => text.split('\n').map((line) => line.replace(/^\s*(?:- )?|["']/g, ''));
  // Returns the lines that only manifest `a` has. Values of environment variables are hidden, because they may contain a proxy's password, for example.
  const only = (a: string, b: string): string[] =>
    lines(a)
      .filter((line) => /^[^#]/.test(line) && !lines(b).includes(line))
      .map((line) => line.replace(/\bvalue: .*/, 'value: (hidden)'));
  const parts = Object.entries({ drop: only(running, next), add: only(next, running) }).filter(
    ([, some]) => some.length > 0,
  );
  const what = parts.map(([verb, some]) => `${verb} ${some.join(', ')}`).join(', and ') || 'reorder settings';
  return [
    finding('release.differs', 'warning', `in ${name} on ${on}, the next kubeadm upgrade would ${what}`, { host: on }),
  ];
}
