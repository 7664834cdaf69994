import { isDeepStrictEqual } from 'node:util';
import { parse } from 'yaml';
import { programOf } from '../../desired/bundle.ts';
import { paths } from '../../desired/paths.ts';
import { placeOf } from '../../desired/release.ts';
import { KUBELET } from '../../desired/units.ts';
import { askFact } from '../../facts/probe.ts';
import { unitsProbe } from '../../facts/services.ts';
import type { UnitFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { makeDirectory } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { isBootstrapped } from '../../ports/vault.ts';
import { etcdKubeletConfig } from '../../render/kubelet-config.ts';
import { kubeletDropIn } from '../../render/systemd.ts';
import { isAdoptedMachine, unitOn } from '../../state/adoption/adopted.ts';
import { keepsRuntime } from '../../state/adoption/adopted-software.ts';
import { factOf, isUp, newerThan, textOn } from '../../state/fact.ts';
import { isOtherMinor } from '../../state/nodes/former-kubelet.ts';
import { restartReplacesEtcd } from '../../state/nodes/pod-cgroup.ts';
import { etcdReplaced } from '../kubernetes/kubelet/pods-replaced.ts';
import { kubeletUnit } from '../kubernetes/kubelet/restart-kubelet.ts';
import { fileChanges, folderChanges, restartRisk } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { previousFiles, restartService } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { resignLeadership } from './leadership.ts';

/**
 * Runs the kubelet as the service manager for etcd's static pod. In a running cluster, kubelets restart on one machine at a time. etcd's container usually
 * survives the restart. It is replaced only if the restarted kubelet uses different cgroups for its pods, or has another minor version.
 *
 * The step compares keelson's kubelet command with systemd's ExecStart and with the running process. If somebody else's drop-in overrides the command, the step
 * is blocked, and names that file. keelson neither removes nor overrides the file, because both sides would keep overriding each other. Variables in drop-ins,
 * such as KUBELET_EXTRA_ARGS, have no effect, because keelson's command uses none.
 */
export const kubeletService = defineStep({
  kind: 'kubelet-service',
  traits: { sparesEtcd: (view, on) => !restartEndsEtcd(view, on) },
  risk: 'safe',
  attempts: 2,
  settleMs: 60_000,
  title: (_params, on) => `run the kubelet on ${on}, for etcd alone`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
    { on, fact: 'tools' },
    { on, fact: 'runtime' },
  ],
  judge: (_params, view, on) => {
    const files = factOf(view, on, 'files');
    const unit = factOf(view, on, 'units').get(KUBELET);
    const override = overriding(view, on, unit);
    if (override !== null) return { is: 'blocked', finding: overridden(on, override) };
    const changes: Change[] = [
      ...(isOwners(view, on) ? [] : folderChanges(files, paths.manifestDirectory, '700')),
      ...kubeletFiles(view, on).flatMap((spec) => fileChanges(files, spec)),
    ];
    if (unit === undefined || !unit.enabled) changes.push({ summary: `enable ${KUBELET}` });
    if (!isUp(unit)) changes.push({ summary: `start ${KUBELET}` });
    else if (changes.length > 0 || (!isOwners(view, on) && stale(view, on)))
      changes.push({
        summary: restartEndsEtcd(view, on)
          ? `restart ${KUBELET}, which replaces etcd’s container`
          : `restart ${KUBELET} (etcd keeps running)`,
      });
    if (changes.length === 0) return { is: 'satisfied' };
    return { is: 'needed', changes, risk: restartRisk(view, on) };
  },
  apply: async (_params, ctx, view, on) => {
    await runOrThrow(ctx, makeDirectory(paths.manifestDirectory, '700'));
    await placeFiles(ctx, view, on, kubeletFiles(view, on));
    if (factOf(view, on, 'units').get(KUBELET)?.enabled !== true) await runOrThrow(ctx, systemctl('enable', [KUBELET]));
    await runOrThrow(ctx, systemctl('daemon-reload'));
    await mustBeOurs(ctx, view, on);
    const endsEtcd = restartEndsEtcd(view, on);
    if (endsEtcd) await resignLeadership(ctx, view, on);
    const previous = previousFiles(view, on, kubeletFiles(view, on));
    if (needsWait(view)) await restartService(ctx, view, kubeletUnit, { previous });
    else await runOrThrow(ctx, systemctl('restart', [KUBELET]));
    if (endsEtcd) await etcdReplaced(ctx, view, on);
  },
});

/** Whether the owner of an adopted cluster has set this kubelet up for etcd. keelson then only keeps it running. */
function isOwners(view: View, on: HostId): boolean {
  if (!isAdoptedMachine(view, on) || textOn(view, on, paths.kubeletDropIn) !== undefined) return false;
  const unit = unitOn(view, on, KUBELET);
  return isUp(unit) || /--(?:config|pod-manifest-path)\b/.test(unit?.execStart ?? '');
}

/** The kubelet's checks at startup. A kubelet that starts with them also starts without them. */
const START_CHECKS: ReadonlySet<string> = new Set(['failSwapOn', 'failCgroupV1']);

/** Whether to wait for the kubelet. A bootstrap skips the wait unless a custom setting could make the kubelet exit: its next step waits for the static pod anyway. */
function needsWait({ desired }: View): boolean {
  const settings = Object.entries(desired.config.spec.kubelet);
  return (
    isBootstrapped(desired.cluster.phase) ||
    settings.some(([name, value]) => !START_CHECKS.has(name) || value !== false)
  );
}

/** Whether etcd's container is replaced when the kubelet restarts with the wanted configuration. */
export function restartEndsEtcd(view: View, on: HostId): boolean {
  return (!isOwners(view, on) && restartReplacesEtcd(view, on, configFile(view, on).content)) || isOtherMinor(view, on);
}

/** Checks the unit again before the kubelet is started, because another drop-in may have appeared since the facts were read. */
async function mustBeOurs(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const units = await askFact(ctx.host, unitsProbe, view.desired, ctx.signal);
  const override = overriding(view, on, units.get(KUBELET), 'files placed');
  if (override === null) return;
  const { code, message, action } = overridden(on, override);
  throw new KeelsonError(code, message, { host: on, action });
}

const DROP_IN_NAME = paths.kubeletDropIn.slice(paths.kubeletDropIn.lastIndexOf('/') + 1);

/**
 * Returns the path of the drop-in that overrides keelson's ExecStart. Returns the unit's name when ExecStart differs but no file explains why. Returns null
 * when keelson's ExecStart is not overridden.
 */
function overriding(view: View, on: HostId, unit: UnitFacts | undefined, files?: 'files placed'): string | null {
  if (unit === undefined || isOwners(view, on)) return null;
  const later = unit.execStartFrom.findLast((path) => path.slice(path.lastIndexOf('/') + 1) > DROP_IN_NAME);
  if (later !== undefined) return later;
  const inPlace =
    files !== undefined || kubeletFiles(view, on).every((f) => fileChanges(factOf(view, on, 'files'), f).length === 0);
  if (!unit.loaded || unit.needsReload || !inPlace || runsOurs(view, on, unit.execStart)) return null;
  return `systemd’s ${KUBELET}`;
}

function runsOurs(view: View, on: HostId, execStart: string): boolean {
  const commands = [...execStart.matchAll(/argv\[\]=(.*?) ; /g)].map(([, argv]) => argv);
  return commands.length === 1 && commands[0] === `${kubeletProgram(view, on)} --config=${configPath(view)}`;
}

function overridden(on: HostId, by: string): Finding {
  const file = by.startsWith('/');
  return {
    code: 'kubelet.overridden',
    severity: 'error',
    host: on,
    message: file
      ? `${by} on ${on} replaces the command that keelson gives the kubelet: it sorts after ${paths.kubeletDropIn} and names an ExecStart`
      : `${by} on ${on} has another ExecStart than ${paths.kubeletDropIn} gives it`,
    action: file
      ? `Remove the ExecStart lines from ${by}, or remove the file. Settings for the kubelet belong in spec.kubelet.`
      : `Run systemctl cat ${KUBELET} on ${on}, and remove what overrides the ExecStart.`,
  };
}

/**
 * Whether the running kubelet differs from its configuration: systemd has not read keelson's drop-in, the process is older than its configuration file, or the
 * process has other flags.
 */
function stale(view: View, on: HostId): boolean {
  const files = factOf(view, on, 'files');
  const unit = factOf(view, on, 'units').get(KUBELET);
  if (unit === undefined) return true;
  const written = [configPath(view), paths.kubeletDropIn].some((path) => newerThan(files, path, unit.startedAt));
  // The program may be a wrapper script, so only the flags are compared.
  const flags = unit.argv.filter((arg) => arg.startsWith('-'));
  const otherFlags = unit.argv.length > 0 && flags.join(' ') !== `--config=${configPath(view)}`;
  return written || unit.needsReload || otherFlags;
}

function configPath({ desired }: View): string {
  return placeOf(desired.files, 'kubeletConfig');
}

function kubeletProgram(view: View, on: HostId): string {
  const { software } = view.desired;
  return software.source === 'bundle'
    ? (programOf(software.bundle.manifest, 'kubelet')?.install ?? '/usr/local/bin/kubelet')
    : (factOf(view, on, 'tools').get('kubelet')?.path ?? '/usr/bin/kubelet');
}

function configFile(view: View, on: HostId): FileSpec & { content: string } {
  const { config, criSocket, software } = view.desired;
  const runtime = factOf(view, on, 'runtime');
  // While containerd cannot be queried yet, `systemd` is the best guess for the cgroup driver. keelson's own containerd configuration uses this driver on
  // machines with systemd, and so does every current package.
  const asked =
    runtime.is === 'containerd' && (software.source !== 'bundle' || keepsRuntime(view, on))
      ? runtime.cgroupDriver
      : 'systemd';
  const wanted = etcdKubeletConfig({
    cgroupDriver: config.spec.runtime.cgroupDriver ?? asked,
    criEndpoint: criSocket,
    overrides: config.spec.kubelet,
  });
  // If cluster.yaml lists the same fields in another order, the kubelet need not restart.
  const there = textOn(view, on, configPath(view));
  const content = there !== undefined && isReordered(there, wanted) ? there : wanted;
  return { path: configPath(view), mode: '600', content };
}

function isReordered(one: string, other: string): boolean {
  const sorted = (text: string): string => text.split('\n').sort().join('\n');
  return one !== other && sorted(one) === sorted(other) && isDeepStrictEqual(parse(one), parse(other));
}

export function kubeletFiles(view: View, on: HostId): FileSpec[] {
  if (isOwners(view, on)) return [];
  return [
    configFile(view, on),
    { path: paths.kubeletDropIn, mode: '644', content: kubeletDropIn(kubeletProgram(view, on), configPath(view)) },
  ];
}
