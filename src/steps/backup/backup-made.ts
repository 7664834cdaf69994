import { paths } from '../../desired/paths.ts';
import { BACKUP_SERVICE } from '../../desired/units.ts';
import { parseTexts } from '../../facts/files.ts';
import { KeelsonError } from '../../model/errors.ts';
import { finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { plainText } from '../../model/text.ts';
import { runRead } from '../../ports/answer.ts';
import { readFiles } from '../../ports/commands/files/files.ts';
import { systemctl } from '../../ports/commands/services.ts';
import { factOf, fileExists } from '../../state/fact.ts';
import { verdictFor } from '../lib/compare.ts';
import { textParams } from '../lib/params.ts';
import { runOrThrow } from '../lib/run-or-throw.ts';
import { defineStep } from '../lib/types.ts';
import { waitUntil } from '../lib/wait.ts';

/** The time after which systemd stops a backup (render/timer.ts). */
const MOST_MS = 6 * 3_600_000;
const LOOK_MS = 2_000;

/**
 * Starts a machine's scheduled backup now, and waits until it has finished. `after` is the end time of the previous backup, by the machine's clock. The step
 * recognises the new backup by a different end time. That time may even be earlier than `after`, if the clock was ahead and has been corrected.
 */
export const backupMade = defineStep<{ after: string }, { after: string }>({
  kind: 'backup-made',
  traits: { besideEtcd: true },
  risk: 'safe',
  settleMs: 5_000,
  parse: textParams('after'),
  title: (_params, on) => `back up etcd from ${on}`,
  reads: (_params, on) => [{ on, fact: 'files' }],
  judge: ({ after }, view, on) => {
    const files = factOf(view, on, 'files');
    if (!fileExists(files, paths.backupTimer))
      return {
        is: 'blocked',
        finding: finding('backup.unscheduled', 'error', `spec.backup has not been applied to ${on} yet`, { host: on }),
      };
    if (isOther(files.text.get(paths.backupDone), after)) return { is: 'satisfied' };
    return verdictFor([{ summary: 'make a backup, verify it with a test restore, and send it to the targets' }]);
  },
  apply: async ({ after }, ctx, view, on) => {
    const failedBefore = factOf(view, on, 'files').text.get(paths.backupFailed);
    await runOrThrow(ctx, systemctl('start', [BACKUP_SERVICE]));
    const late = await waitUntil(ctx, { withinMs: MOST_MS, everyMs: LOOK_MS, mayStop: true }, async () => {
      const answer = await runRead(ctx.host, readFiles([paths.backupDone, paths.backupFailed]), ctx.signal);
      const texts = parseTexts(answer.stdout);
      if (isOther(texts.get(paths.backupDone), after)) return null;
      const failed = texts.get(paths.backupFailed);
      if (failed !== undefined && failed !== failedBefore) throw failure(on, failed);
      return 'the backup has not ended';
    });
    if (late !== null)
      throw new KeelsonError('backup.failed', `the backup on ${on} did not finish within six hours`, {
        host: on,
        action: `Check that the backup targets answer, and run systemctl stop ${BACKUP_SERVICE} on ${on}. Then run keelson backup create --to-targets.`,
      });
  },
});

/** Returns the end time of the backup in this record, in seconds since 1970; 0 without a record. */
export function endOf(record: string | undefined): number {
  return Number(/"ended":(\d+)/.exec(record ?? '')?.[1] ?? 0);
}

function isOther(record: string | undefined, after: string): boolean {
  return endOf(record) !== 0 && endOf(record) !== Number(after);
}

function failure(host: HostId, record: string): KeelsonError {
  const reasons = [...record.matchAll(/"why":"([^"]*)"/g)].map(([, why = '']) => plainText(why));
  return new KeelsonError('backup.failed', `${host} could make no backup: ${reasons.join('; ')}`, { host });
}
