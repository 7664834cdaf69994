import type { Secret } from '../model/secret.ts';

/**
 * The names of all commands that keelson can run on a machine. `SimCluster` simulates each command, and test/contract compares the simulation with the real
 * one.
 */
export type BuilderName =
  // reading
  | 'machine'
  | 'inspect-files'
  | 'refused-paths'
  | 'read-files'
  | 'read-texts'
  | 'whole-files'
  | 'list-backups'
  | 'read-backup'
  | 'inspect-artefacts'
  | 'found-software'
  | 'list-directories'
  | 'public-keys'
  | 'units'
  | 'versions'
  | 'runtime'
  | 'images'
  | 'cri-plugins'
  | 'etcd-manifest'
  | 'component-manifests'
  | 'kubeadm-objects'
  | 'kubeadm-images'
  | 'etcd-process'
  | 'etcd-damage'
  | 'missing-mounts'
  | 'etcd-v2-requests'
  | 'lock-state'
  | 'lock-mark'
  | 'vault-read'
  | 'listening-ports'
  | 'disk-space'
  | 'fsync-latency'
  | 'reach-peers'
  | 'reach-ports'
  | 'narrow-links'
  | 'exchange-datagrams'
  | 'node-fitness'
  | 'other-containers'
  | 'node-state'
  | 'service-reach'
  | 'pod-reach'
  | 'load-balancer-state'
  | 'balancer-use'
  | 'probe-endpoint'
  | 'resolve-name'
  | 'endpoint-name'
  | 'probe-old-address'
  | 'heard-routers'
  | 'other-holders'
  | 'certificates-in'
  | 'node-words'
  | 'service-log'
  | 'founding-words'
  | 'snapshot-applied'
  | 'audit-events'
  | 'package-lock'
  | 'damaged-packages'
  | 'package-trial'
  | 'image-trial'
  | 'survey'
  | 'traits'
  // writing
  | 'make-directory'
  | 'own-by-root'
  | 'set-server'
  | 'set-authorities'
  | 'close-file'
  | 'remove-paths'
  | 'found-member'
  | 'swap-manifest'
  | 'reverse-link'
  | 'set-aside'
  | 'service-to-pod'
  | 'pod-to-service'
  | 'systemctl'
  | 'import-image'
  | 'pin-images'
  | 'apt'
  | 'dnf'
  | 'fetch-packages'
  | 'install-fetched'
  | 'pull-images'
  | 'kubeadm'
  | 'kubeadm-kubeconfigs'
  | 'kubeadm-certificates'
  | 'use-kubelet-certificate'
  | 'exchange-component'
  | 'try-arguments'
  | 'try-server'
  | 'try-kubelet'
  | 'exchange-control-plane'
  | 'exchange-kubelet'
  | 'kubeadm-upgrade'
  | 'remove-upgrade'
  | 'reboot'
  | 'users-command'
  | 'apply-sysctls'
  | 'leave-former-subnet'
  | 'remove-policy-rules'
  | 'leave-pod-network'
  | 'check-load-balancer'
  | 'disable-servers'
  | 'listen-for-routers'
  | 'end-static-pod'
  | 'clear-data'
  | 'encrypt-aside'
  | 'end-component'
  | 'put-aside'
  | 'put-back'
  | 'restore-member'
  | 'wake-survivor'
  | 'end-survivor'
  | 'backup-copy'
  | 'stop-moved-pods'
  | 'forward-endpoint'
  | 'forward-peers'
  | 'restart-network-pods'
  | 'remove-pod'
  | 'end-pods'
  | 'remove-pod-network'
  | 'remove-kubelet-traces'
  | 'remove-state'
  | 'stop-node'
  | 'clear-node-state'
  | 'remove-artefacts'
  | 'sweep-folders'
  | 'forget-machine'
  | 'vault-store'
  // The lock's own commands check the fencing number themselves, so they run without the fencing wrapper.
  | 'lock-take'
  | 'lock-release'
  | 'fence-raise'
  | 'units-stop';

export interface CommandOptions {
  stdin?: string | Secret;
  /** The timeout in milliseconds. It is enforced on the machine, which stops the command. */
  timeoutMs?: number;
  /** The maximum number of bytes for each of stdout and stderr. A command that exceeds it is stopped. */
  outputLimit?: number;
}

abstract class Cmd {
  readonly builder: BuilderName;
  /** The program and its arguments, never a shell line: an adapter passes each element as one argument. They must not contain secrets. */
  readonly argv: readonly [string, ...string[]];
  readonly stdin: string | Secret | undefined;
  readonly timeoutMs: number;
  readonly outputLimit: number;

  constructor(builder: BuilderName, argv: readonly [string, ...string[]], options: CommandOptions) {
    this.builder = builder;
    this.argv = argv;
    this.stdin = options.stdin;
    this.timeoutMs = options.timeoutMs ?? 20_000;
    this.outputLimit = options.outputLimit ?? 1024 * 1024;
  }
}

export interface ReadOptions extends CommandOptions {
  /**
   * The exit codes with which the command's output is valid. Any other exit code is a failure, and the output then proves nothing, not even that something is
   * missing.
   */
  answers?: readonly number[];
  /** Whether the output contains secrets. If so, stdout is never included in an error. */
  secret?: boolean;
}

/** A command that changes nothing on the machine. The private member makes the compiler keep read and write commands apart. */
class Read extends Cmd {
  readonly #read = true;
  readonly answers: readonly number[];
  readonly secret: boolean;

  constructor(builder: BuilderName, argv: readonly [string, ...string[]], options: ReadOptions) {
    super(builder, argv, options);
    this.answers = options.answers ?? [0];
    this.secret = options.secret ?? false;
  }
  get reads(): boolean {
    return this.#read;
  }
}

/**
 * A command that changes the machine. It runs inside the fencing wrapper, which refuses the command if this run has lost the cluster's lock. If `mayBeLong` is
 * set, the command runs as a transient systemd unit. Set `mayBeLong` for every command that may take over 2 s.
 */
class Write extends Cmd {
  readonly #write = true;
  readonly mayBeLong: boolean;

  constructor(
    builder: BuilderName,
    argv: readonly [string, ...string[]],
    options: CommandOptions & { mayBeLong?: boolean },
  ) {
    super(builder, argv, options);
    this.mayBeLong = options.mayBeLong ?? false;
  }
  get writes(): boolean {
    return this.#write;
  }
}

// Only the types are exported, not the classes, because only the builders in ./commands may create commands. The check in tools/import-law.ts forbids all other
// modules to import `readCommand` and `writeCommand`.
export type ReadCommand = Read;
export type WriteCommand = Write;

export function readCommand(
  builder: BuilderName,
  argv: readonly [string, ...string[]],
  options: ReadOptions = {},
): ReadCommand {
  return new Read(builder, argv, options);
}

export function writeCommand(
  builder: BuilderName,
  argv: readonly [string, ...string[]],
  options: CommandOptions & { mayBeLong?: boolean } = {},
): WriteCommand {
  return new Write(builder, argv, options);
}

/** Returns the argv `sh -c SCRIPT sh ARGS...`, which runs one of keelson's constant scripts. The arguments are passed as data, never as shell code. */
export function script(text: string, args: readonly string[]): readonly [string, ...string[]] {
  return ['sh', '-c', text, 'sh', ...args];
}
