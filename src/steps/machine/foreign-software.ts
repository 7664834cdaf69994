import { type BundleManifest, programOf } from '../../desired/bundle.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { keepsRuntime } from '../../state/adoption/adopted-software.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { isMarked } from '../../state/owner.ts';
import { isSomebodysConfig } from '../../state/software/containerd-owner.ts';

const CONTAINERD = 'containerd.service';
const KEEP = 'To keep it, set spec.software.source to preinstalled';

/**
 * Returns a finding when the bundle would replace software that keelson has not installed. This can be a single program, or containerd with its unit,
 * configuration and state.
 *
 * If keelson has installed containerd, its unit, configuration and state count as keelson's, even if somebody has edited them since. keelson recognises its own
 * containerd by the list of files installed from a bundle, or by keelson's header in containerd's files.
 */
export function foreignSoftware(view: View, on: HostId, manifest: BundleManifest): Finding | null {
  // An adopted machine keeps its containerd, and its other binaries are set aside first.
  if (keepsRuntime(view, on)) return null;
  const { programs, hasState } = factOf(view, on, 'foundSoftware');
  const placed = factOf(view, on, 'artefacts');
  const files = factOf(view, on, 'files');
  const hasSomebodysConfig = isSomebodysConfig(files.text.get(paths.containerdConfig));
  const isOurs =
    isMarked(files, paths.containerdUnit) ||
    isMarked(files, paths.containerdConfig) ||
    // containerd also counts as keelson's if keelson has installed it from packages, and nobody else has configured it.
    ((isMarked(files, paths.aptSource) || isMarked(files, paths.dnfSource)) && !hasSomebodysConfig);
  const strange = manifest.files.find(({ install, sha256 }) => (programs.get(install) ?? sha256) !== sha256);
  // containerd is keelson's, but the list of files installed from a bundle (`placed`) is empty. keelson then cannot tell its own programs from foreign ones, so
  // it reports none.
  if (isOurs && placed.size === 0) return null;
  if (!isOurs && !placed.has(programOf(manifest, 'containerd')?.install ?? '')) {
    const unit = factOf(view, on, 'units').get(CONTAINERD);
    if (unit?.loaded === true) {
      const way = `${KEEP}. To replace it, move its containers and images away, and remove it together with its unit (systemctl cat containerd) and ${paths.containerdState}.`;
      return foreign(
        on,
        `keelson has not installed the containerd on ${on}: its ${CONTAINERD} is not from keelson`,
        way,
      );
    }
    if (hasSomebodysConfig)
      return foreign(on, `${paths.containerdConfig} on ${on} is not from keelson`, removal(paths.containerdConfig));
    if (hasState) {
      const message = `${paths.containerdState} on ${on} contains data that is not from keelson, and no containerd runs that could show what it is`;
      const way = `Start the containerd that it belongs to and look (ctr namespaces ls), or move the directory away.`;
      return foreign(on, message, way);
    }
    if (fileExists(files, paths.kubeletUnit) && !isMarked(files, paths.kubeletUnit))
      return foreign(on, `${paths.kubeletUnit} on ${on} is not from keelson`, removal(paths.kubeletUnit));
  }
  if (strange === undefined) return null;
  const message = `${strange.install} on ${on} is not from keelson, but the ${strange.name} of the bundle belongs there`;
  return foreign(on, message, removal(strange.install));
}

function removal(path: string): string {
  return `${KEEP}. If nobody needs it, remove ${path}.`;
}

function foreign(host: HostId, message: string, action: string): Finding {
  return { code: 'software.foreign', severity: 'error', host, message, action };
}
