import { recordedEvent } from '../../../model/events.ts';
import { jsonText } from '../../../operations/reports/document.ts';
import type { Progress } from '../progress.ts';

/** Writes each event as one JSON line, as in the journal. A message that belongs to no run becomes a line of type `note`. */
export function jsonProgress({ write, now }: { write: (text: string) => void; now: () => Date }): Progress {
  const note = (text: string): void => write(`${jsonText({ type: 'note', at: now().toISOString(), text })}\n`);
  return {
    event: (event) => write(`${jsonText(recordedEvent(event))}\n`),
    note,
    stopping: note,
    close: () => undefined,
  };
}
