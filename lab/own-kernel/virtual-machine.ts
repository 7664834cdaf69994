import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { quote } from '../../src/model/shell-word.ts';
import { type CgroupTrees, endProcesses, processesIn } from '../cgroups.ts';
import { attempt, CommandError } from '../command.ts';
import { hardwareAddress, labPaths, type MachinePaths } from '../paths.ts';
import { launch, type Runner, unplug, waitForBoot } from '../runner.ts';
import { makeHostKeys } from '../ssh.ts';
import type { LabState, MachineRecord } from '../state.ts';
import { mountDisk, unmountDisk } from './disk.ts';
import { hypervisorOf } from './hypervisor.ts';

const script = join(import.meta.dirname, 'run-virtual-machine.sh');
/** An emulated machine boots in about a minute, and in ten on a busy computer. */
const bootTimeoutMs = 900_000;
const BOOT_ID = '/proc/sys/kernel/random/boot_id';

/** Runs a machine with its own kernel. */
export function virtualMachine(trees: CgroupTrees, state: LabState, record: MachineRecord): Runner {
  const { name } = record;
  const paths = labPaths(state.name).machine(name);
  const hypervisor = hypervisorOf(record);
  const isOn = (): boolean => processesIn(trees, state.name, name).length > 0;

  const exec: Runner['exec'] = async (argv, { allowFailure = false, ...options } = {}) => {
    if (!isOn()) await mountDisk(paths);
    const output = await attempt(isOn() ? overSsh(state, record, argv) : ['chroot', paths.root, ...argv], options);
    if (output.code !== 0 && !allowFailure) throw new CommandError([`${name}:`, ...argv], output);
    return output;
  };
  const bootId = async (): Promise<string> => (await exec(['cat', BOOT_ID], { allowFailure: true })).stdout;
  const waitForOtherBoot = (before: string): Promise<void> => {
    const isUp = async (): Promise<boolean> => isOn() && !['', before].includes(await bootId());
    return waitForBoot(trees, state.name, name, { timeoutMs: bootTimeoutMs, intervalMs: 1_000, isUp });
  };

  return {
    isOn,
    exec,
    boot: async () => {
      if (!isOn()) {
        await unmountDisk(paths);
        await unplug(state.name, name);
        const command = hypervisor.command({
          base: record.base ?? state.base,
          diskImage: paths.diskImage,
          hardwareAddress: hardwareAddress(state.name, name),
          cpus: record.oneCpu ? 1 : 2,
          secondsAhead: secondsAhead(paths),
        });
        await launch(trees, state, name, [script, ...command]);
      }
      await waitForOtherBoot('');
    },
    powerOff: async () => {
      await endProcesses(trees, state.name, name);
      await unplug(state.name, name);
      await mountDisk(paths);
    },
    reboot: async () => {
      const before = await bootId();
      await exec(['systemctl', 'reboot'], { allowFailure: true });
      await waitForOtherBoot(before);
    },
    setClockAhead: async (seconds) => {
      // The time is relative, because a login takes seconds in emulation.
      if (isOn()) await exec(['date', '--set', `${seconds - secondsAhead(paths)} seconds`]);
      const keep = hypervisor.keepClock(seconds, isOn());
      if (keep !== undefined) await exec(keep);
      writeFileSync(paths.clock, String(seconds));
    },
    makeHostKeys: async () => {
      await makeHostKeys(paths.upper, name);
      const directory = join(paths.upper, 'etc/ssh');
      for (const file of readdirSync(directory)) {
        await exec(['tee', `/etc/ssh/${file}`], { stdin: readFileSync(join(directory, file)) });
      }
    },
    hostKeysRoot: paths.upper,
  };
}

function secondsAhead({ clock }: MachinePaths): number {
  return existsSync(clock) ? Number(readFileSync(clock, 'utf8')) : 0;
}

/** Returns the command that runs `argv` as root. It checks no host key: tests change these, and only the lab's machine has this address. */
function overSsh(state: LabState, record: MachineRecord, argv: readonly string[]): [string, ...string[]] {
  const options = [
    'BatchMode=yes',
    'IdentitiesOnly=yes',
    'StrictHostKeyChecking=no',
    'UserKnownHostsFile=/dev/null',
    'LogLevel=ERROR',
    'ConnectTimeout=60',
    'ServerAliveInterval=20',
    // The default key exchange takes seconds in emulation.
    'KexAlgorithms=curve25519-sha256',
  ].flatMap((option) => ['-o', option]);
  const command = argv.map(quote).join(' ');
  return ['ssh', '-F', 'none', '-i', labPaths(state.name).identityFile, ...options, `root@${record.address}`, command];
}
