import { layersOf } from '../../config/node-layers.ts';
import { formatPath, type Path } from '../../config/yaml/path.ts';
import { CONNTRACK, nodeModules, nodeSysctls, ownModules, ownSysctls, type Sysctl } from '../../desired/node-system.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { MARK } from '../../model/mark.ts';
import { applySysctls } from '../../ports/commands/kubeadm/kubeadm.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isAdoptedMachine } from '../../state/adoption/adopted.ts';
import { factIfKnown, factOf, textOn } from '../../state/fact.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';

/** Configures the kernel for a node, now and after each boot. kubeadm refuses a machine that does not forward packets. */
export const nodeSystem = defineStep({
  kind: 'node-system',
  risk: 'safe',
  attempts: 2,
  title: (_params, on) => `set kernel modules and sysctls for pods on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'node' },
  ],
  judge: (_params, view, on) => {
    if (isOwners(view, on)) return { is: 'satisfied' };
    const lacking = lackOf(view, on);
    if (lacking !== null) return { is: 'blocked', finding: lacking };
    const files = factOf(view, on, 'files');
    const now = factOf(view, on, 'node')?.sysctls ?? new Map<string, string>();
    const differing = nodeSysctls(view.desired, on).filter(
      ([name, value]) => words(now.get(name) ?? value) !== words(value),
    );
    return verdictFor([
      ...systemFiles(view, on).flatMap((spec) => fileChanges(files, spec)),
      ...modulesThatAre('available', view, on).map((name) => ({ summary: `load the module ${name}` })),
      ...[...differing, ...removedSysctls(view, on)].map(([name, value]) => ({ summary: `set ${name} = ${value}` })),
    ]);
  },
  apply: async (_params, ctx, view, on) => {
    // Sysctls that cluster.yaml no longer sets get their previous values back. This comes first, because `placeFiles` overwrites the only file that records
    // those values.
    await restoreSysctls(ctx, removedSysctls(view, on));
    await placeFiles(ctx, view, on, systemFiles(view, on));
    await runOrThrow(ctx, applySysctls(nodeModules(view.desired, on), nodeSysctls(view.desired, on)));
  },
});

/**
 * Whether keelson leaves this node's kernel settings alone: the owner of the adopted cluster has made them, and cluster.yaml adds none. The owner's pod network
 * may need other values than keelson would set.
 */
function isOwners(view: View, on: HostId): boolean {
  const isNode = isAdoptedMachine(view, on) && factOf(view, on, 'node')?.kubeletConfigured === true;
  return (
    isNode &&
    sysctlText(view, on) === '' &&
    ownSysctls(view.desired, on).length + ownModules(view.desired, on).length === 0
  );
}

/**
 * Sets sysctls back to their previous values. The kernel may refuse a value: for example, neither `vm.dirty_bytes` nor `kernel.kexec_load_disabled` can be set
 * back to 0. Such a sysctl stays as it is until the next boot.
 */
export async function restoreSysctls(ctx: StepContext, sysctls: readonly Sysctl[]): Promise<void> {
  for (const [name, value] of sysctls) {
    const { exitCode } = await ctx.host.run(applySysctls([], [[name, value]]), ctx.signal);
    if (exitCode !== 0)
      ctx.note(`left until the next boot: ${name}, for which the kernel refuses ${value}`, 'important');
  }
}

const BEFORE = '# Before keelson: ';

export function systemFiles(view: View, on: HostId): FileSpec[] {
  const node = factIfKnown(view.facts, on, 'node');
  const recorded = new Map(previousSysctls(view, on));
  const previous = ownSysctls(view.desired, on).flatMap(([name]) => {
    const isSet = sysctlText(view, on).includes(`\n-${name} = `);
    const value = recorded.get(name) ?? (node !== undefined && !isSet ? node?.sysctls.get(name) : undefined);
    return value === undefined ? [] : [`${BEFORE}${name} = ${words(value)}`];
  });
  // An older keelson has listed neither nf_conntrack nor the kubelet's sysctls. Its files stay until cluster.yaml changes them, because the node has worked.
  const file = (path: string, lines: readonly string[], former: readonly string[]): FileSpec => {
    const text = (some: readonly string[]): string => `${MARK}\n${some.join('\n')}\n`;
    return { path, mode: '644', content: text(textOf(view, on, path) === text(former) ? former : lines) };
  };
  const [modules, sysctls] = [nodeModules(view.desired, on), nodeSysctls(view.desired, on)];
  const own = new Set([...ownModules(view.desired, on), ...ownSysctls(view.desired, on).map(([name]) => name)]);
  const linesOf = (some: readonly Sysctl[]) => [...some.map(([name, value]) => `-${name} = ${value}`), ...previous];
  return [
    file(
      paths.nodeModules,
      modules,
      modules.filter((name) => name !== CONNTRACK || own.has(name)),
    ),
    file(
      paths.nodeSysctls,
      linesOf(sysctls),
      linesOf(sysctls.filter(([name]) => name.startsWith('net.') || own.has(name))),
    ),
  ];
}

/** Returns the values that sysctls had before cluster.yaml set them. keelson's file on the machine records them in comments. */
export function previousSysctls(view: View, on: HostId): readonly Sysctl[] {
  const lines = sysctlText(view, on).matchAll(new RegExp(`^${BEFORE}([\\w.-]+) = (.*)$`, 'gm'));
  return [...lines].map(([, name = '', value = '']) => [name, value]);
}

function sysctlText(view: View, on: HostId): string {
  return textOf(view, on, paths.nodeSysctls);
}

function textOf(view: View, on: HostId, path: string): string {
  return textOn(view, on, path) ?? '';
}

function removedSysctls(view: View, on: HostId): readonly Sysctl[] {
  const wanted = new Map(nodeSysctls(view.desired, on));
  return previousSysctls(view, on).filter(([name]) => !wanted.has(name));
}

/** Normalises a sysctl value to single spaces, because the kernel prints tabs between its numbers. */
function words(value: string): string {
  return value.replaceAll(/\s+/g, ' ');
}

function modulesThatAre(state: string, view: View, on: HostId): readonly string[] {
  return ownModules(view.desired, on).filter((name) => factOf(view, on, 'node')?.modules?.get(name) === state);
}

/** Matches sysctls of the kernel's core. If one of them is missing, loading a module will not add it. */
const OF_CORE = /^(?:vm|kernel|net\.core|net\.ipv[46](?!\.vs\.))\./;

/**
 * Returns a finding when the kernel lacks a module or a sysctl that cluster.yaml names. A sysctl that a module may add is checked only after the modules are
 * loaded.
 */
function lackOf(view: View, on: HostId): Finding | null {
  const layers = layersOf(view.desired.config, on);
  const [module] = modulesThatAre('missing', view, on);
  if (module !== undefined) {
    const { path = [], fields } = layers.findLast((layer) => layer.fields.modules?.includes(module)) ?? {};
    const place = placeOf(view, [...path, 'modules', fields?.modules?.indexOf(module) ?? 0]);
    const action = 'Correct the name, or install the package that has this module for the running kernel.';
    return finding('check.kernel', 'error', `${place}: the kernel of ${on} has no module ${module}`, {
      host: on,
      action,
    });
  }
  const mayCome = (name: string): boolean =>
    name.startsWith('net.bridge.bridge-nf-') ||
    (modulesThatAre('available', view, on).length > 0 && !OF_CORE.test(name));
  const now = factOf(view, on, 'node')?.sysctls;
  const [name] = ownSysctls(view.desired, on).find(([one]) => now?.has(one) === false && !mayCome(one)) ?? [];
  if (name === undefined) return null;
  const { path = [] } = layers.findLast(({ fields }) => fields.sysctls?.[name] !== undefined) ?? {};
  const message = `${placeOf(view, [...path, 'sysctls', name])}: the kernel of ${on} has no sysctl ${name}`;
  const action = 'Correct the name. If a kernel module adds this sysctl, list that module under modules.';
  return finding('check.kernel', 'error', message, { host: on, action });
}

function placeOf({ desired: { files } }: View, path: Path): string {
  return files.placeOf === undefined ? formatPath(path) : `${files.placeOf(path)}: ${formatPath(path)}`;
}
