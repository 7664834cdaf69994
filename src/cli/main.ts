import { type Command, CommanderError } from 'commander';
import { asKeelsonError, KeelsonError } from '../model/errors.ts';
import { cannotWrite } from '../model/file-error.ts';
import { document, jsonText, serialise } from '../operations/reports/document.ts';
import type { Handler } from './define.ts';
import { untilNext } from './duration.ts';
import type { Interruption } from './interruption.ts';
import type { Io } from './io.ts';
import { clusterFlags, forSameCluster } from './next-command.ts';
import { buildProgram } from './program.ts';
import type { Prompter } from './prompter.ts';
import { type GlobalOptions, makeSession, type OutputFormat, type Session } from './session.ts';
import { typedPaths } from './typed-paths.ts';
import { errorLines } from './views/human/error.ts';
import { makeStyle, wantsColour } from './views/human/style.ts';
import { duration } from './views/human/text.ts';

/** Runs the command line and returns the exit code. Never throws, and does not exit the process. */
export async function main(
  argv: readonly string[],
  io: Io,
  interruption: Interruption,
  prompter: Prompter,
): Promise<number> {
  let exitCode = 0;
  const dispatch = async (load: () => Promise<Handler>, args: readonly unknown[], command: Command): Promise<void> => {
    const typed = await typedPaths(command, args, command.optsWithGlobals(), io.env);
    const options = typed.options as GlobalOptions & Record<string, unknown>;
    const session = makeSession(
      io,
      { ...options, verbose: options.verbose === true, yes: options.yes === true, argv },
      interruption,
      prompter,
    );
    for (const note of typed.notes) session.tell(note);
    exitCode = await withTimeout(session, async () => (await load())(session, typed.args, options));
  };
  const program = buildProgram(dispatch, {
    out: io.stdout.write,
    err: io.stderr.write,
    columns: Math.min(io.stdout.size().columns, 120),
  });
  try {
    if (argv[0] === '__complete') {
      const { completions } = await import('./completion/complete.ts');
      io.stdout.write(await completions(program, argv.slice(2), io.env.KEELSON_FILE));
      return 0;
    }
    const words = argv.some(asksForHelp) ? (await import('./usage-error.ts')).withoutFalseHelp(program, argv) : argv;
    await program.parseAsync([...words], { from: 'user' });
    await io.stdout.written().catch((error: unknown) => {
      throw new KeelsonError('output.lost', cannotWrite('standard output', error), { cause: error });
    });
    return exitCode;
  } catch (error) {
    if (error instanceof CommanderError && error.code === 'commander.version')
      io.stdout.write(`${(await import('./version.ts')).versionText()}\n`);
    if (error instanceof CommanderError && (error.exitCode === 0 || error.code === 'commander.help'))
      return error.exitCode;
    // Interrupted work fails with many different errors, but the real reason is the signal or the timeout.
    const reason = interruption.reason();
    const { usageError, withHelp } = await import('./usage-error.ts');
    const told =
      error instanceof CommanderError
        ? usageError(error, program, argv)
        : withHelp(asKeelsonError(error), program, argv);
    const shown =
      reason !== null && (told.code === 'interrupted' || told.code === 'internal' || isAbort(error))
        ? because(reason, told)
        : told;
    // Flags after `--`, such as kubectl's -o, are not keelson's.
    await showError(shown, argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv, io);
    return shown.exitCode;
  }
}

async function withTimeout({ options, interruption, io, tell }: Session, run: () => Promise<number>): Promise<number> {
  const limits =
    options.timeout === undefined ? [] : [{ flag: `--timeout ${options.timeout.text}`, ms: options.timeout.ms }];
  if (options.until !== undefined) {
    const ms = untilNext(options.until, io.now());
    tell(`No new node begins after ${options.until} local time, which is in ${duration(ms)}.`);
    limits.push({ flag: `--until ${options.until}`, ms });
  }
  const timers = limits.map(({ flag, ms }) => setTimeout(() => interruption.timedOut(flag), ms));
  try {
    return await run();
  } finally {
    for (const timer of timers) clearTimeout(timer);
  }
}

function asksForHelp(word: string): boolean {
  return word === 'help' || word === '--help' || word === '-h';
}

function isAbort(error: unknown): boolean {
  return error instanceof Error && (error.name === 'AbortError' || error.name === 'TimeoutError');
}

/**
 * Returns the error for a signal or timeout (`reason`), with the message of the interrupted step appended. That message may show what the step was still
 * waiting for.
 */
function because(reason: KeelsonError, told: KeelsonError): KeelsonError {
  if (told.code === reason.code) return told;
  const { host, step } = told.details;
  if (step === undefined) return new KeelsonError(reason.code, reason.message, { cause: told });
  const where = host === undefined ? { step } : { host, step };
  return new KeelsonError(reason.code, `${reason.message}: ${told.message}`, { ...where, cause: told });
}

/** Writes an error to standard error, whatever the output format is. Standard output therefore contains either a complete result or nothing. */
async function showError(error: KeelsonError, argv: readonly string[], io: Io): Promise<void> {
  const format = formatOf(argv);
  if (format !== 'human') {
    const value = document('Error', { error: error.toJSON(), exitCode: error.exitCode });
    // In JSON format the error takes a single line, like the run's events that were written before it.
    io.stderr.write(format === 'json' ? `${jsonText(value)}\n` : await serialise(value, format));
    return;
  }
  const style = makeStyle(wantsColour(io.stderr.isTTY, io.env, argv.includes('--no-color') ? false : undefined));
  const verbose = argv.some((word) => word === '--verbose' || /^-[a-z]*v[a-z]*$/.test(word));
  // Lines are wrapped only on a terminal. `makeSession` follows the same rule.
  const columns = io.stderr.isTTY ? Math.max(60, Math.min(io.stderr.size().columns, 140)) : Number.POSITIVE_INFINITY;
  const told = error.toJSON();
  const action = forSameCluster(told.action, clusterFlags(argv));
  io.stderr.write(
    errorLines({ ...told, action }, { style, columns, verbose })
      .map((line) => `${line}\n`)
      .join(''),
  );
}

/** Reads the output format directly from the arguments, because the command line itself may be invalid. */
function formatOf(argv: readonly string[]): OutputFormat {
  for (const [n, word] of argv.entries()) {
    const value = word === '-o' || word === '--output' ? argv[n + 1] : /^(?:-o=?|--output=)(.*)$/.exec(word)?.[1];
    if (value === 'json' || value === 'yaml') return value;
  }
  return 'human';
}
