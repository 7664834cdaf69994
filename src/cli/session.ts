import { KeelsonError } from '../model/errors.ts';
import type { Secret } from '../model/secret.ts';
import { type Document, serialise } from '../operations/reports/document.ts';
import type { Interruption } from './interruption.ts';
import type { Io } from './io.ts';
import { forSameCluster } from './next-command.ts';
import type { Prompter } from './prompter.ts';
import { makeStyle, type Style, wantsColour } from './views/human/style.ts';
import { escapeControls, joinLines, onlyColours } from './views/human/text.ts';
import { waitingLine } from './waiting-line.ts';

/** The flags of every command. */
export interface GlobalOptions {
  /** The path of the configuration; `-` for standard input. */
  file: string;
  isUsualFile?: boolean;
  vault?: string;
  identity?: string;
  /** The kubeconfig file for an etcd on Kubernetes, as with kubectl's `--kubeconfig`. */
  kubeconfig?: string;
  /** The kubeconfig context for an etcd on Kubernetes, as with kubectl's `--context`. */
  context?: string;
  output: OutputFormat;
  verbose: boolean;
  color: boolean;
  yes: boolean;
  /** The arguments as the user has typed them. */
  argv?: readonly string[];
  timeout?: { ms: number; text: string };
  /**
   * The value of `--until`: a local time, such as `05:00`. After that time, keelson does not begin work on another node. Only the commands that disrupt nodes
   * have this flag.
   */
  until?: string;
}

export type OutputFormat = 'human' | 'json' | 'yaml';

/** The input and output of one command: data on standard output, everything else on standard error. */
export interface Session {
  io: Io;
  options: GlobalOptions;
  interruption: Interruption;
  /** The colours for standard output. */
  out: Style;
  /** The colours for standard error. */
  err: Style;
  columns: number;
  /** The terminal's height in rows; infinite if standard output is not a terminal. */
  rows: number;
  /** Prepares a line for standard output. Removes newlines and control codes that may come from machines. Adds the flags that select this cluster to suggested commands. */
  line: (text: string) => string;
  /** Prints the command's result, as text or as a JSON or YAML document. */
  print: (value: Document, lines: () => readonly string[]) => Promise<void>;
  /** Prints a note for people. It is not part of JSON or YAML output. */
  tell: (text: string) => void;
  /** Waits for `work`. If that takes more than a moment, the terminal shows which machines have not answered yet. */
  during: <T>(whom: () => readonly string[], work: Promise<T>) => Promise<T>;
  /** Asks a yes-or-no question, unless `--yes` was given. Without a terminal, throws an error that suggests `--yes`. */
  confirm: (question: string) => Promise<boolean>;
  /** Returns the prompter. If questions cannot be asked, throws an error that tells the user to give `flags` instead. */
  ask: (flags: string) => Prompter;
  /** Asks for a secret, because secrets must not be passed as flags. This works with every output format, because the question goes to standard error. */
  askSecret: (question: string, instead: string) => Promise<Secret>;
  /** Asks for the name that belongs to a secret. Like `askSecret`, this works with every output format. */
  askText: (question: string, instead: string) => Promise<string>;
}

function notAsked(why: string, instead: string): KeelsonError {
  return new KeelsonError('usage', `${why}, but this command needs an answer`, { action: `Give ${instead}.` });
}

export function makeSession(io: Io, options: GlobalOptions, interruption: Interruption, prompter: Prompter): Session {
  const colours = [io.stdout, io.stderr].map(({ isTTY }) =>
    wantsColour(isTTY, io.env, options.color ? undefined : false),
  );
  const [out, err] = colours.map(makeStyle) as [Style, Style];
  // The output of commands contains texts from machines, backups and clusters, so control codes are removed.
  const [forOut, forErr] = colours.map((has) => (has ? onlyColours : escapeControls)) as [
    typeof escapeControls,
    typeof escapeControls,
  ];
  const human = options.output === 'human';
  const waiting = waitingLine(io.stderr, io.monotonicMs);

  function ask(flags: string): Prompter {
    if (io.interactive && human) return prompter;
    const why = io.interactive
      ? `keelson cannot ask questions with -o ${options.output}`
      : 'keelson cannot ask questions without a terminal';
    throw notAsked(why, flags);
  }

  async function onTerminal<T>(question: () => Promise<T>, instead: string): Promise<T> {
    if (io.interactive) return waiting.without(question);
    throw notAsked('keelson cannot ask questions without a terminal', instead);
  }

  const line = (text: string): string => forSameCluster(forOut(joinLines(text)), options);

  return {
    io,
    options,
    interruption,
    out,
    err,
    // Without a terminal no line is wrapped, so that commands can be copied from a log, and lines can be searched.
    columns:
      io.stdout.isTTY || io.stderr.isTTY
        ? Math.max(60, Math.min(io.stdout.size().columns, 140))
        : Number.POSITIVE_INFINITY,
    rows: io.stdout.isTTY ? io.stdout.size().rows : Number.POSITIVE_INFINITY,
    line,
    print: async (value, lines) => {
      if (options.output !== 'human') {
        io.stdout.write(await serialise(value, options.output));
        return;
      }
      io.stdout.write(
        lines()
          .map((text) => `${line(text)}\n`)
          .join(''),
      );
    },
    tell: (text) => {
      if (human) waiting.without(() => io.stderr.write(`${forErr(text)}\n`));
    },
    during: (whom, work) => (human && io.stderr.isTTY && io.env.TERM !== 'dumb' ? waiting.during(whom, work) : work),
    confirm: async (question) => options.yes || (await ask('--yes').confirm(question)),
    ask,
    askSecret: (question, instead) => onTerminal(() => prompter.password(question), instead),
    askText: (question, instead) => onTerminal(() => prompter.text(question, ''), instead),
  };
}
