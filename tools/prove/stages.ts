import type { ClusterFile } from './cluster-file.ts';

export interface Stage {
  readonly name: string;
  /** Which of the two versions cluster.yaml has in this stage. */
  readonly version: 0 | 1;
  /** The arguments of keelson. Each command must end with exit code 0. */
  readonly commands: readonly (readonly string[])[];
}

export const CHECK = ['check', '-o', 'json'];

/** Returns the stages of a proof, in their order. */
export function stagesOf({ metadata, spec }: ClusterFile): readonly Stage[] {
  const confirmed = ['--yes', '--confirm', metadata.name];
  // The cluster exists only for the proof, so the pods of an add-on may be down while their only node is drained.
  const downtime = spec.hosts.flatMap(({ name }) => ['--allow-downtime', name]);
  const settled = [['plan', '--detailed-exitcode'], ['status']];
  const backup = (file: string) => [
    ['backup', 'create', '--out', file, '--force'],
    ['backup', 'verify', file],
    ...(spec.backup === undefined ? [] : [['backup', 'create', '--to-targets']]),
  ];
  return [
    { name: 'hosts trust', version: 0, commands: [['hosts', 'trust', '--accept-new-keys']] },
    { name: 'check', version: 0, commands: [CHECK] },
    { name: 'creation', version: 0, commands: [['apply', '--yes'], ...settled] },
    { name: 'inspect', version: 0, commands: [['inspect', ...loginOf(spec), '--yes', '--accept-new-keys']] },
    { name: 'backup', version: 0, commands: backup('first.backup') },
    { name: 'prepare', version: 1, commands: [['prepare', '--yes']] },
    { name: 'upgrade', version: 1, commands: [['apply', '--yes', ...downtime], ...settled] },
    // A restore needs a backup of the same minor version of etcd, which the upgrade may have changed.
    { name: 'second backup', version: 1, commands: backup('second.backup') },
    { name: 'restore', version: 1, commands: [['restore', 'second.backup', ...confirmed], ['test'], ...settled] },
    { name: 'reset', version: 1, commands: [['reset', ...confirmed]] },
  ];
}

/** `inspect` reads no cluster.yaml, so it gets the login as arguments. */
function loginOf(spec: ClusterFile['spec']): string[] {
  const first = spec.hosts.find(({ roles }) => roles.includes('control-plane'));
  const { address = '', ...ssh } = { address: first?.address, ...spec.ssh, ...first?.ssh };
  return [
    `${ssh.user}@${address.includes(':') ? `[${address}]` : address}:${ssh.port ?? 22}`,
    ...(ssh.identityFile === undefined ? [] : ['--ssh-key', ssh.identityFile]),
    ...(ssh.proxyJump === undefined ? [] : ['--jump', ssh.proxyJump]),
  ];
}
