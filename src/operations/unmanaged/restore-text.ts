import { posix } from 'node:path';
import { fullName } from '../../desired/images.ts';
import { paths } from '../../desired/paths.ts';
import { flagsOn, manifestPaths, type Seen } from '../../facts/survey/cluster.ts';
import type { SurveyedMember } from '../../facts/survey/types.ts';
import { urlHost } from '../../model/ip.ts';
import { restoreToolOf } from '../../model/restore-tool.ts';
import { quote, word } from '../../model/shell-word.ts';
import type { EtcdMember } from '../../ports/etcd-admin.ts';
import { at, parsedFields, textAt } from '../../render/fields.ts';
import { flagValue } from '../../render/flags.ts';
import { hostPathIn, manifestImage } from '../../render/manifest.ts';
import { type BackupNote, DATABASE, NOTE } from '../../vault/backup.ts';
import { HOSTS_FILE, type MachineFiles } from './backup-files.ts';

const OF_KUBERNETES = /^\/(?:etc\/kubernetes|var\/lib\/kubelet)\//;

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
  const image = machines
    .map(({ machine }) => manifestImage(machine.seen.manifests.get(paths.manifest) ?? ''))
    .find(Boolean);
  const tool = image ? restoreToolOf(image, note.etcdVersion) : null;
  const program = isAtLeast(note, '3.5.0') ? (tool?.program ?? 'etcdutl') : 'etcdctl';
  const restores = voters.flatMap((member) => {
    const host = asked.find(({ status }) => status.is === 'ok' && status.value.memberId === member.id)?.host;
    const own = machines.find(({ machine }) => machine.id === (host ?? member.name))?.machine;
    const like = own ?? machines.find(({ machine }) => flagsOn(machine.seen, 'etcd').length > 0)?.machine;
    const title = own?.id ?? `the machine of ${member.name}, which was not seen: check its data directory`;
    return block(title, restore(note, program, member, voters, dataDirectory(like)));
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
    `Copy ${DATABASE} and machines/NAME, with these paths, to a directory on each machine. Run the commands there as root.`,
    `You need ${program} of etcd ${note.etcdVersion}. Finish each step on all machines before the next one.`,
    ...(tool === null ? [] : whereFrom(fullName(tool.image), program)),
    '',
    '1. Only on a machine that has lost its files: put them back. A new machine needs the old name and address,',
    `   the same container runtime, the kubelet ${note.kubernetesVersion}, and kubeadm's prerequisites, such as IP forwarding.`,
    `   ${NOTE} has the former modes and owners. The machine's own containerd files stay as NAME.before-restore-TIME.`,
    ...each(putBack),
    '',
    '2. Stop the control plane and etcd, also on machines that are not listed. Switch off those that you cannot reach.',
    ...each(stop),
    '',
    '3. Restore each etcd member. Its old data stays in the data directory, as .before-restore-TIME.',
    ...restores,
    '',
    '4. Start everything again. A new machine also needs its load balancer, if that was a service. Then look at `kubectl get nodes`.',
    ...each(start),
    ...block('each worker', ['systemctl restart kubelet']),
    '',
  ].join('\n');
}

function block(title: string, commands: readonly string[]): readonly string[] {
  return ['', `# on ${title}`, ...commands].map((line) => (line === '' ? line : `    ${line}`));
}

function putBack(of: MachineFiles): readonly string[] {
  const { folder, files } = of;
  // Symbolic links are restored as links, because the kubelet rotates its certificate only if kubelet-client-current.pem is a link.
  const links = [...files.values()].flatMap(({ path, linkTo = '' }) =>
    files.has(linkTo) ? [`ln -sfn ${word(linkTo)} ${word(path)}`] : [],
  );
  const ofRuntime = [...files.keys()].filter((path) => /\/containerd(?:\.service\.d)?\//.test(path));
  return [
    ...(hasKubelet(of) ? ['systemctl stop kubelet'] : []),
    ...ofRuntime.map(word).map((path) => `[ ! -e ${path} ] || cp -p ${path} ${path}.before-restore-"$(date +%s)"`),
    `(cd ${folder} && find . -type f ! -path .${HOSTS_FILE} -exec install -D -m 600 {} /{} ';')`,
    ...links,
    ...formerModes(of),
    ...hostsLines(of).map(
      (line) => `grep -qxF ${quote(line)} ${HOSTS_FILE} || printf '\\n%s\\n' ${quote(line)} >>${HOSTS_FILE}`,
    ),
    ...hostPaths(of),
    'systemctl daemon-reload',
    ...(ofRuntime.length > 0 ? ['systemctl try-restart containerd'] : []),
  ];
}

/** Gives files outside Kubernetes' directories their modes. Programs without root read some of them, such as haproxy in a pod, or any user of a CA bundle. */
function formerModes({ files }: MachineFiles): readonly string[] {
  return [...files.values()]
    .filter(({ path, mode }) => mode !== '600' && path !== HOSTS_FILE && !OF_KUBERNETES.test(path))
    .map(({ path, mode }) => `chmod ${word(mode)} ${word(path)}`);
}

/** Returns the entries of /etc/hosts for the names that other files use in a URL or an image. The rest of that file belongs to the new machine. */
function hostsLines({ files }: MachineFiles): readonly string[] {
  const texts = [...files.values()].map(({ content }) => content.toString().toLowerCase());
  const used = new Set(texts.flatMap((text) => text.match(/(?<=:\/\/|image: ["']?)[\w.-]+/g) ?? []));
  return (files.get(HOSTS_FILE)?.content.toString().split('\n') ?? []).flatMap((line) => {
    const [address, ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    const needed = names.filter((name) => name !== 'localhost' && used.has(name.toLowerCase()));
    return needed.length === 0 ? [] : [[address, ...needed].join(' ')];
  });
}

/** Returns the commands that create what the static pods mount. The kubelet creates no parent directory for `FileOrCreate`, and nothing for `Directory` and `File`. */
function hostPaths({ machine: { seen }, files }: MachineFiles): readonly string[] {
  const volumes = [...seen.manifests.values()].flatMap((text) => at(parsedFields(text), ['spec', 'volumes']) ?? []);
  const ofType = (type: string) =>
    volumes
      .filter((volume) => textAt(volume, ['hostPath', 'type']) === type)
      .flatMap((volume) => textAt(volume, ['hostPath', 'path']) ?? [])
      .filter((path) => !files.has(path));
  const flag = flagValue(flagsOn(seen, 'kube-apiserver'), 'audit-log-path') ?? '';
  const log = hostPathIn(seen.manifests.get(manifestPaths['kube-apiserver']) ?? '', flag);
  const parents = [...ofType('FileOrCreate'), ...ofType('File')].map((path) => posix.dirname(path));
  return [
    ...[...new Set([...ofType('Directory'), ...parents])].map((path) => `mkdir -p ${word(path)}`),
    ...[...new Set(ofType('File'))].map((path) =>
      path === log
        ? `touch ${word(path)}`
        : `ls ${word(path)} # A static pod needs this file, and the backup lacks it.`,
    ),
  ];
}

function hasKubelet({ machine, files }: MachineFiles): boolean {
  return machine.seen.manifests.size > 0 || files.has('/etc/kubernetes/kubelet.conf');
}

/** Returns the systemd unit of etcd, also if it is stopped. */
function unitOf({ machine: { seen }, files }: MachineFiles): string | null {
  if (seen.manifests.has(paths.manifest)) return null;
  return files.has(`${paths.unitDirectory}/etcd.service`) ? 'etcd.service' : (seen.etcd?.unit ?? null);
}

function stop(of: MachineFiles): readonly string[] {
  const unit = unitOf(of);
  return [
    ...(unit ? [`systemctl stop ${word(unit)}`] : []),
    // The kubelet is disabled, so that a reboot before the last step starts no static pod on the old data.
    ...(hasKubelet(of) ? ['systemctl disable --now kubelet', ...kill(of.machine)] : []),
  ];
}

/**
 * Kills the control plane's processes, and waits for their end. This needs neither a kubelet nor crictl. Linux cuts the name of a process after 15 characters.
 * An application may have an etcd of its own, even in the host's network, but that cannot listen on the member's peer URL.
 */
function kill({ address, seen }: Seen): readonly string[] {
  const all = (match: string) => `while pkill -KILL --ns 1 --nslist net ${match}; do sleep 1; done`;
  const urls = seen.manifests.has(paths.manifest)
    ? (flagValue(flagsOn(seen, 'etcd'), 'listen-peer-urls') ?? '')
    : `https://${urlHost(address)}:2380`;
  const pattern = `^([^ ]*/)?etcd .*-listen-peer-urls[= ]${urls.replace(/[.[\]]/g, '\\$&')}( |$)`;
  return [
    'for name in kube-apiserver kube-controller kube-scheduler; do',
    `  ${all('-x "$name"')}`,
    'done',
    // A member that keeps running would spoil the restore, so its name counts if the manifest has no literal URL.
    /^[\w.:/,[\]-]+$/.test(urls)
      ? all(`-f ${quote(pattern)}`)
      : `${all('-x etcd')} # This also kills an application's etcd in the host's network.`,
  ];
}

function start(of: MachineFiles): readonly string[] {
  const unit = unitOf(of);
  return [
    // The service is ready only when a quorum runs, so systemctl must not wait for it.
    ...(unit ? [`systemctl enable --now --no-block ${word(unit)}`] : []),
    ...(hasKubelet(of) ? ['systemctl enable --now kubelet'] : []),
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

function whereFrom(image: string, program: string): readonly string[] {
  return [
    `The image ${image} has one that fits. If a machine lacks that image, pull it first.`,
    `This installs it: \`mkdir -p /run/etcd-image && ctr -n k8s.io images mount ${word(image)} /run/etcd-image && install /run/etcd-image/usr/local/bin/${program} /usr/local/bin/ && ctr -n k8s.io images unmount --rm /run/etcd-image\``,
  ];
}

/** Returns the commands for one member. The data directory itself is not renamed, because it is often a mount point. */
function restore(
  note: BackupNote,
  tool: string,
  member: EtcdMember,
  voters: readonly EtcdMember[],
  directory: string,
): string[] {
  const all = voters.flatMap(({ id, name, peerUrls }) => peerUrls.map((url) => `${name || id}=${url}`));
  const data = word(directory);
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
