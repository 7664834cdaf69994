import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import { giveToCaller } from '../files/owner.ts';
import { syncFolder } from '../files/sync-folder.ts';
import { KeelsonError } from '../model/errors.ts';
import { cannotRead, cannotWrite } from '../model/file-error.ts';
import type { Digest, RunId } from '../model/ids.ts';
import type { JournalWriter, RunRecord, RunStore } from '../ports/run-store.ts';
import { ensureFolder, errorCode, type FileSystem, readOptional, realFileSystem, writeAtomic } from './files.ts';
import { keepAllOutOfGit } from './git-ignore.ts';
import {
  beginsAsMaskedPlan,
  checkVersion,
  damaged,
  decodeHeader,
  decodePlan,
  encodeJournalHeader,
  encodePlan,
} from './records.ts';

export interface RunStoreOptions {
  /** `.keelson/<cluster>`: journals are in `runs/`, plans in `plans/`. */
  folder: string;
  fs?: FileSystem;
  /** Whether a line of a journal is an event. Other lines are reported as damaged. By default every JSON line is an event. */
  isEvent?: (value: unknown) => boolean;
}

const SUFFIX = '.jsonl';

export function createRunStore<Event, Plan>(options: RunStoreOptions): RunStore<Event, Plan> {
  const fs = options.fs ?? realFileSystem;
  const runs = join(options.folder, 'runs');
  const plans = join(options.folder, 'plans');
  return {
    open: (run) => openJournal<Event>(fs, runs, run),
    list: async () => {
      const names = await namesIn(fs, runs);
      const ids = names.filter((name) => name.endsWith(SUFFIX)).map((name) => name.slice(0, -SUFFIX.length));
      return ids.filter(isRunId).sort().reverse();
    },
    read: (run) => readJournal<Event>(fs, runs, run, options.isEvent),
    savePlan: async (digest, plan) => {
      await ensureFolder(fs, plans);
      await keepAllOutOfGit(fs, plans);
      await writeAtomic(fs, planPath(plans, digest), encodePlan(digest, plan));
    },
    readPlan: async (digest) => {
      const path = planPath(plans, digest);
      const text = await readOptional(fs, path);
      if (text === null) return null;
      const saved = decodePlan(text, path);
      if (saved.digest !== digest) throw damaged(path, `it holds the plan ${saved.digest}`);
      return saved.plan as Plan;
    },
    findUnmasked: async (matches) => {
      const found: string[] = [];
      for (const name of (await namesIn(fs, plans)).filter((one) => one.endsWith('.json')).sort()) {
        const path = join(plans, name);
        try {
          if (beginsAsMaskedPlan(await headOf(fs, path))) continue;
          const { masked, plan } = decodePlan((await readOptional(fs, path)) ?? '', path);
          if (masked !== true && matches(plan as Plan)) found.push(path);
        } catch {
          found.push(path);
        }
      }
      return found;
    },
  };
}

async function headOf(fs: FileSystem, path: string): Promise<string> {
  await using handle = await fs.open(path, 'r');
  const { buffer, bytesRead } = await handle.read({ buffer: Buffer.alloc(256) });
  return buffer.toString('utf8', 0, bytesRead);
}

function namesIn(fs: FileSystem, folder: string): Promise<string[]> {
  return fs.readdir(folder).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return [];
    throw new KeelsonError('vault.unreadable', cannotRead(folder, error), { where: folder });
  });
}

interface Pending {
  line: string;
  done: () => void;
  failed: (error: unknown) => void;
}

async function openJournal<Event>(fs: FileSystem, folder: string, run: RunId): Promise<JournalWriter<Event>> {
  if (!isRunId(run)) throw new KeelsonError('internal', `${JSON.stringify(run)} is not a run id.`);
  await ensureFolder(fs, folder);
  await keepAllOutOfGit(fs, folder);
  const path = join(folder, `${run}${SUFFIX}`);
  const handle = await fs.open(path, 'ax', 0o600).catch((error: unknown) => {
    if (errorCode(error) !== 'EEXIST') throw unwritable(path, error);
    throw new KeelsonError('vault.conflict', `A journal file with the run ID ${run} already exists.`, {
      where: path,
      action: 'Run the same command again.',
    });
  });
  await giveToCaller(handle, folder).catch((error: unknown) => {
    throw unwritable(path, error);
  });
  await write(handle, path, `${encodeJournalHeader(run)}\n`);
  await syncFolder(fs, folder).catch((error: unknown) => {
    throw unwritable(path, error);
  });
  return journalWriter(handle, path);
}

/** Returns a journal writer that batches events: those that arrive during a write go into the next write together. So parallel steps share one disk sync. */
function journalWriter<Event>(handle: FileHandle, path: string): JournalWriter<Event> {
  let pending: Pending[] = [];
  let flushing: Promise<void> | null = null;
  let refusal: KeelsonError | null = null;

  async function flush(): Promise<void> {
    while (pending.length > 0) {
      const batch = pending;
      pending = [];
      try {
        // After a failed write no other write may follow, because the operating system may have lost the data of the failed one.
        if (refusal !== null) throw refusal;
        await write(handle, path, batch.map((entry) => entry.line).join(''));
        for (const entry of batch) entry.done();
      } catch (error) {
        refusal = error instanceof KeelsonError ? error : unwritable(path, error);
        for (const entry of batch) entry.failed(refusal);
      }
    }
    flushing = null;
  }

  return {
    append: (event) =>
      new Promise((done, failed) => {
        if (refusal !== null) return failed(refusal);
        pending.push({ line: `${JSON.stringify(event)}\n`, done, failed });
        flushing ??= flush();
      }),
    close: async () => {
      await flushing;
      if (refusal?.code === 'internal') return;
      refusal ??= new KeelsonError('internal', `The journal ${path} is closed.`);
      await handle.close();
    },
  };
}

async function write(handle: FileHandle, path: string, text: string): Promise<void> {
  try {
    await handle.appendFile(text);
    await handle.datasync();
  } catch (error) {
    throw unwritable(path, error);
  }
}

async function readJournal<Event>(
  fs: FileSystem,
  folder: string,
  run: RunId,
  isEvent: (value: unknown) => boolean = () => true,
): Promise<RunRecord<Event>> {
  const path = join(folder, `${run}${SUFFIX}`);
  const text = isRunId(run) ? await readOptional(fs, path) : null;
  if (text === null) throw new KeelsonError('vault.run-unknown', `There is no run ${JSON.stringify(run)}.`);
  const lines = text.split('\n');
  // Every complete line ends with a newline. If there is text after the last newline, its line is incomplete.
  let torn = lines.pop() !== '';
  const header = lines.shift();
  if (header === undefined) return { run, events: [], torn: true, damagedLines: [] };
  checkVersion(decodeHeader(header, path).version, path);
  const events: Event[] = [];
  const damagedLines: number[] = [];
  for (const [index, line] of lines.entries()) {
    const event = parsed(line);
    if (event !== undefined && isEvent(event)) events.push(event as Event);
    else damagedLines.push(index + 2);
  }
  // After a power failure, the last line can have the right length but no content.
  if (!torn && damagedLines.at(-1) === lines.length + 1) {
    damagedLines.pop();
    torn = true;
  }
  return { run, events, torn, damagedLines };
}

/** Parses a line as JSON; returns undefined if it is not valid JSON. */
function parsed(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    return undefined;
  }
}

/** Whether a text is a valid run id. Ids also come from the command line and become file names, so they must not contain a path. */
function isRunId(text: string): text is RunId {
  return /^[0-9a-z]+(-[0-9a-z]+)*$/.test(text);
}

function planPath(folder: string, digest: Digest): string {
  const hex = /^sha256:([0-9a-f]{64})$/.exec(digest)?.[1];
  if (hex === undefined) throw new KeelsonError('internal', `${JSON.stringify(digest)} is not a digest.`);
  return join(folder, `${hex}.json`);
}

function unwritable(path: string, error: unknown): KeelsonError {
  return new KeelsonError('vault.write-failed', cannotWrite(path, error), {
    where: path,
    cause: error,
  });
}
