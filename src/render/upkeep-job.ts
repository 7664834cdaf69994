import { wholeShellFile } from '../model/shell-file.ts';

/** The thresholds that decide when defragmentation is worthwhile, and when a full database has enough space again. Shares are in percent. */
export interface SpaceBounds {
  /** The quota in bytes when etcd does not report one. */
  defaultQuota: number;
  /** If the database is smaller than this share of the quota, free pages do not matter. */
  largePercent: number;
  /** Defragmentation runs only if free pages exceed this share of the database, because the member does not answer while it runs. */
  freePercent: number;
  /**
   * After a NOSPACE alarm, the database must shrink below this share of the quota before it no longer counts as full. With less free space, the alarm would
   * soon return.
   */
  fullPercent: number;
}

const PROGRAM = wholeShellFile(import.meta.url, './jobs/upkeep-job.sh');
const FOR_COMPANY_CA = wholeShellFile(import.meta.url, './jobs/upkeep-company-ca.sh');

/**
 * Returns the script for a machine's scheduled maintenance and certificate renewal, which works without the user's computer. The thresholds are written
 * into the script, not into its settings file, because a machine may briefly have a new script with old settings.
 */
export function upkeepJob(
  { defaultQuota, largePercent, freePercent, fullPercent }: SpaceBounds,
  hasCompanyCa = false,
): string {
  const head = [
    `default_quota=${defaultQuota}`,
    `large_percent=${largePercent}`,
    `free_percent=${freePercent}`,
    `full_percent=${fullPercent}`,
  ];
  const program = hasCompanyCa ? PROGRAM.replace(/^case \$duty in$/m, (main) => `${FOR_COMPANY_CA}\n${main}`) : PROGRAM;
  return program.replace(/^(?:#.*\n)+/, (comments) => `${comments}${head.join('\n')}\n`);
}
