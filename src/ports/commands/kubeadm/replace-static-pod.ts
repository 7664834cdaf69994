import { shellFile } from '../../../model/shell-file.ts';
import { quote } from '../../../model/shell-word.ts';
import { script, type WriteCommand, writeCommand } from '../../command.ts';

// These commands replace the manifest of a running static pod. Changing the file in place costs 10 to 15 s, because the kubelet starts the new pod only after a
// back-off (allowStaticPodStart in pkg/kubelet/pod_workers.go). So the commands remove the old manifest first, and wait until the kubelet has cleaned up the
// old pod (completeTerminated in the same file). Then they place the new manifest. This costs about 2 s.

/** The directory of systemd's units. */
export const UNITS = '/etc/systemd/system';

/**
 * Returns a shell script that moves static pod manifests back into place. The script needs no arguments, because the paths are written into its first line. A
 * command that removes manifests stores this script on the machine, so that they can be put back if the command is interrupted.
 */
function puttingBack(
  units: string,
  socket: string,
  manifests: readonly (readonly [from: string, to: string])[],
): string {
  const args = [units, socket, ...manifests.flat()];
  return `set -- ${args.map(quote).join(' ')}\n${shellFile(import.meta.url, './put-back-manifests.sh')}\n`;
}

/** The timeout for replacing a static pod. On a slow machine the kubelet needs up to 30 s to clean up the old pod, and an API server another 30 s to stop. */
const TIME_MS = 120_000;

/** The duration of one polling round while `let_go` (lib/static-pod.sh) waits for the kubelet to clean up a pod. */
const ROUND_MS = 31;
/** The time from the end of an API server's shutdown delay until it is killed. */
const KILL_MS = 1_500;

/** Returns the polling round in which `let_go` (lib/static-pod.sh) kills an API server with this shutdown delay. */
export function killRound(delayMs: number): string {
  return String(Math.round((delayMs + KILL_MS) / ROUND_MS));
}

/** A static pod that is stopped while another one is replaced. Its manifest is moved from the path `manifest` to the path `held` for that time. */
export interface HeldManifest {
  manifest: string;
  held: string;
  /** The API server's `--shutdown-delay-duration`, set only if it exceeds keelson's default of 5 s. The pod gets this long to stop. */
  delayMs?: number | null;
}

/**
 * Replaces etcd's manifest with a prepared file on the machine. During the cluster's bootstrap, etcd runs in a standalone container. If that container still
 * runs, it is stopped before the new pod starts.
 *
 * `beside` is an API server that uses no other etcd member. It is stopped before etcd, because the kubelet deletes the old mirror pod through an API server
 * before it starts the new pod. An API server without its etcd would hang for 40 s, while a stopped one refuses the connection at once.
 *
 * `kubelet` is the kubelet's systemd unit, if a newer kubelet binary is installed but not running yet. A kubelet of another minor version recreates all static
 * pods when it starts. The unit is therefore restarted while etcd is down anyway.
 */
export function replaceEtcdPod(
  prepared: string,
  manifest: string,
  socket: string,
  beside?: HeldManifest,
  units = UNITS,
  kubelet = '',
): WriteCommand {
  const text = shellFile(import.meta.url, './swap-manifest.sh');
  const puts = puttingBack(units, socket, [
    [prepared, manifest],
    ...(beside === undefined ? [] : [[beside.held, beside.manifest] as const]),
  ]);
  const places = [prepared, manifest, socket, beside?.manifest ?? '', beside?.held ?? '', units];
  const delayMs = beside?.delayMs ?? null;
  const killed = delayMs === null ? [] : [String(Math.ceil((delayMs + KILL_MS) / 100))];
  return writeCommand('swap-manifest', script(text, [...places, puts, kubelet, ...killed]), {
    mayBeLong: true,
    timeoutMs: TIME_MS + (delayMs ?? 0),
  });
}

/** The length to which the kernel truncates process names. */
const NAME_LENGTH = 15;

/** Removes the manifest of a control plane component, and waits until its process has exited. The process is killed after 0.3 s, because its data is replaced. */
export function endComponent(component: string, manifest: string): WriteCommand {
  const text = shellFile(import.meta.url, './end-component.sh');
  return writeCommand('end-component', script(text, [manifest, component.slice(0, NAME_LENGTH)]), {
    mayBeLong: true,
    timeoutMs: TIME_MS,
  });
}

/**
 * Replaces the manifest of a control plane component with a prepared file on the machine. The old process is killed after 4 s, because an API server would wait
 * 30 s for its watches to close. The kill is safe: the server stores no data, and its clients retry. An API server with a long shutdown delay gets
 * that time (`delayMs`).
 */
export function exchangeComponent(
  component: string,
  next: string,
  manifest: string,
  units = UNITS,
  delayMs: number | null = null,
): WriteCommand {
  const text = shellFile(import.meta.url, './exchange-component.sh');
  const puts = puttingBack(units, '', [[next, manifest]]);
  return writeCommand(
    'exchange-component',
    script(text, [
      next,
      manifest,
      component.slice(0, NAME_LENGTH),
      units,
      puts,
      ...(delayMs === null ? [] : [killRound(delayMs)]),
    ]),
    {
      mayBeLong: true,
      timeoutMs: TIME_MS + (delayMs ?? 0),
    },
  );
}
