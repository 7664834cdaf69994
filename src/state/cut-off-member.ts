import { etcdCa } from '../desired/certificates.ts';
import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { isThere } from './fact.ts';

/**
 * Whether the member still has to restart with a CA that replaces the former one outright. Until then neither keelson nor a restarted member can connect to it,
 * so only its files can tell: its restart is prepared before it gets the new CA, and the prepared manifest stays until the restart. For a
 * control plane: whether it still has the former CA.
 */
export function isCutOff({ desired, facts }: View, on: HostId): boolean {
  const files = facts.hosts.get(on)?.files;
  if (desired.rotation?.outright !== true || files?.is !== 'known') return false;
  const trusted = files.value.text.get(etcdCa.certPath);
  return trusted !== undefined && (trusted !== desired.caCertificate || isThere(files.value, paths.preparedManifest));
}
