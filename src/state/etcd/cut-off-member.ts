import { etcdCa } from '../../desired/certificates.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { factIfKnown, fileExists } from '../fact.ts';

/**
 * Whether the machine is cut off from etcd because it does not use etcd's new CA yet. This happens only in an `outright` rotation, which has no period in which
 * both CAs are trusted.
 * - An etcd member is cut off until it restarts with the new CA. Neither keelson nor the restarted members can connect to it.
 * - A control plane, as a client of etcd, is cut off while it still has the old CA.
 */
export function isCutOff(view: View, on: HostId): boolean {
  return view.desired.rotation?.outright === true && awaitsLastRestart(view, on);
}

/**
 * Whether the etcd member still has to restart in the last pass of a CA rotation. This applies only when the old CA's key is lost.
 * keelson may then have no client certificate to test the member with, so it checks files instead. The restart is pending if the member's CA file is outdated,
 * or if `paths.preparedManifest` exists. keelson writes that manifest before the new CA, and it stays until the restart.
 */
export function awaitsLastRestart({ desired, facts }: View, on: HostId): boolean {
  const files = factIfKnown(facts, on, 'files');
  const { pass, outright, lent } = desired.rotation ?? {};
  if (pass !== 'drop' || (outright !== true && lent === undefined) || files === undefined) return false;
  const trusted = files.text.get(etcdCa.certPath);
  return trusted !== undefined && (trusted !== desired.caCertificate || fileExists(files, paths.preparedManifest));
}
