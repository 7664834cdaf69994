import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { runRead } from '../../ports/answer.ts';
import { damagedPackages } from '../../ports/commands/node/rebuild.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { factOf } from '../../state/fact.ts';
import { packageManagerOf } from '../../state/software/lacking-programs.ts';
import { ownDnfSource } from '../../state/software/package-source.ts';
import { installPackages, refreshLists } from '../machine/apt.ts';
import { installWithDnf } from '../machine/dnf.ts';
import { KUBERNETES } from '../machine/packages.ts';

/** Installs the node's packages again if their files differ from the package manager's checksums. Kubernetes' packages keep their version. */
export async function reinstallDamaged(ctx: StepContext, view: View, on: HostId): Promise<void> {
  if (view.desired.software.source !== 'packages') return;
  const { stdout } = await runRead(ctx.host, damagedPackages(), ctx.signal);
  const isDnf = packageManagerOf(view, on) === 'dnf';
  const names = [...stdout.matchAll(/^(\S+) (\S+)$/gm)].map(([, name = '', version]) =>
    KUBERNETES.includes(name) ? `${name}${isDnf ? '-' : '='}${version}` : name,
  );
  if (names.length === 0) return;
  const { os } = factOf(view, on, 'machine');
  if (isDnf) await installWithDnf(ctx, names, ownDnfSource(view), { os });
  else await installPackages(ctx, names, await refreshLists(ctx), os);
}
