/** A line that keelson's command loop on the machine prints to delimit the output of commands: `MARKER WORD VALUE`. */
export interface MarkedLine {
  word: string;
  value: string;
}

export interface OutputSplitter {
  readonly push: (chunk: Buffer) => void;
  /** Returns the output that has arrived since the last marked line. Of longer output, only the last `limit` bytes are returned. */
  readonly tail: (limit: number) => Buffer;
}

// The maximum length of a delimiter line (`MarkedLine`), not counting MARKER. The format is `\nMARKER WORD VALUE\n`, where WORD and VALUE are short, such as
// ids and exit codes.
const LONGEST_LINE = 64;

/**
 * Splits a shell's output at delimiter lines, which start with `marker`. `onLine` gets each delimiter line, and the output since the previous one. `onExcess`
 * is called once, when more than `limit()` bytes have arrived without a delimiter line. All later output is discarded.
 */
export function createSplitter(
  marker: string,
  limit: () => number,
  onLine: (line: MarkedLine, before: Buffer) => void,
  onExcess: () => void,
): OutputSplitter {
  const sought = Buffer.from(`\n${marker} `);
  let data = Buffer.alloc(16 * 1024);
  let length = 0;
  let spoiled = false;

  function append(chunk: Buffer): void {
    if (length + chunk.length > data.length) {
      const larger = Buffer.alloc(Math.max(data.length * 2, length + chunk.length));
      data.copy(larger, 0, 0, length);
      data = larger;
    }
    chunk.copy(data, length);
    length += chunk.length;
  }

  function consume(end: number): void {
    data.copy(data, 0, end, length);
    length -= end;
  }

  function push(chunk: Buffer): void {
    if (spoiled) return;
    // The search starts a little before the new chunk, because a line `MARKER WORD VALUE` may be split anywhere between two chunks.
    let from = Math.max(0, length - sought.length - LONGEST_LINE);
    append(chunk);
    for (;;) {
      const at = data.subarray(0, length).indexOf(sought, from);
      if (at < 0) break;
      const begin = at + sought.length;
      const end = data.subarray(0, length).indexOf(10, begin);
      if (end < 0) {
        // Waits for the rest of the delimiter line. A line longer than `LONGEST_LINE` is treated as ordinary output, and counts towards `limit()`.
        if (length - at <= LONGEST_LINE + sought.length) return;
        break;
      }
      const [word = '', value = ''] = data.toString('latin1', begin, end).split(' ');
      const before = Buffer.from(data.subarray(0, at));
      consume(end + 1);
      from = 0;
      onLine({ word, value }, before);
    }
    if (length <= limit() + LONGEST_LINE + sought.length) return;
    spoiled = true;
    data = Buffer.alloc(0);
    length = 0;
    onExcess();
  }

  return {
    push,
    tail: (most) => Buffer.from(data.subarray(Math.max(0, length - most), length)),
  };
}
