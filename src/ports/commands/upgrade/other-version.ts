import { shellFile } from '../../../model/shell-file.ts';
import { quote } from '../../../model/shell-word.ts';
import type { ManifestMount } from '../../../render/manifest.ts';
import { type ReadCommand, readCommand, script, type WriteCommand, writeCommand } from '../../command.ts';
import { killRound, UNITS } from '../kubeadm/replace-static-pod.ts';

// These commands upgrade a machine to a new version of Kubernetes. The new programs stay in a separate folder until the machine is upgraded.

/** Runs a read command with the programs of this directory instead of the machine's own. */
export function withProgramsOf(folder: string, { builder, argv, stdin, timeoutMs, answers }: ReadCommand): ReadCommand {
  const words = script('PATH=$1:$PATH; export PATH; shift; exec "$@"', [folder, ...argv]);
  return readCommand(builder, words, { ...(stdin === undefined ? {} : { stdin }), timeoutMs, answers });
}

const TRY_MS = 120_000;
/** How long an API server on an ordinary machine may take to read its settings, and to become ready. `patience` multiplies both for slow machines. */
const SERVER_SECONDS = { reads: 35, isReady: 100 };

/**
 * Checks whether a program in an image accepts its arguments. `--version` is added, so the program exits at once. It still fails on unknown flags, unknown
 * feature gates and malformed values.
 */
export function tryArguments(socket: string, image: string, argv: readonly string[]): WriteCommand {
  return writeCommand(
    'try-arguments',
    script(shellFile(import.meta.url, './try-arguments.sh'), [socket, image, ...argv]),
    {
      mayBeLong: true,
      timeoutMs: TRY_MS,
    },
  );
}

/** Starts an API server for a few seconds in an isolated network, to see whether it accepts its settings and files. */
export function tryServer(
  socket: string,
  image: string,
  mounts: readonly ManifestMount[],
  argv: readonly string[],
  patience = 1,
): WriteCommand {
  const volumes = mounts.map(({ hostPath, mountPath, readOnly }) =>
    [hostPath, mountPath, readOnly ? 'ro' : 'rw'].join('|'),
  );
  // `--bind-address` is dropped, because the container's isolated network does not have that address.
  const words = argv.filter((word) => !word.startsWith('--bind-address='));
  return writeCommand(
    'try-server',
    script(shellFile(import.meta.url, './try-server.sh'), [
      socket,
      image,
      volumes.join('\n'),
      String(Math.ceil(SERVER_SECONDS.reads * patience)),
      ...readingAdmission(words),
    ]),
    { mayBeLong: true, timeoutMs: TRY_MS },
  );
}

/**
 * Adjusts the arguments for a trial start of an API server without etcd, so that the server gets as far as reading its admission configuration. From Kubernetes
 * 1.36 on, the proxy between API servers is on by default, and waits for etcd before that file is read. So this function switches the proxy off. It also
 * removes the `--peer-` flags, which require the proxy.
 */
function readingAdmission(argv: readonly string[]): readonly string[] {
  if (!argv.some((word) => word.startsWith('--admission-control-config-file='))) return argv;
  // Either all feature gates must have the prefix `kube:`, or none. So the added gate gets the prefix only if the existing gates have it.
  const component = argv.some((word) => /^--feature-gates=(?:.*,)?kube:/.test(word)) ? 'kube:' : '';
  const gate = `--feature-gates=${component}UnknownVersionInteroperabilityProxy=false`;
  return [...argv.filter((word) => !word.startsWith('--peer-')), gate];
}

/**
 * Makes the new kubelet validate `config` and the flags of the machine's current kubelet. The flags in `goneFlags` are left out, because the new version no
 * longer has them. If `config` is null, the kubelet only parses the flags.
 */
export function tryKubelet(folder: string, goneFlags: readonly string[], config: string | null = null): WriteCommand {
  const text = shellFile(import.meta.url, './try-kubelet.sh');
  return writeCommand('try-kubelet', script(text, [folder, ...goneFlags]), { stdin: config ?? '', timeoutMs: TRY_MS });
}

/** Prints `replayed` if the etcd member with this data directory would replay requests of etcd 3.5 that etcd 3.7 cannot read. */
export function etcdV2Requests(dataDir: string): ReadCommand {
  const text = shellFile(import.meta.url, './etcd-v2-requests.sh');
  return readCommand('etcd-v2-requests', script(text, [dataDir]), { timeoutMs: TRY_MS });
}

/**
 * A program that an upgrade replaces, such as the kubelet. `name` is its file in the directory with the new programs. `path` is where it is installed on the
 * machine.
 */
export interface PlacedProgram {
  name: string;
  path: string;
}

export interface OtherControlPlane {
  /** The directory with the new programs and manifests. */
  folder: string;
  programs: readonly PlacedProgram[];
  /** The machine's own API server, as `address:port`. */
  server: string;
  /** How long the API server keeps serving after it was told to stop, so that clients and load balancers can move to other servers. */
  serverEndsMs: number;
  goneFlags: readonly string[];
  patience?: number | undefined;
}

/** The timeout for replacing the kubelet and the static pods during an upgrade. It is enough for a slow machine to stop and start all components. */
const EXCHANGE_MS = 300_000;

/**
 * Replaces the kubelet and all static pods of a control plane in a single outage. If they were replaced one by one, the kubelet would restart the other pods
 * each time, or wait for an API server whose etcd is down.
 */
export function exchangeControlPlane(of: OtherControlPlane, units = UNITS): WriteCommand {
  const text = shellFile(import.meta.url, './exchange-control-plane.sh');
  const { folder, server, serverEndsMs, programs, goneFlags, patience = 1 } = of;
  const placed = programs.map(({ name, path }) => `${name}=${path}`).join(' ');
  // After an interruption the recovery script completes the upgrade instead of rolling it back, because the new version has been tested and its files are
  // ready.
  const args = [units, folder, placed].map(quote).join(' ');
  const finish = `set -- ${args}\n${shellFile(import.meta.url, './finish-exchange.sh')}\n`;
  const rounds = killRound(serverEndsMs);
  const seconds = String(Math.ceil(SERVER_SECONDS.isReady * patience));
  return writeCommand(
    'exchange-control-plane',
    script(text, [folder, units, finish, placed, server, rounds, goneFlags.join(' '), seconds]),
    { mayBeLong: true, timeoutMs: EXCHANGE_MS + serverEndsMs },
  );
}

/** Replaces the kubelet and kubeadm on a machine without a control plane. Containers keep running. */
export function exchangeKubelet(
  folder: string,
  programs: readonly PlacedProgram[],
  goneFlags: readonly string[],
): WriteCommand {
  const text = shellFile(import.meta.url, './exchange-kubelet.sh');
  const placed = programs.map(({ name, path }) => `${name}=${path}`).join(' ');
  return writeCommand('exchange-kubelet', script(text, [folder, placed, goneFlags.join(' ')]), {
    mayBeLong: true,
    timeoutMs: EXCHANGE_MS,
  });
}

/** Removes the programs and manifests of all versions for which the machine was prepared. `folder` contains a directory for each version. */
export function removeUpgrade(folder: string): WriteCommand {
  const text = shellFile(import.meta.url, './remove-upgrade.sh');
  return writeCommand('remove-upgrade', script(text, [folder]), { timeoutMs: 60_000 });
}

const FROM_STDIN = '--config=/dev/stdin';

/** Lists kubeadm's images for a ClusterConfiguration, one on each line. */
export function kubeadmImages(config: string): ReadCommand {
  return readCommand('kubeadm-images', script(`printf %s "$1" | kubeadm config images list ${FROM_STDIN}`, [config]), {
    timeoutMs: TRY_MS,
  });
}

const KUBEADM_MS = 15 * 60_000;

/**
 * The arguments of `kubeadm upgrade` for each part of an upgrade, and the phases that the part skips. No part touches the
 * static pods or kube-proxy, because keelson changes them itself.
 * - `apply`: kubeadm's ConfigMaps and RBAC objects, CoreDNS, and this machine's kubelet files
 * - `node`: only this machine's kubelet files
 * - `apply-preflight`, `node-preflight`: only the checks of these two, with the script's configuration that forbids image pulls
 */
const kubeadmParts = {
  apply: { words: (to: string) => ['apply', to, '--yes'], skips: ['preflight', 'control-plane', 'addon/kube-proxy'] },
  node: { words: () => ['node'], skips: ['control-plane', 'addon'] },
  'apply-preflight': { words: (to: string) => ['apply', 'phase', 'preflight', to, '--yes', FROM_STDIN], skips: [] },
  'node-preflight': { words: () => ['node', 'phase', 'preflight', FROM_STDIN], skips: [] },
} as const;
export type KubeadmPart = keyof typeof kubeadmParts;

/**
 * Runs one part of an upgrade (see `kubeadmParts`) with the new version of kubeadm. `patches` is the directory for `--patches`. `skipped` lists additional
 * phases for `--skip-phases`.
 */
export function kubeadmUpgrade(
  part: KubeadmPart,
  folder: string,
  version: string,
  ignored: readonly string[],
  patches: string | null = null,
  skipped: readonly string[] = [],
): WriteCommand {
  const { words, skips } = kubeadmParts[part];
  const flag = (name: string, values: readonly string[]) =>
    values.length === 0 ? [] : [`--${name}=${values.join(',')}`];
  const flags = [
    ...flag('skip-phases', [...skips, ...skipped]),
    ...flag('ignore-preflight-errors', ignored),
    ...flag('patches', patches === null ? [] : [patches]),
  ];
  const text = shellFile(import.meta.url, './kubeadm-upgrade.sh');
  return writeCommand('kubeadm-upgrade', script(text, [folder, ...words(version), ...flags]), {
    mayBeLong: true,
    timeoutMs: KUBEADM_MS,
  });
}
