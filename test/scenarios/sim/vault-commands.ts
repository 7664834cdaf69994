import type { Subject } from '../../../src/operations/run/run.ts';
import { chooseVault, LOCAL } from '../../../src/operations/vault/choose.ts';
import { fetchVault } from '../../../src/operations/vault/fetch.ts';
import { shareVault } from '../../../src/operations/vault/share.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { contextOf } from './target.ts';

// The parts of commands that concern the machines' copies of the vault. Their calls have no numbers, so that recorded cuts keep their places.

const never = new AbortController().signal;

async function unnumbered<T>(process: SimProcess, work: (process: SimProcess) => Promise<T>): Promise<T> {
  process.gate.numbers(false);
  return work(process).finally(process.exit);
}

/** Fetches the vault as `openContext` does: again and again, while the newer vault knows other machines. */
export async function fetchNewest(sim: SimCluster, start: () => SimProcess): Promise<Pick<Subject, 'vaultProblem'>> {
  const known = (): string => [...sim.machines.keys()].filter((id) => sim.knows(id)).join();
  for (;;) {
    const before = known();
    const { name } = sim.options.config.metadata;
    const { problem } = await unnumbered(start(), ({ ports }) =>
      fetchVault(ports, name, (text) => sim.note(text), never),
    );
    if (known() === before) return problem === undefined ? {} : { vaultProblem: problem };
  }
}

/** Stores on the machines what a command without a plan has written. */
export function share(sim: SimCluster, process: SimProcess, subject: Subject, command: string): Promise<boolean> {
  return unnumbered(process, () => shareVault(contextOf(process, subject), command, (text) => sim.note(text)));
}

/** Runs `keelson vault choose NAME`. Without a name, the operator lists the versions, and takes the one that was written last. */
export function choose(sim: SimCluster, process: SimProcess, subject: Subject, name?: string): Promise<void> {
  return unnumbered(process, async () => {
    const context = contextOf(process, subject);
    const request = { confirm: async () => true, note: (text: string) => sim.note(text), signal: never };
    const { choices = [] } = name === undefined ? ((await chooseVault(context, request)) ?? {}) : {};
    const [last] = choices.toSorted((a, b) => (b.version?.at ?? '').localeCompare(a.version?.at ?? ''));
    const chosen = name ?? last?.name ?? LOCAL;
    sim.note(`$ keelson vault choose ${chosen}`);
    await chooseVault(context, { ...request, name: chosen });
  });
}
