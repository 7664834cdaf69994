import { shellFile } from '../../../model/shell-file.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

/**
 * Reboots the machine one second after the command has returned, so that the lost connection does not fail the command. The command does nothing unless the
 * machine's boot id is still `bootId`. So a late or repeated command never causes a second reboot.
 */
export function reboot(bootId: string): WriteCommand {
  return writeCommand('reboot', script(shellFile(import.meta.url, './reboot.sh'), [bootId]));
}
