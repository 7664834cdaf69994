import { wholeShellFile } from '../model/shell-file.ts';

/**
 * The script that makes backups of its machine's etcd, and sends them to all targets. Its commands `list` and `get` also run on the user's computer, so
 * that backups can be fetched when all machines are lost. These two commands therefore use no Linux-only programs.
 */
export const BACKUP_JOB = wholeShellFile(import.meta.url, './jobs/backup-job.sh');
