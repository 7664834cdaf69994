import { goDurationSeconds } from '../../config/fields/duration.ts';
import { joinWords } from '../../model/text.ts';
import { textParams } from '../lib/params.ts';
import { defineStep } from '../lib/types.ts';
import { mustSucceed, oneLine } from './users-command.ts';

/** `nodes` is a comma-separated list of the batch's workers. `pause` is the time to wait before the batch begins; it is `0s` for the first batch. */
type Batch = Readonly<Record<'nodes' | 'pause', string>>;

/** Waits for `spec.upgrade.pause`, and runs `spec.upgrade.beforeBatch`. The workers of the batch begin after this step. */
export const batchBegins = defineStep<Batch, Batch>({
  kind: 'batch-begins',
  traits: { besideEtcd: true, leavesNoTrace: true },
  risk: 'safe',
  parse: textParams('nodes', 'pause'),
  title: ({ nodes }) => `begin the batch of ${joinWords(nodes.split(','))}`,
  reads: () => [],
  judge: ({ pause }, { desired }) => {
    const line = desired.config.spec.upgrade?.beforeBatch;
    const summaries = [
      ...(goDurationSeconds(pause) > 0 ? [`wait ${pause}`] : []),
      ...(line === undefined ? [] : [`run on this computer: ${oneLine(line)}`]),
    ];
    return summaries.length === 0
      ? { is: 'satisfied' }
      : { is: 'needed', changes: summaries.map((summary) => ({ summary })) };
  },
  apply: async ({ nodes, pause }, ctx, { desired }) => {
    await ctx.clock.sleep(goDurationSeconds(pause) * 1000, ctx.idle);
    const { config } = desired;
    const line = config.spec.upgrade?.beforeBatch;
    if (line === undefined) return;
    ctx.note('running spec.upgrade.beforeBatch');
    const environment = { KEELSON_CLUSTER: config.metadata.name, KEELSON_NODES: nodes.replaceAll(',', ' ') };
    // The first Ctrl-C also stops the user's command, because the batch will not start anyway.
    mustSucceed(ctx, 'spec.upgrade.beforeBatch', await ctx.runLocally(line, environment, ctx.idle));
  },
});
