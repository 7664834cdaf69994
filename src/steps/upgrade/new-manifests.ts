import { createHash } from 'node:crypto';
import { type Component, componentManifests as manifestPaths, staticPodComponents } from '../../desired/components.ts';
import { type ManifestConfigs, manifestConfigsFor } from '../../desired/desire.ts';
import { paths } from '../../desired/paths.ts';
import { errorIn } from '../../diagnosis/kubeadm-failure.ts';
import { componentsOf } from '../../facts/components.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions, isSameMinor } from '../../model/version.ts';
import { runRead } from '../../ports/answer.ts';
import { etcdManifest } from '../../ports/commands/etcd/etcd.ts';
import { componentManifests } from '../../ports/commands/kubeadm/components.ts';
import { withProgramsOf } from '../../ports/commands/upgrade/other-version.ts';
import type { ReadHost } from '../../ports/host.ts';
import { manifestCommand, manifestImage, manifestVersion } from '../../render/manifest.ts';
import { withoutOmitted } from '../../render/omitted-flags.ts';
import { factOf } from '../../state/fact.ts';
import { needsManualInstall } from '../../state/software/awaited-programs.ts';

/** Returns the directory where the programs and manifests of a version are stored until the machine is upgraded. */
export function folderOf(version: string): string {
  return `${paths.upgradeFolder}/${version}`;
}

/** The manifests of the static pods that the new version's kubeadm generates. */
export interface NewManifests {
  components: Readonly<Record<Component, string>> | null;
  etcd: string | null;
}

/** Generates the machine's manifests from cluster.yaml, with the new version's kubeadm. */
export async function newManifests(
  ctx: { host: ReadHost; signal: AbortSignal },
  view: View,
  on: HostId,
  version: string,
): Promise<NewManifests> {
  const configs = manifestConfigsFor(view.desired, on, version);
  const made = { components: null, etcd: null } as { components: NewManifests['components']; etcd: string | null };
  const folder = folderOf(version);
  if (configs.components !== null) {
    const answer = await runRead(ctx.host, withProgramsOf(folder, componentManifests(configs.components)), ctx.signal);
    const found = componentsOf(answer, configs.components, []);
    if (found.is !== 'made') throw refuses(on, version, answer.exitCode, found.is === 'failed' ? found.output : '');
    made.components = { ...found.texts, 'kube-apiserver': withPresentEtcd(view, on, found.texts['kube-apiserver']) };
  }
  if (configs.etcd !== null) {
    const answer = await runRead(ctx.host, withProgramsOf(folder, etcdManifest(configs.etcd)), ctx.signal);
    if (answer.exitCode !== 0) throw refuses(on, version, answer.exitCode, answer.stderr);
    const text = withoutOmitted(answer.stdout, 'etcd', configs.etcd);
    made.etcd = version === view.desired.config.spec.kubernetesVersion ? text : withLaterPatch(view, on, text);
  }
  return made;
}

/**
 * Returns `manifest` with the member's current etcd image, if that image is a later patch of the same minor version. An upgrade through an intermediate
 * Kubernetes version must not downgrade etcd, because etcd needs the later patch before it can move to its next minor version.
 */
function withLaterPatch(view: View, on: HostId, manifest: string): string {
  const present = factOf(view, on, 'files').text.get(paths.manifest) ?? '';
  const [own, next] = [manifestVersion(present) ?? '', manifestVersion(manifest) ?? ''];
  const isLater = isSameMinor(own, next) && compareVersions(own, next) > 0;
  return isLater ? manifest.replaceAll(manifestImage(manifest) ?? '', manifestImage(present) ?? '') : manifest;
}

const ETCD_SERVERS = /--etcd-servers=[^\s"']+/;

/**
 * With an external etcd, returns the manifest with `--etcd-servers` set to the value that the machine's API server has now. cluster.yaml may list new members
 * that do not exist yet. The plan that adds those members also updates the API servers.
 */
export function withPresentEtcd(view: View, on: HostId, manifest: string): string {
  if (view.desired.config.spec.etcd.topology !== 'external') return manifest;
  const command = manifestCommand(factOf(view, on, 'files').text.get(manifestPaths['kube-apiserver']) ?? '');
  const present = command.findLast((word) => ETCD_SERVERS.test(word));
  return present === undefined ? manifest : manifest.replace(ETCD_SERVERS, present);
}

function refuses(on: HostId, version: string, exitCode: number, output: string): KeelsonError {
  const why = output === '' ? `exit code ${exitCode}` : errorIn(output);
  return new KeelsonError(
    'kubeadm.refuses',
    `kubeadm ${version} on ${on} cannot generate manifests from cluster.yaml: ${why}`,
    {
      host: on,
      output,
    },
  );
}

/** Returns the line in the file {@link paths.upgradePrepared} that marks the machine as prepared for this version with the current settings. */
export function preparedText(view: View, on: HostId, version: string): string {
  // With preinstalled software, the user installs the new kubeadm first and the new kubelet later. Until the new kubelet is installed, the line ends in
  // "without kubelet". Afterwards the line changes, so the preparation runs again and tests the new kubelet.
  const tried = needsManualInstall(view, on, 'kubelet') ? ' without kubelet' : '';
  return `${version} ${digestOf(manifestConfigsFor(view.desired, on, version))}${tried}\n`;
}

function digestOf({ components: all, etcd }: ManifestConfigs): string {
  return createHash('sha256')
    .update(JSON.stringify([all, etcd]))
    .digest('hex');
}

/** Returns the manifests. The keys are their file names without the extension. */
export function manifestFiles({ components: made, etcd }: NewManifests): ReadonlyMap<string, string> {
  const files = new Map<string, string>(etcd === null ? [] : [['etcd', etcd]]);
  if (made !== null) for (const name of staticPodComponents) files.set(name, made[name]);
  return files;
}
