import { paths } from '../../desired/paths.ts';
import { registriesOf } from '../../desired/registries.ts';
import { readContainerdConfig } from '../../facts/containerd-config.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding, type Severity } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { keepsRuntime } from '../adoption/adopted-software.ts';
import { factIfKnown } from '../fact.ts';
import { isKnownMachine, isListedNode } from '../nodes/known-machine.ts';
import { isKeelsonsToWrite, isSomebodysConfig } from './containerd-owner.ts';

/** The first version of containerd that reads the registry configuration in /etc/containerd/certs.d by default. */
const READS_BY_ITSELF = '2.2.0';

/** Returns a finding when containerd would ignore keelson's registry files. Returns none while the facts are unknown. */
export function unheardRegistries(view: View, on: HostId, severity: Severity): Finding | null {
  if (registriesOf(view.desired).length === 0 || readsFolder(view, on) || getsFolder(view, on)) return null;
  return finding(
    'registry.unheard',
    severity,
    `containerd on ${on} would ignore spec.registries, because it does not read ${paths.registryFolder}, where keelson writes these settings`,
    {
      host: on,
    },
  );
}

function readsFolder(view: View, on: HostId): boolean {
  const { runtime, tools } = view.facts.hosts.get(on) ?? {};
  if (runtime?.is !== 'known' || tools?.is !== 'known' || runtime.value.is === 'absent') return true;
  const { registryFolders: folders, namesMirrors, pullsByTransfer } = runtime.value;
  if (folders === undefined) return true;
  // containerd's transfer service can read one registry directory, but not a list of them. That does not matter on a dedicated etcd machine: keelson pulls the
  // images there itself, and passes the directory to `ctr` with `--hosts-dir`.
  const readsLists = pullsByTransfer !== true || !isListedNode(view, on);
  if (folders.length > 0) return folders.includes(paths.registryFolder) && (folders.length === 1 || readsLists);
  const version = tools.value.get('containerd')?.version;
  // No registry directory is configured, so containerd uses its default. The default is a list of two directories, which works only if `readsLists` is true.
  return version !== undefined && compareVersions(version, READS_BY_ITSELF) >= 0 && namesMirrors !== true && readsLists;
}

/** Whether keelson is still going to point containerd's configuration at `paths.registryFolder`, the directory with the settings of each registry. */
function getsFolder(view: View, on: HostId): boolean {
  const files = factIfKnown(view.facts, on, 'files');
  if (files === undefined) return true;
  const text = files.text.get(paths.containerdConfig);
  if (readContainerdConfig(text ?? '')?.registryFolders.join() === paths.registryFolder) return false;
  const { source } = view.desired.software;
  if (source !== 'packages') return source === 'bundle' && !keepsRuntime(view, on);
  return isListedNode(view, on) && (isKeelsonsToWrite(text) || !(isKnownMachine(view, on) || isSomebodysConfig(text)));
}
