import { paths } from '../../desired/paths.ts';
import { flagsOn, manifestPaths, type Seen } from '../../facts/survey/cluster.ts';
import type { SurveyedMember } from '../../facts/survey/types.ts';
import { quote } from '../../model/shell-word.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { flagValue } from '../../render/flags.ts';
import { hostPathIn } from '../../render/manifest.ts';
import { type BackupNote, DATABASE, NOTE } from '../../vault/backup.ts';
import type { MachineFiles } from './backup-files.ts';

const STOPPED = '/etc/kubernetes/stopped';

/**
 * Returns the instructions for a restore without keelson. `voters` is etcd's member list without the learners. `asked` has the status of the member on each
 * machine, and is used to find each voter's machine.
 */
export function restoreText(
  note: BackupNote,
  machines: readonly MachineFiles[],
  voters: readonly EtcdMember[],
  asked: readonly SurveyedMember[],
): string {
  const each = (commands: (of: MachineFiles) => readonly string[]) =>
    machines.flatMap((of) => block(of.machine.id, commands(of)));
  const restores = voters.flatMap((member) => {
    const host = asked.find(({ status }) => status.is === 'ok' && status.value.memberId === member.id)?.host;
    const own = machines.find(({ machine }) => machine.id === (host ?? member.name))?.machine;
    const like = own ?? machines.find(({ machine }) => flagsOn(machine.seen, 'etcd').length > 0)?.machine;
    const title = own?.id ?? `the machine of ${member.name}, which was not seen: check its data directory`;
    return block(title, restore(note, member, voters, dataDirectory(like)));
  });
  const gaps = note.gaps ?? [];
  return [
    `How to restore the cluster ${note.cluster} to ${note.createdAt}, without keelson`,
    '',
    'These files hold the private keys and all Secrets of the cluster. Delete every copy afterwards.',
    'Restore only if most etcd members have lost their data, or to undo a deletion: all later writes are lost.',
    ...(note.partial === true ? ['etcd had no quorum, so the last writes before the backup may be missing.'] : []),
    ...(gaps.length === 0 ? [] : ['', 'The backup lacks:', ...gaps.map(({ message }) => `- ${message}`)]),
    '',
    `Copy ${DATABASE} and the machine's own directory to each machine, and run the commands there as root.`,
    `You need ${toolOf(note)} of etcd ${note.etcdVersion}. Finish each step on all machines before the next one.`,
    '',
    '1. Only on a machine that has lost its files: put them back. A new machine needs the old name and address,',
    `   a container runtime, and the kubelet ${note.kubernetesVersion}. ${NOTE} has the former modes and owners.`,
    ...each(putBack),
    '',
    '2. Stop the control plane and etcd, also on machines that are not listed. Switch off those that you cannot reach.',
    '   Then wait until `pgrep -x "etcd|kube-apiserver"` prints nothing.',
    ...each(stop),
    '',
    '3. Restore each etcd member. Its old data stays in the data directory, as .before-restore-TIME.',
    ...restores,
    '',
    '4. Start everything again. Then restart the kubelet on each worker, and look at `kubectl get nodes`.',
    ...each(start),
    '',
  ].join('\n');
}

function block(title: string, commands: readonly string[]): readonly string[] {
  return ['', `# on ${title}`, ...commands].map((line) => (line === '' ? line : `    ${line}`));
}

function putBack({ folder, files }: MachineFiles): readonly string[] {
  // Symbolic links are restored as links, because the kubelet rotates its certificate only if kubelet-client-current.pem is a link.
  const links = [...files.values()].flatMap(({ path, linkTo = '' }) =>
    files.has(linkTo) ? [`ln -sfn ${word(linkTo)} ${word(path)}`] : [],
  );
  return [
    'systemctl stop kubelet',
    `(cd ${folder} && find . -type f -exec install -D -m 600 {} /{} ';')`,
    ...links,
    'systemctl daemon-reload',
  ];
}

function manifestsOf({ seen }: Seen): readonly string[] {
  return Object.values(manifestPaths).filter((path) => seen.manifests.has(path));
}

/** Returns the systemd unit of etcd, also if it is stopped. */
function unitOf({ machine: { seen }, files }: MachineFiles): string | null {
  if (seen.manifests.has(paths.manifest)) return null;
  return files.has(`${paths.unitDirectory}/etcd.service`) ? 'etcd.service' : (seen.etcd?.unit ?? null);
}

function stop(of: MachineFiles): readonly string[] {
  const [unit, manifests] = [unitOf(of), manifestsOf(of.machine)];
  return [
    ...(manifests.length === 0 ? [] : [`mkdir -p ${STOPPED}`, ...manifests.map((path) => `mv ${path} ${STOPPED}/`)]),
    ...(unit ? [`systemctl stop ${word(unit)}`] : []),
  ];
}

function start(of: MachineFiles): readonly string[] {
  const unit = unitOf(of);
  return [
    // The service is ready only when a quorum runs, so systemctl must not wait for it.
    ...(unit ? [`systemctl enable --now --no-block ${word(unit)}`] : []),
    ...(manifestsOf(of.machine).length === 0
      ? []
      : [`mv ${STOPPED}/*.yaml ${paths.manifestDirectory}/`, 'systemctl restart kubelet']),
  ];
}

function dataDirectory(machine: Seen | undefined): string {
  const flag = machine && flagValue(flagsOn(machine.seen, 'etcd'), 'data-dir');
  const inside = flag ?? '/var/lib/etcd';
  return hostPathIn(machine?.seen.manifests.get(paths.manifest) ?? '', inside) ?? inside;
}

function isAtLeast({ etcdVersion }: BackupNote, version: string): boolean {
  return etcdVersion.localeCompare(version, 'en', { numeric: true }) >= 0;
}

function toolOf(note: BackupNote): string {
  return isAtLeast(note, '3.5.0') ? 'etcdutl' : 'etcdctl';
}

/** Returns the commands for one member. The data directory itself is not renamed, because it is often a mount point. */
function restore(note: BackupNote, member: EtcdMember, voters: readonly EtcdMember[], directory: string): string[] {
  const all = voters.flatMap(({ id, name, peerUrls }) => peerUrls.map((url) => `${name || id}=${url}`));
  const [data, tool] = [word(directory), toolOf(note)];
  return [
    `${tool === 'etcdctl' ? 'ETCDCTL_API=3 ' : ''}${tool} snapshot restore ${DATABASE} --data-dir ${data}/.restored \\`,
    `  --name ${word(member.name || member.id)} --initial-advertise-peer-urls ${word(member.peerUrls.join(','))} \\`,
    `  --initial-cluster ${word(all.join(','))} \\`,
    // A higher revision makes the controllers drop their caches, which are newer than the restored data.
    ...(isAtLeast(note, '3.5.10') ? ['  --bump-revision 1000000000 --mark-compacted \\'] : []),
    `  --initial-cluster-token restored-${note.createdAt.replace(/\D/g, '')} &&`,
    `{ [ ! -e ${data}/member ] || mv ${data}/member ${data}/.before-restore-"$(date +%s)"; } &&`,
    `mv ${data}/.restored/member ${data}/ && rmdir ${data}/.restored && chown -R --reference=${data} ${data}/member`,
  ];
}

function word(text: string): string {
  return /^[\w./:@%+=,-]+$/.test(text) ? text : quote(text);
}
