import { fullName } from '../../desired/images.ts';
import { paths, socketPath } from '../../desired/paths.ts';
import { SURVIVOR_COPY, SURVIVOR_PORT } from '../../desired/survivor.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { type RestoreTool, restoreToolOf } from '../../model/restore-tool.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { readInitialCluster } from '../../ports/commands/etcd/etcd.ts';
import { endSurvivor, wakeSurvivor } from '../../ports/commands/etcd/survivor.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage, manifestVersion } from '../../render/manifest.ts';
import { holdsData } from '../../state/etcd/new-member.ts';
import { isBetween } from '../../state/etcd/set-aside-data.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { makeManifest } from './etcd-member.ts';
import { fetchRestoreImage } from './restore-image.ts';

const POLL_MS = 500;
/** How often to check whether a temporary etcd that does not answer still runs. */
const LOOK_MS = 2_000;
const STARTS_MS = 300_000;

/** These reasons say nothing about the data, so a restore without it could lose writes for nothing. */
const OF_THE_MACHINE = /of free space|no space left|address already in use|cannot allocate memory|too many open files/i;

type Work = { work: 'begin' | 'end' };

/** The address of the temporary etcd that runs with a copy of the member's data. */
export function survivorEndpoint(host: HostId): EtcdEndpoint {
  return { host, address: '127.0.0.1', port: SURVIVOR_PORT };
}

/** Makes a member's data readable without a quorum. `begin` starts a temporary etcd with a copy of the data. `end` stops that etcd and removes the copy. */
export const etcdSurvivor = defineStep<Work, Work>({
  kind: 'etcd-survivor',
  traits: { besideEtcd: true, restores: true },
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: (params) => ({ work: wordParam(params, 'work', ['begin', 'end']) }),
  title: ({ work }, on) =>
    work === 'begin' ? `look at etcd’s data on ${on}` : `remove the copy of etcd’s data on ${on}`,
  reads: (_params, on) => (['files', 'manifests', 'etcdData'] as const).map((fact) => ({ on, fact })),
  judge: ({ work }, view, on) => {
    const { dataDir } = view.desired.config.spec.etcd;
    const data = factOf(view, on, 'etcdData');
    // A database without a WAL is usually the empty one of a member that has lost its data, so it is read only if nothing else is left.
    const isLast = data.is === 'remains' && !view.desired.members.some(({ host }) => hasLog(view, host));
    const hasData = hasLog(view, on) || isLast;
    if (work === 'begin' ? !hasData || data.survivor === true : data.survivor !== true) return { is: 'satisfied' };
    return verdictFor(
      work === 'begin'
        ? [
            {
              summary: `copy ${dataDir}, and start a temporary etcd on the copy, which only keelson can reach; the member stays as it is`,
            },
          ]
        : [{ summary: 'stop the temporary etcd' }],
    );
  },
  apply: async ({ work }, ctx, view, on) => {
    const { dataDir } = view.desired.config.spec.etcd;
    const end = () => runOrThrow(ctx, endSurvivor(socketPath(view.desired.criSocket), dataDir, SURVIVOR_COPY));
    if (work === 'end') return end();
    const { text } = await makeManifest(ctx, view, on, 'running');
    const image = manifestImage(text);
    if (image === null) throw new KeelsonError('internal', 'kubeadm’s manifest names no image');
    let alone: string | null;
    try {
      const withLog = hasLog(view, on) ? await wake(ctx, view, image) : 'it has no WAL';
      if (withLog === null) return;
      ctx.note(`etcd does not start on a copy of the data of ${on}: ${withLog}`, 'important');
      alone = await wakeDatabase(ctx, view, image, manifestVersion(text) ?? '');
    } catch (error) {
      // The next attempt would count as done if the copy stayed, and the restore would go on without this member's data.
      if (error instanceof KeelsonError && !error.code.startsWith('host.')) await end();
      throw error;
    }
    ctx.note(
      alone === null
        ? `keelson reads the database of ${on} alone: writes that were only in its WAL are lost`
        : `keelson cannot read the database of ${on} alone either, so the restore does not use its data: ${alone}`,
      'important',
    );
  },
});

function hasLog(view: View, host: HostId): boolean {
  return holdsData(view, host) || isBetween(view, host);
}

/** Starts the temporary etcd on the database alone. Returns the reason if that fails. */
async function wakeDatabase(ctx: StepContext, view: View, image: string, version: string): Promise<string | null> {
  const tool = restoreToolOf(image, version);
  if (tool.image === image) return wake(ctx, view, image, tool);
  const further = fullName(tool.image);
  await fetchRestoreImage(ctx, view, ctx.host.id, further);
  return wake(ctx, view, image, { ...tool, image: further });
}

/** Starts the temporary etcd, and returns the reason if that fails. Returns null if it leads, or if the machine has no data. Rejects if the machine lacks a resource. */
async function wake(ctx: StepContext, { desired }: View, image: string, tool?: RestoreTool): Promise<string | null> {
  const { dataDir } = desired.config.spec.etcd;
  const place = { socket: socketPath(desired.criSocket), image, dataDir, pkiDir: paths.etcdPkiDirectory };
  const copy = { copy: SURVIVOR_COPY, port: SURVIVOR_PORT, clusterId: desired.cluster.etcdClusterId ?? '' };
  const { exitCode, stdout, stderr } = await ctx.host.run(wakeSurvivor(place, copy, tool), ctx.signal);
  if (exitCode === 0 && stdout.trim() === 'none') return null;
  const why =
    exitCode === 0
      ? await startsOrExits(ctx)
      : exitReason(stderr.split('\n')) || `the command ended with exit code ${exitCode}`;
  if (why === null || !OF_THE_MACHINE.test(why)) return why;
  const on = ctx.host.id;
  throw new KeelsonError(
    'etcd.not-healthy',
    `a temporary etcd with a copy of the data of ${on} does not start: ${why}`,
    {
      host: on,
      action: `Free that resource on ${on}, whose data may be the newest. Then run the same command again.`,
    },
  );
}

/** Waits until the temporary etcd leads or has exited. Returns null if it leads, and otherwise etcd's own reason. */
async function startsOrExits(ctx: StepContext): Promise<string | null> {
  let nextLook = ctx.clock.monotonicMs() + LOOK_MS;
  let log: readonly string[] = [];
  const late = await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: POLL_MS, mayStop: true }, async () => {
    const status = await ctx.etcd.status(survivorEndpoint(ctx.host.id), ctx.signal);
    if (status.is === 'ok') return status.value.leaderId === null ? 'it has not replayed its WAL yet' : null;
    if (ctx.clock.monotonicMs() < nextLook) return status.message;
    nextLook = ctx.clock.monotonicMs() + LOOK_MS;
    const answer = await ifAnswered(runRead(ctx.host, readInitialCluster(), ctx.signal));
    log = answer?.stdout.split('\n').filter((line) => line.trim() !== '') ?? [];
    return log.length === 0 ? status.message : null;
  });
  return log.length === 0 ? late : exitReason(log);
}
