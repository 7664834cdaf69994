import { shellFile } from '../../../model/shell-file.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';
import { STATE_DIRECTORY } from './lock.ts';

/** The limit for a version of the vault. That of 5,000 machines has about a tenth of it. */
const MOST_BYTES = 64 * 1024 * 1024;
/** The exit code of {@link storeVault} on a machine that has no copy and must not get one. */
export const NO_COPY = 10;

/**
 * Prints `claimed` or `unclaimed`, for a machine with or without the host record at `record`, and then the machine's copy of the vault. Of the version with
 * the id `known` it prints only the mark.
 */
export function readVault(known: string, record: string, directory = STATE_DIRECTORY): ReadCommand {
  const text = shellFile(import.meta.url, './vault-read.sh');
  return readCommand('vault-read', script(text, [directory, record, known]), { outputLimit: MOST_BYTES });
}

export interface Storing {
  serial: number;
  /** Whether a machine without a copy gets one. A machine that leaves must not get it back after its reset. */
  begins: boolean;
  /** The id of the machine's copy if that is no ancestor of this version. The machine then keeps it under that name. */
  aside: string;
}

/** Stores a version of the vault and its mark. A command that arrives after that of a later version changes nothing. */
export function storeVault(version: string, how: Storing, directory = STATE_DIRECTORY): WriteCommand {
  const text = shellFile(import.meta.url, './vault-store.sh');
  const args = [directory, String(how.serial), how.begins ? 'begin' : 'replace', how.aside];
  return writeCommand('vault-store', script(text, args), { stdin: version });
}
