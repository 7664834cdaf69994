import { CA_FILE, endpointAnswer, isSilence } from '../../facts/load-balancer.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { askAll } from '../../ports/answer.ts';
import { probeEndpoint } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { leavingMachine } from '../../state/nodes/leaving-machine.ts';
import { waitUntil } from '../lib/wait.ts';

/** How long to wait for an unreachable machine. A machine that is only rebooting is back within this time. */
const AWAY_MS = 120_000;
const PAUSE_MS = 5_000;

/**
 * Waits two minutes, and rejects if one of these unreachable machines comes back. The remaining machines are about to remove it as a VRRP peer. If it returned
 * after that, two machines would hold the virtual IP at the same time.
 */
export async function mustStayDown(ctx: StepContext, view: View, hosts: readonly HostId[]): Promise<void> {
  if (hosts.length === 0) return;
  ctx.note(`waiting two minutes in case ${hosts.join(' and ')} comes back`, 'important');
  const port = view.desired.endpoint?.port ?? 0;
  const machines = hosts.map((host) => leavingMachine(view, host));
  // The wait may be interrupted, because nothing has been changed yet.
  await waitUntil(ctx, { withinMs: AWAY_MS, everyMs: PAUSE_MS, mayStop: true }, async () => {
    const looks = machines.map(({ address }) => probeEndpoint(address, port, CA_FILE));
    const answers = await askAll(ctx.host, looks, ctx.signal);
    const back = machines[answers.findIndex(({ stdout }) => !isSilence(endpointAnswer(stdout)))];
    if (back !== undefined)
      throw new KeelsonError(
        'leave.not-dead',
        `keelson was about to remove ${back.host} as a dead machine, but it answers again and may hold the virtual IP`,
        {
          host: back.host,
          action: `Make sure that SSH to ${back.host} works, so that keelson can clean it up, or switch the machine off permanently. Then run the same command again.`,
        },
      );
    return 'none has come back';
  });
}
