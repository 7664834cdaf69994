import { shellFile } from '../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../command.ts';

/**
 * Prints what the owner of an adopted cluster has set up besides kubeadm. `name` is the DNS name of the control plane's endpoint. `encryption` is the path of
 * the encryption configuration. Both may be empty.
 * - `hosts=ADDRESS` for each entry of `name` in /etc/hosts
 * - `resolves=yes` if the machine resolves `name`, only on a machine that is not a node
 * - `port=HEX` for each open TCP port, only on a machine without an API server
 * - `client=PORT|PROGRAM` for each program with a connection to localhost, only on a worker with static pods or a local load balancer; PORT is empty if `ss` has failed
 * - `kms=SOCKET|listens` or `kms=SOCKET|` for each KMS plug-in in the encryption configuration
 * - `kubelet=BASE64` with the content of the running kubelet's `--config` file
 * - `lacks=PATH` for each of `files` that does not exist
 */
export function traits(name: string, encryption: string, files: readonly string[]): ReadCommand {
  return readCommand('traits', script(shellFile(import.meta.url, './traits.sh'), [name, encryption, ...files]));
}
