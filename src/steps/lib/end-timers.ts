import type { OwnTimer } from '../../desired/own-timers.ts';
import { systemctl } from '../../ports/commands/services.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { runOrThrow } from './run-or-throw.ts';

/** Stops timers, and the services that they have started. */
export async function endTimers(ctx: StepContext, timers: readonly OwnTimer[]): Promise<void> {
  if (timers.length === 0) return;
  // The timers stop first, so that they cannot start the services again.
  const units = [...timers.map(({ timer }) => timer), ...timers.map(({ service }) => service)];
  await runOrThrow(ctx, systemctl('stop', units));
  const names = timers.map(({ timer }) => timer);
  await runOrThrow(ctx, systemctl('disable', names));
}
