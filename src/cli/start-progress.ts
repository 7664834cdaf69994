import type { PlannedStep } from '../plan/types.ts';
import type { Session } from './session.ts';
import { liveProgress } from './views/human/live.ts';
import { jsonProgress } from './views/json/progress.ts';
import { plainProgress } from './views/plain/progress.ts';
import type { Progress } from './views/progress.ts';

/** Shows a run's progress on standard error. A terminal gets a live display, a pipe or file gets plain lines, and `-o json` or `-o yaml` gets JSON events. */
export function startProgress(
  { io, options, err }: Pick<Session, 'io' | 'options' | 'err'>,
  planned: readonly PlannedStep[] = [],
): Progress {
  const { stderr: output, now } = io;
  if (options.output !== 'human') return jsonProgress({ write: output.write, now });
  if (!output.isTTY || io.env.TERM === 'dumb')
    return plainProgress({ write: output.write, now, planned, every, verbose: options.verbose });
  const progress = liveProgress({ output, style: err, now, planned, every });
  // Turns off the echo of keys. Otherwise Enter would move the display down and leave an old line on the screen.
  let unmute = io.muteKeys?.();
  const aside = async <T>(work: () => Promise<T>): Promise<T> => {
    unmute?.();
    try {
      return await (progress.aside?.(work) ?? work());
    } finally {
      unmute = io.muteKeys?.();
    }
  };
  const close = (): void => {
    progress.close();
    unmute?.();
  };
  // Also closes the display on a forced exit, so that the screen does not suggest that the run continues.
  io.atExit?.(close);
  return { ...progress, aside, close };
}

function every(ms: number, call: () => void): () => void {
  const timer = setInterval(call, ms);
  return () => clearInterval(timer);
}
