import type { Readable, Writable } from 'node:stream';
import { KeelsonError } from '../model/errors.ts';
import { Secret } from '../model/secret.ts';

/** Asks a person at a terminal. Ctrl-C and the end of the input reject with `interrupted`. */
export interface Prompter {
  readonly confirm: (question: string) => Promise<boolean>;
  readonly text: (question: string, initial: string, check?: (answer: string) => string | undefined) => Promise<string>;
  readonly password: (question: string) => Promise<Secret>;
}

interface Terminal {
  input: Readable;
  output: Writable;
}

/** Returns a prompter that writes its questions to standard error, because standard output is for data. Aborting `signal` cancels a question like Ctrl-C. */
export function terminalPrompter(
  signal: AbortSignal,
  terminal: Terminal = { input: process.stdin, output: process.stderr },
): Prompter {
  // The library is loaded at the first question, because most commands ask nothing.
  const load = () => import('@clack/prompts');

  /**
   * Asks one question, with its own abort signal. With a shared signal, an answered question would still react to a later abort: it would print a line and turn
   * the echo of keys back on.
   */
  async function ask<T>(
    question: (streams: Terminal & { signal: AbortSignal }) => Promise<T>,
  ): Promise<Exclude<T, symbol>> {
    const own = new AbortController();
    const end = (): void => own.abort(signal.reason);
    if (signal.aborted) end();
    signal.addEventListener('abort', end);
    // Ctrl-D closes readline, which pauses the input, and the library then waits for ever. An answer pauses the input too, but arrives before the next turn.
    let closed: NodeJS.Immediate | undefined;
    const endSoon = (): void => {
      closed ??= setImmediate(end);
    };
    terminal.input.on('pause', endSoon);
    try {
      const answer = await question({ ...terminal, signal: own.signal });
      if (typeof answer === 'symbol')
        throw new KeelsonError('interrupted', 'interrupted at a question', { action: 'Run the same command again.' });
      return answer as Exclude<T, symbol>;
    } finally {
      signal.removeEventListener('abort', end);
      terminal.input.off('pause', endSoon);
      clearImmediate(closed);
    }
  }

  return {
    confirm: async (message) => {
      const { confirm } = await load();
      return ask((streams) => confirm({ message, initialValue: false, ...streams }));
    },
    text: async (message, initialValue, check) => {
      const { text } = await load();
      const validate = check && { validate: (value: string | undefined) => check(value ?? '') };
      return (await ask((streams) => text({ message, initialValue, ...validate, ...streams }))) ?? '';
    },
    password: async (message) => {
      const { password } = await load();
      return new Secret((await ask((streams) => password({ message, ...streams }))) ?? '');
    },
  };
}
