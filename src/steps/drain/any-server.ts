import { goDurationSeconds } from '../../config/fields/duration.ts';
import { readyServers } from '../../facts/ready-servers.ts';
import type { View } from '../../facts/types.ts';
import type { ErrorCode } from '../../model/codes.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import type { KubeCall } from '../../ports/kube-api.ts';
import type { StepContext } from '../../ports/step-context.ts';

const RETRY_MS = 1_000;

/** Transient errors: a retry may succeed, on another API server or a moment later on the same one. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'kube.unreachable',
  'kube.not-listening',
  'kube.timeout',
  'kube.answer',
]);

/** A function that runs repeatable API requests. It tries one API server after the other, for up to `timeouts.nodeReady`. */
export type AnyServer = <T>(requests: (call: KubeCall) => Promise<T>) => Promise<T>;

/** Creates an {@link AnyServer} that prefers ready API servers, and among them those not on the machine `beside`. `pauses` aborts the wait between tries. */
export function anyServer(ctx: StepContext, view: View, beside: HostId, pauses = ctx.signal): AnyServer {
  const { clock, signal } = ctx;
  const ready = readyServers(view).toSorted((a, b) => Number(a === beside) - Number(b === beside));
  const servers = [...new Set([...ready, ...view.desired.controlPlanes.keys()])];
  const patienceMs = goDurationSeconds(view.desired.config.spec.timeouts.nodeReady) * 1000;
  let turn = 0;
  return async (requests) => {
    const end = clock.monotonicMs() + patienceMs;
    for (let isFirst = true; ; isFirst = false) {
      const tried = turn;
      try {
        return await requests({ on: servers[tried % servers.length] ?? beside, signal });
      } catch (error) {
        if (!(error instanceof KeelsonError) || !PASSING.has(error.code) || clock.monotonicMs() >= end) throw error;
        if (isFirst && turn === tried) ctx.note(`waiting for an API server: ${error.message}`, 'important');
        // Parallel requests may all fail on the same server. `turn` then advances only once, so that the next server is not skipped.
        turn = Math.max(turn, tried + 1);
        await clock.sleep(RETRY_MS, pauses);
      }
    }
  };
}
