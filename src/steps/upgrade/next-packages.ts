import { aptEnded } from '../../diagnosis/package-failure.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { fetchPackages, installFetched, NOTHING_FETCHED } from '../../ports/commands/upgrade/next-packages.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { packageManagerOf } from '../../state/software/lacking-programs.ts';
import { ownDnfSource, sourceFiles } from '../../state/software/package-source.ts';
import { hasReached, kubeletVersion, packagedVersions } from '../../state/software/upgrade.ts';
import { placeFiles } from '../lib/place-files.ts';
import { defineStep } from '../lib/types.ts';
import { getPackages, refreshLists, runApt } from '../machine/apt.ts';
import { installWithDnf } from '../machine/dnf.ts';
import { KUBERNETES } from '../machine/packages.ts';
import { hopParams, type StoredHop } from './hop.ts';
import { folderOf } from './new-manifests.ts';

const UNITS = '/usr/lib/systemd/system';

/** Downloads the packages of the version `to`, and unpacks their programs into that version's upgrade folder. The installed packages are not changed. */
export async function fetchNextPackages(ctx: StepContext, view: View, on: HostId, to: string): Promise<void> {
  await placeFiles(ctx, view, on, sourceFiles(view, on, to));
  const manager = packageManagerOf(view, on);
  const version = to.replace(/^v/, '');
  const names = KUBERNETES.map((name) => `${name} ${version}`);
  const doing = `downloading the packages of Kubernetes ${to}`;
  const command = fetchPackages(manager, folderOf(to), version, KUBERNETES);
  if (manager === 'dnf') await installWithDnf(ctx, names, ownDnfSource(view, to), { doing, command });
  else await getPackages(ctx, doing, command, names, await refreshLists(ctx));
}

/**
 * Installs the packages of the new version, so that the package manager knows this version. The machine already runs the new programs, so nothing restarts. The
 * installation is a separate step: the machine works without it, and repeating an interrupted installation must not restart the control plane again.
 */
export const packagesUpgraded = defineStep<{ from: string; to: string }, StoredHop>({
  kind: 'packages-upgraded',
  traits: { besideEtcd: true, sparesEtcd: true },
  risk: 'safe',
  attempts: 2,
  parse: hopParams,
  title: ({ to }, on) => `install the packages of Kubernetes ${to} on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'machine' },
    { on, fact: 'tools' },
    { on, fact: 'node' },
    'kube',
  ],
  judge: (hop, view, on) => {
    const kubelet = kubeletVersion(view, on);
    const packaged = packagedVersions(view, on);
    if (kubelet !== null && hasReached(kubelet, hop) && packaged.every((version) => version === hop.to))
      return { is: 'satisfied' };
    const manager = packageManagerOf(view, on);
    return {
      is: 'needed',
      changes: [
        { summary: `let ${manager} install the version that the machine already runs by then: nothing restarts` },
        {
          summary: `replace the packages’ other files: ${UNITS}/kubelet.service, ${UNITS}/kubelet.service.d/10-kubeadm.conf, and /usr/bin/kubectl if it is installed`,
        },
      ],
    };
  },
  apply: async ({ to }, ctx, view, on) => {
    const command = installFetched(packageManagerOf(view, on), folderOf(to), KUBERNETES);
    const doing = `installing the packages of Kubernetes ${to}`;
    let result = await runApt(ctx, doing, command);
    if (result.exitCode === NOTHING_FETCHED) {
      await fetchNextPackages(ctx, view, on, to);
      result = await runApt(ctx, doing, command);
    }
    if (result.exitCode !== 0) throw aptEnded(on, result.exitCode, result.said);
  },
});
