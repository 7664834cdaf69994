import type { BackupTarget } from '../../desired/backup.ts';
import type { JobResult } from '../../host/backup-job.ts';

/** The files at a place, or the reason why it cannot be listed. */
export type Listing = { files: readonly { name: string; sizeBytes: number }[] } | { why: string };

/** A place with backups: a target of `spec.backup.to`, or a machine of etcd. */
export interface BackupPlace {
  label: string;
  kind: BackupTarget['kind'] | 'machine';
  list: (signal: AbortSignal) => Promise<Listing>;
  /** Copies a backup to `file`, which is replaced only by a complete copy. Returns why that has failed, or null. */
  get: (name: string, file: string, signal: AbortSignal) => Promise<string | null>;
}

/** Runs the backup script on this computer, with the credentials and host keys of the targets. It is the same script that the machines run. */
export type AskJob = (args: readonly string[], signal: AbortSignal) => Promise<JobResult>;

/** Returns the targets as this computer reaches them. One run of the script lists all of them. */
export function placesOfTargets(targets: readonly BackupTarget[], ask: AskJob): readonly BackupPlace[] {
  let listing: Promise<JobResult> | undefined;
  return targets.map(({ label, kind }, n) => {
    const own = ({ lines }: JobResult): string[] =>
      lines.flatMap((line) => (line.startsWith(`${label} `) ? [line.slice(label.length + 1)] : []));
    const whyIn = (result: JobResult): string | undefined =>
      own(result)
        .find((line) => line.startsWith('!'))
        ?.slice(2);
    return {
      label,
      kind,
      list: async (signal) => {
        listing ??= ask(['list'], signal);
        const result = await listing;
        const why = whyIn(result);
        return why === undefined ? { files: filesIn(own(result)) } : { why };
      },
      get: async (name, file, signal) => {
        const result = await ask(['get', name, file, String(n + 1)], signal);
        return result.done ? null : (whyIn(result) ?? `${file} cannot be written`);
      },
    };
  });
}

/** Parses lines of the form `NAME BYTES`. */
export function filesIn(lines: readonly string[]): { name: string; sizeBytes: number }[] {
  return lines.flatMap((line) => {
    const [, name, bytes] = /^(\S+) (\d+)$/.exec(line) ?? [];
    return name === undefined ? [] : [{ name, sizeBytes: Number(bytes) }];
  });
}

/** Joins ways to one place. They are tried in order, and if all fail, the first one gives the reason. */
export function byAnyWay(first: BackupPlace, others: readonly BackupPlace[]): BackupPlace {
  return {
    ...first,
    list: async (signal) => {
      const listed = await first.list(signal);
      if ('files' in listed) return listed;
      const all = await Promise.all(others.map((way) => way.list(signal)));
      return all.find((one) => 'files' in one) ?? listed;
    },
    get: async (name, file, signal) => {
      const why = await first.get(name, file, signal);
      if (why === null) return null;
      for (const way of others) if ((await way.get(name, file, signal)) === null) return null;
      return why;
    },
  };
}
