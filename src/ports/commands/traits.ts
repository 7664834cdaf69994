import { shellFile } from '../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../command.ts';

/**
 * Prints what the owner of an adopted cluster has set up beside kubeadm. `name` and `encryption` may be empty.
 * - `hosts=ADDRESS` for each entry of `name` in /etc/hosts
 * - `resolves=yes` if the machine resolves `name`, and `port=HEX` for each TCP port that is open; both only on a machine that is not a node
 * - `kms=SOCKET|listens` or `kms=SOCKET|` for each KMS plug-in in the encryption configuration
 * - `kubelet=BASE64` with the configuration file that the running kubelet names
 * - `lacks=PATH` for each of `files` that does not exist
 */
export function traits(name: string, encryption: string, files: readonly string[]): ReadCommand {
  return readCommand('traits', script(shellFile(import.meta.url, './traits.sh'), [name, encryption, ...files]));
}
