import { spawn } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, readFileSync } from 'node:fs';
import { type CgroupTrees, groupsToJoin, makeGroups, processesIn } from './cgroups.ts';
import { attempt, type CommandOutput, commandEnvironment } from './command.ts';
import { LabError } from './errors.ts';
import type { ExecOptions } from './machine-exec.ts';
import { ensureBridge } from './network.ts';
import { hardwareAddress, kernelNames, labPaths } from './paths.ts';
import { waitFor } from './poll.ts';
import type { LabState } from './state.ts';

/** The operations that differ between a container and a virtual machine. */
export interface Runner {
  readonly isOn: () => boolean;
  readonly boot: () => Promise<void>;
  readonly powerOff: () => Promise<void>;
  readonly reboot: () => Promise<void>;
  readonly exec: (argv: readonly [string, ...string[]], options?: ExecOptions) => Promise<CommandOutput>;
  readonly setClockAhead: (seconds: number) => Promise<void>;
  readonly makeHostKeys: () => Promise<void>;
  /** The directory of this computer whose etc/ssh has the machine's host keys. */
  readonly hostKeysRoot: string;
}

/** Starts the script that runs a machine. The script gets the machine's cgroups and network in its environment, beside `settings`. */
export async function launch(
  trees: CgroupTrees,
  state: LabState,
  name: string,
  script: readonly string[],
  settings: Readonly<Record<string, string>> = {},
): Promise<void> {
  await ensureBridge(state.name, state.subnet, state.ipv6);
  makeGroups(trees, state.name, name);
  const names = kernelNames(state.name);
  const paths = labPaths(state.name).machine(name);
  const env = commandEnvironment({
    SUPERVISOR_GROUPS: groupsToJoin(trees, state.name, name, 'supervisor').join(' '),
    MACHINE_GROUPS: groupsToJoin(trees, state.name, name, 'machine').join(' '),
    NETWORK_NAMESPACE: names.namespace(name),
    VETH: names.veth(name),
    BRIDGE: names.bridge,
    HARDWARE_ADDRESS: hardwareAddress(state.name, name),
    ...settings,
  });
  mkdirSync(paths.directory, { recursive: true });
  const console = openSync(paths.console, 'w');
  try {
    // The script outlives this process and its terminal.
    spawn('/bin/sh', script, { env, detached: true, stdio: ['ignore', console, console], cwd: '/' }).unref();
  } finally {
    closeSync(console);
  }
}

/** Waits until the machine is up. Fails early, with the end of its console, when the machine's processes have ended. */
export async function waitForBoot(
  trees: CgroupTrees,
  lab: string,
  name: string,
  { timeoutMs, intervalMs, isUp }: { timeoutMs: number; intervalMs?: number; isUp: () => Promise<boolean> },
): Promise<void> {
  const started = Date.now();
  const ask = async (): Promise<true | undefined> => {
    if (Date.now() - started > 2_000 && processesIn(trees, lab, name).length === 0) {
      throw new LabError(
        'lab-boot-failed',
        `${name} did not start: ${consoleTail(lab, name)}`,
        `Its console is in ${labPaths(lab).machine(name).console}.`,
      );
    }
    return (await isUp()) ? true : undefined;
  };
  await waitFor(`sshd of ${name}`, timeoutMs, ask, intervalMs);
}

function consoleTail(lab: string, machine: string): string {
  try {
    return readFileSync(labPaths(lab).machine(machine).console, 'utf8').trim().split('\n').slice(-5).join('\n');
  } catch {
    return 'no console output';
  }
}

/** Removes the machine's network namespace and its link, which a killed script has left. */
export async function unplug(lab: string, machine: string): Promise<void> {
  const names = kernelNames(lab);
  if (!existsSync(`/run/netns/${names.namespace(machine)}`)) return;
  await attempt(['ip', 'link', 'delete', names.veth(machine)]);
  await attempt(['ip', 'netns', 'delete', names.namespace(machine)]);
}
