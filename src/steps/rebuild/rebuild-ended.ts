import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { removePaths } from '../../ports/commands/files/files.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { desiredNode } from '../../state/cluster-view.ts';
import { rebuildPhase } from '../../state/nodes/rebuild.ts';
import { anyServer } from '../drain/any-server.ts';
import { returnNode } from '../drain/drain-node.ts';
import { kubeletReports } from '../kubernetes/kubelet/kubelet-reports.ts';
import { verdictFor } from '../lib/compare.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

const POLL_MS = 1_000;

/** Returns a rebuilt node to service. The rebuild also ends if the node stays sick, so that the next `--rebuild` starts from the beginning. */
export const rebuildEnded = defineStep({
  kind: 'rebuild-ended',
  risk: 'safe',
  settleMs: 10_000,
  title: (_params, on) => `finish the rebuild of ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }, 'kube'],
  judge: (_params, view, on) =>
    verdictFor(rebuildPhase(view, on) === null ? [] : [{ summary: 'wait until it is Ready, and uncordon it' }]),
  apply: async (_params, ctx, view, on) => {
    const late = await whyNotReady(ctx, view, on);
    if (late === null) await returnNode(ctx, view, on);
    await runOrThrow(ctx, removePaths([paths.rebuild]));
    if (late !== null) throw new KeelsonError('node.not-ready', `${on} is not Ready after its rebuild`, { host: on });
  },
});

function whyNotReady(ctx: StepContext, view: View, on: HostId): Promise<string | null> {
  const [{ name }, ask] = [desiredNode(view, on), anyServer(ctx, view, on)];
  const wait = { within: view.desired.config.spec.timeouts.nodeReady, everyMs: POLL_MS, mayStop: true, tells: true };
  return waitUntil(ctx, wait, async () =>
    (await ask((call) => kubeletReports(ctx.kube, call, name))) === 'ready' ? null : 'waiting: it is not Ready',
  );
}
