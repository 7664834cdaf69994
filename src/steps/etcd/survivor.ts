import { paths, socketPath } from '../../desired/paths.ts';
import { SURVIVOR_COPY, SURVIVOR_PORT } from '../../desired/survivor.ts';
import { exitReason } from '../../diagnosis/exit-reason.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { ifAnswered, runRead } from '../../ports/answer.ts';
import { readInitialCluster, showsDamage } from '../../ports/commands/etcd/etcd.ts';
import { endSurvivor, wakeSurvivor } from '../../ports/commands/etcd/survivor.ts';
import type { EtcdEndpoint } from '../../ports/etcd-admin.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { manifestImage } from '../../render/manifest.ts';
import { isBetween } from '../../state/etcd/set-aside-data.ts';
import { factOf } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { outputOrThrow, runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';
import { makeManifest } from './etcd-member.ts';

const POLL_MS = 500;
/** How often to check whether a temporary etcd that does not answer still runs. */
const LOOK_MS = 2_000;
const STARTS_MS = 300_000;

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
    const hasData = data.is === 'data' || isBetween(view, on);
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
    const socket = socketPath(view.desired.criSocket);
    if (work === 'end') return runOrThrow(ctx, endSurvivor(socket, dataDir, SURVIVOR_COPY));
    const image = manifestImage((await makeManifest(ctx, view, on, 'running')).text);
    if (image === null) throw new KeelsonError('internal', 'kubeadm’s manifest names no image');
    const clusterId = view.desired.cluster.etcdClusterId ?? '';
    const place = { copy: SURVIVOR_COPY, port: SURVIVOR_PORT, clusterId };
    const command = wakeSurvivor({ socket, image, dataDir, pkiDir: paths.etcdPkiDirectory }, place);
    if ((await outputOrThrow(ctx, command)).stdout.trim() === 'none') return;
    const { why, log } = await startsOrExits(ctx, on);
    if (why === null) return;
    if (log.some(showsDamage)) {
      ctx.note(`etcd cannot read the data of ${on}, so the restore does not use it: ${why}`, 'important');
      return;
    }
    // The next attempt would count as done if the copy stayed, and the restore would go on without this member's data.
    await runOrThrow(ctx, endSurvivor(socket, dataDir, SURVIVOR_COPY));
    throw new KeelsonError(
      'etcd.not-healthy',
      `a temporary etcd with a copy of the data of ${on} does not start: ${why}`,
      {
        host: on,
        action: `Fix the cause on ${on}, such as a lack of memory or disk space, or a program on port ${SURVIVOR_PORT}. Then run the same command again. To restore without this member’s data, move ${dataDir}/member away first.`,
        ...(log.length > 0 && { output: log.join('\n') }),
      },
    );
  },
});

/** Waits until the temporary etcd leads or has exited. `why` is null if it leads. `log` has its last lines if it has exited. */
async function startsOrExits(ctx: StepContext, on: HostId): Promise<{ why: string | null; log: readonly string[] }> {
  let nextLook = ctx.clock.monotonicMs() + LOOK_MS;
  let log: readonly string[] = [];
  const late = await waitUntil(ctx, { withinMs: STARTS_MS, everyMs: POLL_MS, mayStop: true }, async () => {
    const status = await ctx.etcd.status(survivorEndpoint(on), ctx.signal);
    if (status.is === 'ok') return status.value.leaderId === null ? 'it has not read its log yet' : null;
    if (ctx.clock.monotonicMs() < nextLook) return status.message;
    nextLook = ctx.clock.monotonicMs() + LOOK_MS;
    const answer = await ifAnswered(runRead(ctx.host, readInitialCluster(), ctx.signal));
    log = answer?.stdout.split('\n').filter((line) => line.trim() !== '') ?? [];
    return log.length === 0 ? status.message : null;
  });
  return { why: log.length === 0 ? late : exitReason(log), log };
}
