/** An output stream. In production it is the process's stdout or stderr. Tests use a recorder. */
export interface Output {
  readonly write: (text: string) => void;
  /** Resolves when all output is written. Rejects with the system's error if a write failed. A pipe that its reader has closed (EPIPE) is not an error. */
  readonly written: () => Promise<void>;
  readonly isTTY: boolean;
  /** The file descriptor; a recorder has none. */
  readonly fd?: number;
  /** The present number of columns and rows; 80 by 24 when the stream is not a terminal. */
  readonly size: () => { columns: number; rows: number };
  /** Calls `changed` at each resize, until the returned function is called. */
  readonly onResize: (changed: () => void) => () => void;
}

/** The parts of the process that the command line uses. */
export interface Io {
  stdout: Output;
  stderr: Output;
  /** Reads all of standard input. Used for `-f -`. */
  readStdin: () => Promise<string>;
  /** Whether questions may be asked: both standard input and standard error are terminals. */
  interactive: boolean;
  env: Readonly<Record<string, string | undefined>>;
  now: () => Date;
  monotonicMs: () => number;
  /** Turns off the echo of typed keys until the returned function is called. Keys that send signals, such as Ctrl-C, still work. */
  muteKeys?: () => () => void;
  /** Registers a function that is called when the process exits, for whatever reason. */
  atExit?: (call: () => void) => void;
}

/** Returns an output stream that stores everything written to it. Used by tests and for the reference page. */
export function recorder(columns = 100, isTTY = false): Output & { text: () => string } {
  let text = '';
  return {
    write: (more) => {
      text += more;
    },
    written: () => Promise.resolve(),
    isTTY,
    size: () => ({ columns, rows: 24 }),
    onResize: () => () => undefined,
    text: () => text,
  };
}
