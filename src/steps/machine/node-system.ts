import { nodeModules, nodeSysctls } from '../../desired/node-system.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { applySysctls } from '../../ports/commands/kubeadm/kubeadm.ts';
import { factOf } from '../../state/fact.ts';
import { fileChanges, needed } from '../lib/compare.ts';
import { must } from '../lib/must.ts';
import { noParams } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { defineStep } from '../lib/types.ts';

/** Configures the kernel for a node, now and after each boot. kubeadm refuses a machine that does not forward packets. */
export const nodeSystem = defineStep({
  kind: 'node-system',
  risk: 'safe',
  attempts: 2,
  settleMs: 0,
  parse: noParams,
  title: (_params, on) => `set kernel modules and sysctls for pods on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'node' },
  ],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const now = factOf(view, on, 'node')?.sysctls ?? new Map<string, string>();
    return needed([
      ...systemFiles(view).flatMap((spec) => fileChanges(files, spec)),
      ...nodeSysctls(view.desired)
        .filter(([name, value]) => now.has(name) && now.get(name) !== value)
        .map(([name, value]) => ({ summary: `set ${name} = ${value}` })),
    ]);
  },
  apply: async (_params, world, view, on) => {
    await placeFiles(world, view, on, systemFiles(view));
    await must(world, applySysctls(nodeModules, nodeSysctls(view.desired)));
  },
});

export function systemFiles(view: View): FileSpec[] {
  const sysctls = nodeSysctls(view.desired).map(([name, value]) => `-${name} = ${value}`);
  return [
    { path: paths.nodeModules, mode: '644', content: `# Written by keelson.\n${nodeModules.join('\n')}\n` },
    { path: paths.nodeSysctls, mode: '644', content: `# Written by keelson.\n${sysctls.join('\n')}\n` },
  ];
}
