import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { balancerRemainsOf, type Remains } from '../../state/nodes/reset-inventory.ts';
import { verdictFor } from '../lib/compare.ts';
import { wordParam } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { balancerLines, endBalancer } from '../machine/reset-host.ts';

type Params = { of: 'local' | 'virtual-ip' };

/** Removes the services and files of a kind of load balancer that the cluster no longer uses. The packages stay installed. */
export const balancerRemoved = defineStep<Params, Params>({
  kind: 'balancer-removed',
  risk: 'safe',
  attempts: 2,
  settleMs: 5_000,
  parse: (params) => ({ of: wordParam(params, 'of', ['local', 'virtual-ip']) }),
  title: ({ of }, on) => `remove the ${of === 'local' ? 'local load balancer' : 'old load balancer'} from ${on}`,
  reads: (_params, on) => [
    { on, fact: 'files' },
    { on, fact: 'units' },
  ],
  judge: (params, view, on) => verdictFor(balancerLines(partsOn(params, view, on)).map((summary) => ({ summary }))),
  apply: async (params, ctx, view, on) => {
    await endBalancer(ctx, partsOn(params, view, on));
    if (params.of === 'local') await runOrThrow(ctx, systemctl('daemon-reload'));
  },
});

/** keepalived's file comes last, because it shows the next plan that an interrupted removal is unfinished. */
function partsOn({ of }: Params, view: View, on: HostId): Remains['balancer'] {
  return balancerRemainsOf(view, on)
    .filter(({ program }) => (program === null) === (of === 'local'))
    .toReversed();
}
