import type { View } from '../../facts/types.ts';
import { advise, ifReinstalled, makeWritable, run, runAgain } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';

/** Returns the reason why keelson cannot change the machine: it does not answer, allows no login, or has a read-only disk. null if there is none. */
export function whyUnusable({ facts }: View, host: HostId): Finding | null {
  const fact = facts.hosts.get(host)?.machine;
  // The fact is missing when the machine did not answer earlier, and was therefore not queried again.
  if (fact === undefined) return finding('host.unreachable', 'error', `${host} did not answer`, { host });
  if (fact.is === 'known') {
    const { readOnly } = fact.value;
    if (readOnly === undefined) return null;
    return finding('host.read-only', 'error', `the disk of ${host} is read-only (${readOnly})`, {
      host,
      ...advise`Read dmesg on ${host}: after errors of a disk, the kernel allows no more writes. Repair it, ${makeWritable(host)}, and ${runAgain}.`,
    });
  }
  const { code, because, action } = fact;
  if (code?.startsWith('host.') !== true) return null;
  if (code !== 'host.key-changed' || action !== undefined) return finding(code, 'error', because, { host, action });
  return finding(code, 'error', because, {
    host,
    ...advise`Find out why before you do anything else: the address may lead to another machine, or to an attacker. ${ifReinstalled(host)}, ${run('hosts', 'trust', '--replace', host)}.`,
  });
}
