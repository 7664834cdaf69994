import { hasKubelet } from '../../desired/needed-programs.ts';
import { paths } from '../../desired/paths.ts';
import { withoutProxy } from '../../desired/proxy.ts';
import { loginsOf } from '../../desired/registries.ts';
import { CONTAINERD } from '../../desired/units.ts';
import { isKubernetes } from '../../diagnosis/package-failure.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { PackageTrial } from '../../ports/commands/software/package-trial.ts';
import { proxyVariables } from '../../render/proxy.ts';
import { factOf } from '../../state/fact.ts';
import { awaitsDefaultPackages } from '../../state/software/backup-obstacle.ts';
import { isSomebodysConfig } from '../../state/software/containerd-owner.ts';
import { lackingPrograms, packageManagerOf } from '../../state/software/lacking-programs.ts';
import { ownDnfSource, sourceFiles } from '../../state/software/package-source.ts';
import { fileChanges, restartRisk, verdictFor } from '../lib/compare.ts';
import { noParams } from '../lib/params.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { installPackages, markPackages, refreshLists } from './apt.ts';
import { installWithDnf } from './dnf.ts';

/** A step may install the packages of these parts alone. */
const PARTS = { backups: 'backups', 'load-balancer': 'the load balancer' } as const;

interface Params {
  /** Limits the step to the programs that this needs. */
  part: (typeof PARTS)[keyof typeof PARTS] | undefined;
}

/**
 * Installs all packages that a machine needs. kubelet and kubeadm get exactly the configured version, and are put on hold. The others (`neededPrograms`) come
 * from the distribution, whose updates still apply to them. The programs of backups have a late step of their own, so that no renewal or join needs them.
 */
export const packages = defineStep<Params, { for?: keyof typeof PARTS }>({
  kind: 'packages',
  traits: {
    sparesEtcd: true,
    optional: (view, on, params) => Object(params).for === 'backups' && awaitsDefaultPackages(view, on),
  },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: (params) => {
    const { for: purpose, ...others } = Object(params);
    noParams(others);
    return { part: Object.entries(PARTS).find(([name]) => name === purpose)?.[1] };
  },
  title: ({ part }, on) =>
    `install ${part === undefined ? 'the Kubernetes packages' : `the programs of ${part}`} on ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'machine' },
    { on, fact: 'tools' },
    { on, fact: 'units' },
  ],
  judge: (params, view, on) => {
    const files = factOf(view, on, 'files');
    const lacking = missingPackages(params, view, on);
    const installs = lacking.map((name) => ({ summary: `install ${name}` }));
    if (params.part !== undefined) return verdictFor(installs);
    const changes = [
      ...sourceFiles(view, on).flatMap((spec) => fileChanges(files, spec)),
      ...installs,
      ...unheld(view, on).map((name) => ({ summary: `hold ${name}: the system’s own updates would change it` })),
      ...(runs(view, on) ? [] : [{ summary: `enable and start ${CONTAINERD}` }]),
    ];
    // Installing a package restarts its service.
    const restarts = lacking.some((name) => isKubernetes(name) || name === 'containerd');
    const check = verdictFor(changes, restarts ? restartRisk(view, on) : 'safe');
    if (check.is !== 'needed') return check;
    if (!restarts && lacking.length === changes.length)
      return { ...check, title: `install ${joinWords(lacking)} on ${on}` };
    return check.risk === 'disruptive'
      ? { ...check, effect: 'the packages restart their own services; etcd’s container keeps running' }
      : check;
  },
  apply: async (params, ctx, view, on) => {
    const names = missingPackages(params, view, on);
    const files = factOf(view, on, 'files');
    const source = params.part === undefined ? sourceFiles(view, on) : [];
    const { os } = factOf(view, on, 'machine');
    const isStale = source.some((spec) => fileChanges(files, spec).length > 0);
    if (source.length > 0 && (names.length > 0 || isStale)) await placeFiles(ctx, view, on, source);
    if (packageManagerOf(view, on) === 'dnf') {
      if (names.length > 0) await installWithDnf(ctx, names, ownDnfSource(view), { os });
    } else if (names.length > 0 || isStale) {
      const broken = await refreshLists(ctx);
      if (names.length > 0) await installPackages(ctx, names, broken, os);
    }
    if (params.part !== undefined) return;
    const loose = unheld(view, on);
    if (loose.length > 0) await markPackages(ctx, 'hold', loose);
    // In container images, and in some machine templates, installing a package does not start its service.
    if (!names.includes('containerd') && runs(view, on)) return;
    await runOrThrow(ctx, systemctl('enable', [CONTAINERD]));
    await runOrThrow(ctx, systemctl('start', [CONTAINERD]));
  },
});

/** Returns the installation that these steps would run, for the preflight checks to try; null if the machine has all packages. */
export function trialOf(view: View, on: HostId, withBackups: boolean): PackageTrial | null {
  const names = (withBackups ? [undefined, PARTS.backups] : [undefined]).flatMap((part) =>
    missingPackages({ part }, view, on),
  );
  if (names.length === 0) return null;
  const { config } = view.desired;
  const [key, source] = sourceFiles(view, on).map(({ path, content }) => ({ path, text: content }));
  // A dedicated load balancer machine gets no proxy from keelson.
  const proxy = hasKubelet(view.desired, on) ? config.spec.proxy : undefined;
  const variables = proxy === undefined ? '' : proxyVariables(proxy.url, null, withoutProxy(config)).join('');
  return {
    manager: packageManagerOf(view, on),
    names,
    proxy: loginsOf({ proxy }).length > 0 ? 'placed' : variables,
    own: key === undefined || source === undefined ? null : { source, key },
  };
}

/**
 * Whether this step can skip starting containerd. It can when containerd already runs, or when another container runtime is configured. It also can when
 * something else starts containerd: the installation of its package, or the step `node-runtime` on a node.
 */
function runs(view: View, on: HostId): boolean {
  if (!hasKubelet(view.desired, on)) return true;
  const isNode = view.desired.nodes.some(({ host }) => host === on);
  if (isNode && !isSomebodysConfig(factOf(view, on, 'files').text.get(paths.containerdConfig))) return true;
  const unit = factOf(view, on, 'units').get(CONTAINERD);
  if (!factOf(view, on, 'tools').has('containerd') || !view.desired.criSocket.includes('containerd')) return true;
  return unit?.enabled === true && unit.active === 'active';
}

export const KUBERNETES = ['kubelet', 'kubeadm'];

/** Returns the packages to install. Their versions leave the package revision (such as `-1.1`) open, because the repository determines it. */
function missingPackages({ part }: Params, view: View, on: HostId): string[] {
  const tools = factOf(view, on, 'tools');
  const version = wantedVersion(view);
  const manager = packageManagerOf(view, on);
  const between = manager === 'dnf' ? '-' : '=';
  // The package is checked as well as the program, because an interrupted installation may have installed only the program.
  const isWhole = (tool: string): boolean => tools.get(tool)?.version === version && tools.get(tool)?.packaged !== '';
  const kubernetes =
    part === undefined && hasKubelet(view.desired, on) ? KUBERNETES.filter((tool) => !isWhole(tool)) : [];
  return [
    ...kubernetes.map((tool) => `${tool}${between}${version}-*`),
    ...lackingPrograms(view, on)
      .filter(({ neededBy }) => (part === undefined ? neededBy !== 'backups' : neededBy === part))
      .map(({ from }) => from[manager]),
  ];
}

/**
 * Returns the packages that have the right version, but are not on hold. This happens when they come with the machine's image, or when apt was locked while
 * keelson tried to set the hold. dnf needs no hold, because keelson's package source excludes Kubernetes' packages from normal updates.
 */
function unheld(view: View, on: HostId): string[] {
  if (packageManagerOf(view, on) === 'dnf' || !hasKubelet(view.desired, on)) return [];
  const tools = factOf(view, on, 'tools');
  const version = wantedVersion(view);
  return KUBERNETES.filter((tool) => tools.get(tool)?.version === version && tools.get(tool)?.held !== true);
}

function wantedVersion({ desired }: View): string {
  return desired.config.spec.kubernetesVersion.replace(/^v/, '');
}
