import pLimit from 'p-limit';
import { paths } from '../../desired/paths.ts';
import type { Ports } from '../../engine/types.ts';
import { lines } from '../../facts/probe.ts';
import { KeelsonError } from '../../model/errors.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { pathWord } from '../../model/shell-word.ts';
import { sanitizedLine } from '../../model/text.ts';
import { runRead } from '../../ports/answer.ts';
import { refusedPaths } from '../../ports/commands/files/files.ts';
import { factIfKnown } from '../../state/fact.ts';
import { directoriesConverted } from '../../steps/conversion/directories-converted.ts';
import { WRITES } from '../../steps/lib/types.ts';
import type { MadePlan } from '../run/run.ts';
import { stepsNeeding } from '../safeguards.ts';

const AT_A_TIME = 32;

/** Finds the files that the plan writes, and that their machines would refuse. A machine that does not answer is left to its steps. */
export async function findRefusedPaths(
  made: MadePlan,
  { machines }: Pick<Ports, 'machines'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const { result } = made;
  // The conversion of an adopted machine first gives its directories to root.
  const converted = result.ok ? result.plan.steps.filter(({ kind }) => kind === directoriesConverted.kind) : [];
  const byHost = Map.groupBy(stepsNeeding('safePaths', made), ({ on }) => on);
  const found = await pLimit(AT_A_TIME).map(byHost, async ([host, steps]) => {
    const machine = machines.get(host);
    if (machine === undefined || converted.some(({ on }) => on === host)) return [];
    const files = new Set(steps.flatMap(({ changes }) => changes.flatMap((change) => change[WRITES] ?? [])));
    // The steps after a join change the files that kubeadm has yet to write.
    if (factIfKnown(made.view.facts, host, 'node')?.kubeletConfigured === false)
      files.add(paths.nodeKubeletConfig).add(paths.kubeletKubeconfig);
    const answer = await runRead(machine.read, refusedPaths([...files]), signal).catch((error: unknown) => {
      if (!(error instanceof KeelsonError) || signal.aborted) throw error;
    });
    return [...new Set(lines(answer?.stdout ?? ''))].map((line) => refusal(host, line));
  });
  return found.flat();
}

function refusal(host: HostId, line: string): Finding {
  const [, path = '', why = ''] = sanitizedLine(line).split('|');
  const action = REMEDIES.find(([form]) => form.test(why))?.[1](path);
  return finding('host.file-refused', 'error', `keelson cannot write to ${path} on ${host}, because it ${why}`, {
    host,
    ...(action !== undefined && { action: `On ${host}, ${action}. Then run the same command again.` }),
  });
}

/** The remedy for each reason that safe-paths.sh prints. */
const REMEDIES: readonly (readonly [RegExp, (path: string) => string])[] = [
  [/belong to root/, (path) => `run chown -h root:root ${pathWord(path)}`],
  [/by everybody/, (path) => `run chmod o-w ${pathWord(path)}`],
  [/read-only/, (path) => `mount the file system of ${path} for writing`],
  [/leads to no directory/, (path) => `create or mount the directory to which ${path} leads`],
  [/^/, (path) => `move ${path} away`],
];
