import { PROGRAMS, type Program } from '../../desired/units.ts';
import type { UnitFacts, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { FileSpec } from '../../model/file.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText } from '../../model/text.ts';
import { checkLoadBalancer } from '../../ports/commands/load-balancer/load-balancer.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { factOf, newerThan } from '../../state/fact.ts';
import { lackingPrograms, toInstallByHand } from '../../state/software/lacking-programs.ts';

// The steps that run haproxy or keepalived as a service share these functions.

/** The effect of a reload of haproxy. */
export const RELOADED = 'new connections use the new file at once; existing ones are closed after a minute';

/** Rejects unless the machine's own program accepts the new configuration. */
export async function mustAccept(ctx: StepContext, program: Program, { path, content }: FileSpec): Promise<void> {
  if (typeof content !== 'string') throw new Error('a load balancer’s configuration is no secret');
  const result = await ctx.host.run(checkLoadBalancer(program, content), ctx.signal);
  if (result.exitCode === 0) return;
  const output = plainText(`${result.stdout}\n${result.stderr}`.trim(), 8_000);
  throw new KeelsonError(
    'load-balancer.refused',
    `${program} on ${ctx.host.id} does not accept the new ${path}, and the old one stays: ${firstLine(output)}`,
    { host: ctx.host.id, output },
  );
}

function firstLine(text: string): string {
  return (
    text.split('\n').find((line) => /alert|error|unknown|invalid|non-existent|fail/i.test(line)) ??
    text.split('\n')[0] ??
    ''
  );
}

/** Whether the running program has not read the latest version of its configuration. */
export function hasUnreadConfig(view: View, on: HostId, path: string, { startedAt, settledAt }: UnitFacts): boolean {
  return newerThan(factOf(view, on, 'files'), path, Math.max(startedAt, settledAt));
}

/** Returns a finding if the user has to install haproxy or keepalived. With packages, an earlier step installs them. */
export function missingPrograms(view: View, on: HostId): Finding | null {
  if (view.desired.software.source === 'packages') return null;
  const lacking = lackingPrograms(view, on, 'the load balancer').filter(({ program }) =>
    PROGRAMS.some((name) => name === program),
  );
  return lacking.length === 0 ? null : toInstallByHand('load-balancer.programs', view, on, lacking);
}
