import { paths } from '../../desired/paths.ts';
import type { MissingMount } from '../../facts/mounts.ts';
import type { View } from '../../facts/types.ts';
import { advise, ifDiskLost, type Move, mount, run, runAgain, runOn } from '../../model/advice.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { lastWord } from '../../model/shell-word.ts';
import { sanitizedLine } from '../../model/text.ts';
import { factIfKnown, fileExists } from '../fact.ts';

/** Returns the mounts that belong at or above etcd's data directory, and are missing. A line with `noauto` is out of use if etcd has worked without it. */
function missingOn({ facts }: View, host: HostId): readonly MissingMount[] {
  const data = factIfKnown(facts, host, 'etcdData');
  const isUsed = data?.is === 'data' || data?.kept !== undefined;
  return (data?.unmounted ?? []).filter(({ atBoot }) => atBoot || !isUsed);
}

/** Whether the member's data directory has no data, and its disk is not mounted. The data may still exist, and new data would land on the wrong disk. */
export function isUnmounted(view: View, host: HostId): boolean {
  return missingOn(view, host).length > 0 && factIfKnown(view.facts, host, 'etcdData')?.is !== 'data';
}

/** Names the missing mounts of a member that has no data without them. */
export function notMounted(view: View, host: HostId): readonly Finding[] {
  if (!isUnmounted(view, host)) return [];
  const { dataDir } = view.desired.config.spec.etcd;
  const hadData = hasRunEtcd(view, host);
  return missingOn(view, host).map((missing) => {
    const path = sanitizedLine(missing.path);
    const effect = hadData ? 'etcd’s data may still be on that disk' : `${dataDir} would be on the wrong disk`;
    const first = hadData
      ? advise`${mount(host, path)}: etcd then starts again by itself within five minutes, with the data that is there.`
      : advise`${mount(host, path)}, and ${runAgain}.`;
    return finding('safety.not-mounted', 'error', `${described(host, missing)}: ${effect}`, {
      host,
      ...advise`${first} ${ifDiskLost(host)}, ${giveUp(host, missing)}, and ${runAgain}.`,
    });
  });
}

/** Names the missing mounts of a node without a member, whose kubelet has no files without them. A join would put new ones on the disk below. */
export function kubeletNotMounted(view: View, host: HostId): readonly Finding[] {
  if (view.desired.hosts.has(host) || !lacksKubeletFiles(view, host)) return [];
  return missingOn(view, host)
    .filter(({ atBoot }) => atBoot)
    .map((missing) =>
      finding('safety.not-mounted', 'error', `${described(host, missing)}: the kubelet’s files belong on that disk`, {
        host,
        ...advise`${mount(host, sanitizedLine(missing.path))}, and ${run('apply')}. ${ifDiskLost(host)}, ${giveUp(host, missing)}, and ${run('apply')}.`,
      }),
    );
}

/** An upgrade that is running when the disk goes writes the kubelet's configuration again, but not its flags. */
function lacksKubeletFiles(view: View, host: HostId): boolean {
  const [node, files] = [factIfKnown(view.facts, host, 'node'), factIfKnown(view.facts, host, 'files')];
  if (node?.kubeletConfigured !== true) return node?.kubeletConfigured === false;
  return files !== undefined && !fileExists(files, paths.kubeletFlags);
}

/** Names the missing mounts of a member that has data without them. A boot would hide this data. */
export function hiddenAtBoot(view: View, host: HostId): readonly Finding[] {
  if (isUnmounted(view, host)) return [];
  const { dataDir } = view.desired.config.spec.etcd;
  return missingOn(view, host).map((missing) => {
    const message = `${described(host, missing)}: the next boot would hide the data that etcd has in ${dataDir} now`;
    return finding('check.next-boot', 'warning', message, {
      host,
      ...advise`To keep this data, ${giveUp(host, missing)}.`,
    });
  });
}

function hasRunEtcd({ facts }: View, host: HostId): boolean {
  const fact = factIfKnown(facts, host, 'record');
  return fact?.is === 'record' && fact.record.etcdClusterId !== undefined;
}

function described(host: HostId, { path, place }: MissingMount): string {
  const source = typeof place === 'number' ? `line ${place} of /etc/fstab` : `the unit ${sanitizedLine(place)}`;
  return `${sanitizedLine(path)} is not mounted on ${host}, although ${source} has it`;
}

/** Returns the command after which no boot mounts the disk. */
function giveUp(host: HostId, { place }: MissingMount): Move {
  if (typeof place === 'number') return runOn(host, `sed -i '${place}s/^/#/' /etc/fstab`);
  return runOn(host, `systemctl disable ${lastWord(place)}`);
}
