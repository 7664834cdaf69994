import type { Session } from './session.ts';
import { truncate } from './views/human/text.ts';

/** The pause between two refreshes. It is long enough to keep the load on the machines low. */
const PAUSE_MS = 5000;
// Switches to the terminal's alternate screen, so that the display disappears completely at the end.
const OPEN = '\u001b[?1049h\u001b[?25l';
const CLOSE = '\u001b[?1049l\u001b[?25h';

/**
 * Calls `look` repeatedly until Ctrl-C or --timeout, and returns its last exit code. On a terminal each output replaces the previous output. Without a terminal
 * the outputs are printed one after another.
 */
export async function watching(session: Session, look: (session: Session) => Promise<number>): Promise<number> {
  const { io, interruption } = session;
  const { cancel } = interruption;
  const isScreen = io.stdout.isTTY && io.env.TERM !== 'dumb' && session.options.output === 'human';
  if (!isScreen) return again(cancel, () => look(session));
  let last: readonly string[] = [];
  let notes: string[] = [];
  let isOpen = false;
  const shown: Session = {
    ...session,
    // Watch mode always shows the top of the report. An infinite height stops the report from moving its verdict to the bottom.
    rows: Number.POSITIVE_INFINITY,
    tell: (text) => void notes.push(text),
    during: (whom, work) => (isOpen ? work : session.during(whom, work)),
    print: async (_value, lines) => {
      last = [...notes, ...lines()].map(session.line);
      notes = [];
      const { columns, rows } = io.stdout.size();
      const fitting = last.slice(0, rows - 1).map((line) => `${truncate(line, columns - 1)}\u001b[K\n`);
      io.stdout.write(`${isOpen ? '' : OPEN}\u001b[H${fitting.join('')}\u001b[J`);
      isOpen = true;
    },
  };
  const close = (): void => {
    if (isOpen) io.stdout.write(CLOSE);
    isOpen = false;
  };
  io.atExit?.(close);
  try {
    return await again(cancel, () => look(shown));
  } finally {
    close();
    // Prints the last report again on the normal screen. Two rows stay free for the shell prompt, so that the verdict at the top does not scroll away.
    const seen = last.slice(0, io.stdout.size().rows - 2);
    io.stdout.write(seen.map((line) => `${line}\n`).join(''));
  }
}

/** Calls `look` repeatedly until `cancel` is aborted. The abort is not an error, because it is the normal way to stop watching. */
async function again(cancel: AbortSignal, look: () => Promise<number>): Promise<number> {
  let code = 0;
  while (!cancel.aborted) {
    try {
      code = await look();
    } catch (error) {
      if (!cancel.aborted) throw error;
    }
    if (!cancel.aborted) await pause(cancel);
  }
  return code;
}

function pause(cancel: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      clearTimeout(timer);
      cancel.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, PAUSE_MS);
    cancel.addEventListener('abort', end);
  });
}
