import { type Component, componentKubeconfigs, staticPodComponents } from '../../../desired/components.ts';
import type { View } from '../../../facts/types.ts';
import type { HostId } from '../../../model/ids.ts';
import { removePaths } from '../../../ports/commands/files/files.ts';
import { kubeadmKubeconfigs } from '../../../ports/commands/kubeadm/kubeadm.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { isControlPlane } from '../../../state/control-plane/control-plane.ts';
import { factOf } from '../../../state/fact.ts';
import { isRotated, oldKubeconfigs } from '../../../state/keys/key-files.ts';
import { verdictFor } from '../../lib/compare.ts';
import { runOrThrow } from '../../lib/run-or-throw.ts';
import { type Change, defineStep } from '../../lib/types.ts';
import { isRestartLeft, kubeVipConfig, withKubeVipRestart } from '../../load-balancer/kube-vip.ts';
import { runPhase } from '../kubeadm/run-kubeadm.ts';
import { issuingConfig } from './company-ca.ts';
import { prepareRestart } from './control-plane-component.ts';

/**
 * Recreates missing kubeconfigs of a control plane, with the machine's own kubeadm and the CA on that machine. During a CA rotation, the step also replaces
 * kubeconfigs with outdated CAs. A later step restarts the components that use them.
 */
export const controlPlaneKubeconfigs = defineStep({
  kind: 'control-plane-kubeconfigs',
  traits: { putsBack: true },
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `create missing kubeconfigs on ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, { on, fact: 'node' }, 'kube', 'vault'],
  judge: (_params, view, on) => {
    const others = old(view, on).map((name) => ({ summary: `make ${kubeconfigPath(name)} again` }));
    const check = verdictFor([
      ...missing(view, on).map((name) => ({ summary: `create ${kubeconfigPath(name)} (600)` })),
      ...others,
      ...kubeVipRestart(view, on, old(view, on)),
    ]);
    return check.is === 'needed' && others.length > 0
      ? { ...check, title: `regenerate the kubeconfigs on ${on} for the current CAs` }
      : check;
  },
  apply: async (_params, ctx, view, on) => {
    await makeKubeconfigs(ctx, view, on, { missing: missing(view, on), replaced: old(view, on) });
  },
});

/**
 * Generates kubeconfigs. A component reads its kubeconfig only at startup, so it must restart after the file is replaced. To record the pending restart, a copy
 * of the component's manifest is written first. If the run is interrupted, the next run finds that copy and restarts the component.
 */
export async function makeKubeconfigs(
  ctx: StepContext,
  view: View,
  on: HostId,
  names: { missing: readonly string[]; replaced: readonly string[] },
): Promise<void> {
  const { clusterKeys } = view.desired;
  for (const user of names.replaced.map(userOf)) if (user !== null) await prepareRestart(ctx, view, on, user);
  const trusted = isRotated(view, on) ? clusterKeys.get('kubernetes-ca') : undefined;
  const config = issuingConfig(ctx, view.desired, on, 'kubernetes-ca');
  const command = kubeadmKubeconfigs([...names.missing, ...names.replaced], config, trusted);
  const make = async (): Promise<void> => {
    if (names.replaced.length > 0) await runOrThrow(ctx, removePaths(names.replaced.map(kubeconfigPath)));
    await runPhase(ctx, 'init phase kubeconfig', command);
  };
  await (kubeVipRestart(view, on, names.replaced).length > 0 ? withKubeVipRestart(ctx, view, on, make) : make());
}

/** Returns the plan entry "restart kube-vip" if kube-vip reads one of the `replaced` kubeconfigs, or if an earlier restart is still due. */
export function kubeVipRestart(view: View, on: HostId, replaced: readonly string[]): Change[] {
  const name = kubeVipConfig(view, on);
  return name !== null && (replaced.includes(name) || isRestartLeft(view, on))
    ? [{ summary: `restart kube-vip, which reads ${name}.conf` }]
    : [];
}

/** Returns the component of the control plane that uses a kubeconfig; null for the kubeconfigs of administrators. */
export function userOf(name: string): Component | null {
  return staticPodComponents.find((component) => component === `kube-${name}`) ?? null;
}

export function kubeconfigPath(name: string): string {
  return `/etc/kubernetes/${name}.conf`;
}

function missing(view: View, on: HostId): readonly string[] {
  if (!isControlPlane(view, on)) return [];
  const there = factOf(view, on, 'node')?.kubeconfigs;
  const used = new Set([...componentKubeconfigs, kubeVipConfig(view, on) ?? 'admin'] as const);
  return [...used].filter((name) => there?.has(name) !== true && !old(view, on).includes(name));
}

function old(view: View, on: HostId): readonly string[] {
  return isControlPlane(view, on) ? oldKubeconfigs(view, on) : [];
}
