import { etcdCa } from '../desired/certificates.ts';
import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';
import { isThere } from './fact.ts';

/**
 * Whether the member still has to restart with a new CA that replaces the old one without a transition. Until that restart, neither keelson nor an already
 * restarted member can connect to this member. For a control plane, returns whether it still has the old CA.
 */
export function isCutOff(view: View, on: HostId): boolean {
  return view.desired.rotation?.outright === true && awaitsLastRestart(view, on);
}

/**
 * Whether the member has yet to restart in the last pass of a rotation whose old CA key is lost. keelson may have no client certificate to test the member
 * with, so it checks files instead. A prepared manifest is written before the member gets the new CA, and that file stays until the restart.
 */
export function awaitsLastRestart({ desired, facts }: View, on: HostId): boolean {
  const files = facts.hosts.get(on)?.files;
  const { pass, outright, lent } = desired.rotation ?? {};
  if (pass !== 'drop' || (outright !== true && lent === undefined) || files?.is !== 'known') return false;
  const trusted = files.value.text.get(etcdCa.certPath);
  return trusted !== undefined && (trusted !== desired.caCertificate || isThere(files.value, paths.preparedManifest));
}
