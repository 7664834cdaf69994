import { join } from 'node:path';
import { type CgroupTrees, endProcesses, firstProcess, thawAll, waitUntilEmpty } from './cgroups.ts';
import { LabError } from './errors.ts';
import { cutDisk, mountMachine } from './machine-disk.ts';
import { execute } from './machine-exec.ts';
import { isCutFromOperator } from './network.ts';
import { kernelNames, labPaths } from './paths.ts';
import { waitFor } from './poll.ts';
import { launch, type Runner, unplug, waitForBoot } from './runner.ts';
import { makeHostKeys, sshdAnswers } from './ssh.ts';
import type { LabState, MachineRecord } from './state.ts';
import { gatewayOf, ipv6Twin } from './subnets.ts';

const bootTimeoutMs = 90_000;
/** Longer than for a boot: containers and services get systemd's 90 s to end. */
const rebootTimeoutMs = 180_000;
const script = join(import.meta.dirname, 'run-machine.sh');

/** Runs a machine in systemd-nspawn, on this computer's kernel. */
export function container(trees: CgroupTrees, state: LabState, record: MachineRecord): Runner {
  const { name } = record;
  const { root } = labPaths(state.name).machine(name);
  const isOn = (): boolean => firstProcess(trees, state.name, name) !== undefined;
  const end = (): Promise<void> => powerOff(trees, state.name, name);
  return {
    isOn,
    boot: () => boot(trees, state, record),
    powerOff: () => (record.disk?.holds === 'root' && isOn() ? cutDisk(state, record, end) : end()),
    reboot: () => reboot(trees, state, record),
    exec: (argv, options = {}) => execute(trees, state, record, argv, options),
    setClockAhead: async () => {
      throw new LabError('lab-no-own-kernel', `${name} has this computer's clock.`, 'Give it its own kernel.');
    },
    makeHostKeys: () => makeHostKeys(root, name),
    hostKeysRoot: root,
  };
}

async function boot(trees: CgroupTrees, state: LabState, record: MachineRecord): Promise<void> {
  await startIfOff(trees, state, record);
  try {
    await waitForSshd(trees, state, record);
  } catch (error) {
    // Tries once more. When a machine was off only for a moment, its cgroups are sometimes removed while systemd-nspawn starts, which then gives up at once.
    if (!(error instanceof LabError) || error.code !== 'lab-boot-failed') throw error;
    await startIfOff(trees, state, record);
    await waitForSshd(trees, state, record);
  }
}

async function startIfOff(trees: CgroupTrees, state: LabState, record: MachineRecord): Promise<void> {
  const { name } = record;
  if (firstProcess(trees, state.name, name) !== undefined) return;
  await endProcesses(trees, state.name, name);
  await mountMachine(state, record);
  const gateway = gatewayOf(state.subnet);
  await launch(trees, state, name, [script], {
    ADDRESS: record.address,
    ADDRESS6: record.address6 ?? '',
    GATEWAY: gateway,
    GATEWAY6: record.address6 === undefined ? '' : ipv6Twin(gateway),
    ROOT: labPaths(state.name).machine(name).root,
    CONTAINER: kernelNames(state.name).container(name),
    HOST_NAME: name,
    // The kubelet and kube-proxy need a writable /proc/sys.
    SYSTEMD_NSPAWN_API_VFS_WRITABLE: 'yes',
  });
}

/** Waits until sshd answers. When the machine is cut off from this computer, systemd in the machine says whether sshd runs. */
async function waitForSshd(trees: CgroupTrees, state: LabState, record: MachineRecord): Promise<void> {
  const isActive = async (): Promise<boolean> => {
    const { stdout } = await execute(trees, state, record, ['systemctl', 'is-active', 'ssh'], { allowFailure: true });
    return stdout.trim() === 'active';
  };
  const isUp = (await isCutFromOperator(state.name, record.name)) ? isActive : () => sshdAnswers(record.address);
  await waitForBoot(trees, state.name, record.name, { timeoutMs: bootTimeoutMs, isUp });
}

async function powerOff(trees: CgroupTrees, lab: string, machine: string): Promise<void> {
  const first = firstProcess(trees, lab, machine);
  if (first !== undefined) process.kill(first, 'SIGKILL');
  // The thaw follows the signal, so that a frozen machine ends before it runs on.
  thawAll(trees, lab, machine);
  if (first === undefined || !(await waitUntilEmpty(trees, lab, machine, 10_000))) {
    await endProcesses(trees, lab, machine);
  }
  await unplug(lab, machine);
}

async function reboot(trees: CgroupTrees, state: LabState, record: MachineRecord): Promise<void> {
  const before = firstProcess(trees, state.name, record.name);
  await execute(trees, state, record, ['systemctl', 'reboot'], { allowFailure: true });
  await waitFor(`${record.name} to go down`, rebootTimeoutMs, () => {
    const now = firstProcess(trees, state.name, record.name);
    return now !== undefined && now !== before ? true : undefined;
  });
  await waitForSshd(trees, state, record);
}
