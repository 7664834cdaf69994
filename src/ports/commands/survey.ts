import { shellFile } from '../../model/shell-file.ts';
import { type ReadCommand, readCommand, script } from '../command.ts';

/**
 * Prints how a machine is set up, for a cluster that keelson has not created. Manifests may contain passwords, so the output never appears in an error. The
 * output has these lines:
 * - `manifest=PATH|BASE64` for each file that the kubelet reads as a static pod
 * - `server=KUBECONFIG|URL` for kubelet.conf and admin.conf
 * - `source=PATH|BASE64` with the URLs and suites of each package source of apt and dnf
 * - `etcd=ARGUMENTS|VARIABLES|UNIT` for each etcd process, the first two in base64. UNIT is empty for a pod.
 * - `log=BASE64` with the first bytes of etcd's write-ahead log
 * - `member=NAME=PEER_URL` for each member in etcd's database, if etcd's certificate has expired
 * - `job=backup|NAME` and `job=renewal|NAME` for each cron file or timer that saves etcd's data or renews certificates
 */
export function survey(): ReadCommand {
  const options = { secret: true, outputLimit: 8 * 1024 * 1024 };
  return readCommand('survey', script(shellFile(import.meta.url, './survey.sh'), []), options);
}
