import { KeelsonError } from '../../model/errors.ts';
import { type Context, type Located, locate, type OpenOptions, openContext } from '../open/context.ts';
import { refused } from '../run/run.ts';
import { shareVault } from './share.ts';

// These functions serve the commands that need the vault, but no machine. They also work when no machine answers.

/** Opens the cluster only for its vault; null if no machine can be asked, for example without ssh. */
async function openForVault(options: OpenOptions): Promise<Context | null> {
  if (options.cached === true) return null;
  const light = { software: 'unread', lenient: true, offline: true, connect: false, leaving: true } as const;
  return openContext({ ...options, ...light }).catch((error: unknown) => {
    if (error instanceof KeelsonError) return null;
    throw error;
  });
}

/** Fetches the newest vault, and then does what {@link locate} does. */
export async function locateNewest(options: OpenOptions): Promise<Located> {
  await using context = await openForVault(options);
  const problem = context?.subject.vaultProblem;
  if (problem !== undefined && (await context?.ports.vault.read().catch(() => null))?.is === 'open')
    options.note?.(`Warning: this directory’s vault may be out of date: ${problem.message.replace(/\.$/, '')}.`);
  return { ...(await locate(options)), closed: context?.closed };
}

/** Runs `change` with the newest vault, and stores the result on the machines. Rejects first if the directory may lack the newest version. */
export async function changeVault<T>(
  options: OpenOptions,
  command: string,
  change: (located: Located) => Promise<T>,
): Promise<T> {
  await using context = await openForVault(options);
  if (context?.subject.vaultProblem !== undefined) throw refused([context.subject.vaultProblem]);
  try {
    return await change(await locate(options));
  } finally {
    if (context !== null) await shareVault(context, command, options.note);
  }
}
