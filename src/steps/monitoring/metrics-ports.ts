import { type MetricsPort, type MetricsUnits, metricsOn, metricsUnits } from '../../desired/metrics.ts';
import { paths } from '../../desired/paths.ts';
import type { Desired } from '../../desired/types.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { urlHost } from '../../model/ip.ts';
import { makeDirectory, removePaths } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { answerService, forwardService, metricsScript, metricsSocket } from '../../render/monitoring/units.ts';
import { factIfKnown, factOf, fileExists } from '../../state/fact.ts';
import { fileChanges, verdictFor } from '../lib/compare.ts';
import { placeFiles } from '../lib/place-files.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { previousFiles, restartService, serviceOf } from '../lib/service.ts';
import { type Change, defineStep } from '../lib/types.ts';

/** Exposes the metrics of a machine's components on the machine's own address, or stops exposing them. No component restarts. */
export const metricsPorts = defineStep({
  kind: 'metrics-ports',
  traits: { besideEtcd: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  title: (_params, on) => `serve metrics at the address of ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
  ],
  judge: (_params, view, on) => {
    const wanted = metricsOn(view.desired, on);
    const closes = endedSockets(view, on).map(({ socket }) => ({ summary: `stop and remove ${socket}` }));
    if (wanted.length === 0) return { ...verdictFor(closes), title: `no longer serve metrics at the address of ${on}` };
    return verdictFor([...closes, ...wanted.flatMap((port) => changesOf(view, on, port))]);
  },
  apply: async (_params, ctx, view, on) => {
    const ended = endedSockets(view, on);
    await closeSockets(ctx, ended);
    // The socket's unit file is removed last, because it shows the next run that the removal is unfinished.
    const gone = ended.flatMap(({ source, servicePath, socketPath }) => [
      ...(source === 'keelson' ? [paths.metricsFolder] : []),
      servicePath,
      socketPath,
    ]);
    if (gone.length > 0) await runOrThrow(ctx, removePaths(gone));

    const wrong = metricsOn(view.desired, on).filter((port) => changesOf(view, on, port).length > 0);
    const sockets = wrong.map(({ socket }) => socket);
    // A socket is stopped before its unit file changes, so that no socket keeps running with outdated settings.
    const present = wrong.filter(({ socketPath }) => fileExists(factOf(view, on, 'files'), socketPath));
    await closeSockets(ctx, present);
    if (wrong.some(({ source }) => source === 'keelson'))
      await runOrThrow(ctx, makeDirectory(paths.metricsFolder, '755'));
    if (wrong.length > 0) {
      await placeFiles(ctx, view, on, wrong.flatMap(filesOf));
      await runOrThrow(ctx, systemctl('enable', sockets));
    }
    await runOrThrow(ctx, systemctl('daemon-reload'));
    for (const port of wrong)
      await restartService(ctx, view, serviceOf(port.socket), { previous: previousFiles(view, on, filesOf(port)) });
  },
});

/** Returns the machine's systemd socket units for metrics that cluster.yaml no longer asks to expose. */
export function endedSockets(view: View, on: HostId): readonly MetricsUnits[] {
  const files = factIfKnown(view.facts, on, 'files');
  const present = metricsUnits.filter(({ socketPath }) => files !== undefined && fileExists(files, socketPath));
  if (present.length === 0) return [];
  const wanted = metricsOn(view.desired, on).map(({ source }) => source);
  return present.filter(({ source }) => !wanted.includes(source));
}

/** Stops and disables sockets. Their services stop with them. */
export async function closeSockets(ctx: StepContext, units: readonly MetricsUnits[]): Promise<void> {
  if (units.length === 0) return;
  const sockets = units.map(({ socket }) => socket);
  await runOrThrow(ctx, systemctl('stop', sockets));
  await runOrThrow(ctx, systemctl('disable', sockets));
}

export function metricsFiles(desired: Desired, on: HostId): readonly FileSpec[] {
  return metricsOn(desired, on).flatMap(filesOf);
}

function changesOf(view: View, on: HostId, wanted: MetricsPort): readonly Change[] {
  const { source, socket, address, port } = wanted;
  const unit = factOf(view, on, 'units').get(socket);
  const files = filesOf(wanted).flatMap((file) => fileChanges(factOf(view, on, 'files'), file));
  if (files.length === 0 && unit?.enabled === true && unit.active === 'active') return [];
  const failed =
    unit?.active === 'failed' ? `; ${socket} has failed, perhaps because another program has the port` : '';
  return [...files, { summary: `serve the metrics of ${source} at ${urlHost(address)}:${port}${failed}` }];
}

function filesOf({ source, socket, socketPath, servicePath, address, port }: MetricsPort): readonly FileSpec[] {
  const isOwn = source === 'keelson';
  // kubeadm gives etcd and kube-proxy the loopback address of the machine's IP family (IPv4 or IPv6).
  const loopback = address.includes(':') && (source === 'etcd' || source === 'kube-proxy') ? '::1' : '127.0.0.1';
  const service = isOwn ? answerService(paths.metricsScript) : forwardService(source, socket, loopback, port);
  return [
    { path: socketPath, mode: '644', content: metricsSocket(source, address, port, isOwn) },
    { path: servicePath, mode: '644', content: service },
    ...(isOwn ? [{ path: paths.metricsScript, mode: '644', content: metricsScript() }] : []),
  ];
}
