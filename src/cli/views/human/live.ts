import { isEnded, reporter } from '../../../operations/reports/run-report.ts';
import type { PlannedStep } from '../../../plan/types.ts';
import type { Output } from '../../io.ts';
import type { Progress } from '../progress.ts';
import { endedLine, frame } from './live-frame.ts';
import type { Style } from './style.ts';
import { escapeControls, harmlessLine, width } from './text.ts';

export interface LiveOptions {
  output: Output;
  style: Style;
  now: () => Date;
  planned?: readonly PlannedStep[];
  /** Calls `call` at this interval in milliseconds until the returned function is called. */
  every: (ms: number, call: () => void) => () => void;
}

const FRAME_MS = 100;
const HIDE_CURSOR = '\u001b[?25l';
const SHOW_CURSOR = '\u001b[?25h';
// Escape codes for synchronised output: the terminal shows everything between them at once. Terminals without this feature ignore them.
const BEGIN_UPDATE = '\u001b[?2026h';
const END_UPDATE = '\u001b[?2026l';

/** Shows a few lines at the bottom, redrawn at most ten times a second. Lines about finished steps are printed above them, and scroll like normal output. */
export function liveProgress({ output, style, now, every, planned = [] }: LiveOptions): Progress {
  const { report, add } = reporter();
  let drawn: readonly string[] = [];
  let above: string[] = [];
  let tick = 0;
  let stopping = '';
  let open = true;
  let isAside = false;

  /**
   * Returns the escape codes that move the cursor to the start of the last drawn frame. If the window has become narrower, a line of that frame may take
   * several rows.
   */
  function back(columns: number): string {
    const rows = drawn.reduce((sum, line) => sum + Math.max(1, Math.ceil(width(line) / columns)), 0);
    return rows === 0 ? '' : `\u001b[${rows}A\r`;
  }

  /**
   * Returns the lines about finished steps, after an escape code that clears the old frame. Without clearing, parts of the old frame would stay visible beside
   * shorter lines.
   */
  function ended(): string {
    return above.length === 0 ? '' : `\u001b[J${above.map((line) => `${line}\n`).join('')}`;
  }

  function clear(): void {
    output.write(`${back(output.size().columns)}${ended()}\u001b[J${SHOW_CURSOR}`);
    drawn = [];
    above = [];
  }

  function draw(): void {
    if (!open || isAside) return;
    const { columns, rows } = output.size();
    const next = frame(report, { style, columns, rows, nowMs: now().getTime(), tick, stopping, planned });
    if (above.length === 0 && same(next, drawn)) return;
    const text = next.map((line) => `\u001b[2K${line}\n`).join('');
    output.write(`${BEGIN_UPDATE}${HIDE_CURSOR}${back(columns)}${ended()}${text}\u001b[J${END_UPDATE}`);
    drawn = next;
    above = [];
  }

  const stopTimer = every(FRAME_MS, () => {
    tick += 1;
    draw();
  });
  const stopResize = output.onResize(draw);

  return {
    event: (event) => {
      if (!open) return;
      add(event);
      if (event.type === 'step.finished') {
        const step = report.steps.find((s) => s.id === event.step);
        if (step !== undefined && isEnded(step)) above.push(endedLine(step, report, style));
      }
      if (event.type === 'run.note') above.push(style.dim(harmlessLine(event.text)));
      // Nothing is drawn here. The timer redraws the display, so that many simultaneous events cause only one update.
    },
    note: (text) => {
      if (!open) return;
      above.push(style.dim(escapeControls(text)));
      draw();
    },
    stopping: (text) => {
      if (!open) return;
      stopping = escapeControls(text);
      if (report.startedAt === null) above.push(style.yellow(stopping));
      draw();
    },
    aside: async (work) => {
      clear();
      isAside = true;
      try {
        return await work();
      } finally {
        isAside = false;
      }
    },
    close: () => {
      if (!open) return;
      stopTimer();
      stopResize();
      clear();
      open = false;
    },
  };
}

function same(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((line, n) => line === b[n]);
}
