import { rmSync } from 'node:fs';
import { dirname } from 'node:path';
import { cgroupTrees, isFrozen, limitWriteOperations, makeGroups, setFrozen } from './cgroups.ts';
import type { CommandOutput } from './command.ts';
import { container } from './container.ts';
import { LabError } from './errors.ts';
import { type ExecOptions, writeFileScript } from './machine-exec.ts';
import { loopDevicesBelow } from './mounts.ts';
import { cutOff, heal, type Partition } from './network.ts';
import { fillDisk, fillerOn, ownDisk } from './own-disk.ts';
import { virtualMachine } from './own-kernel/virtual-machine.ts';
import { labPaths } from './paths.ts';
import { waitFor } from './poll.ts';
import { fingerprint, readHostKeys } from './ssh.ts';
import { type LabState, type MachineRecord, readState } from './state.ts';

export interface NewUser {
  readonly name: string;
  readonly sudo: 'none' | 'nopasswd' | 'password';
  readonly password?: string;
  /** A line for ~/.ssh/authorized_keys. */
  readonly authorizedKey?: string;
}

export type MachineCondition = 'running' | 'frozen' | 'off';

/** One test machine. Every function acts at once and is done when it resolves. */
export interface Machine {
  readonly name: string;
  readonly address: string;
  /** Undefined in a lab without IPv6. */
  readonly address6: string | undefined;
  /** The machine's file system as seen from this computer, also while the machine is off. It lacks /run, /tmp, /proc and /sys. With its own kernel it is there only while the machine is off. */
  readonly rootDir: string;
  readonly condition: () => MachineCondition;
  /** Starts the machine and waits until sshd answers. It is the same machine as before, with its disk. */
  readonly boot: () => Promise<void>;
  /** Cuts the power: the machine ends without a warning. It loses what was not synced if it has its own kernel, or if its own disk holds its root. */
  readonly powerOff: () => Promise<void>;
  /** Reboots the machine in order, and waits until sshd answers. */
  readonly reboot: () => Promise<void>;
  /** Stops every process of the machine until `thaw`. The kernel still completes TCP handshakes. */
  readonly freeze: () => Promise<void>;
  readonly thaw: () => Promise<void>;
  readonly partition: (partition?: Partition) => Promise<void>;
  readonly heal: () => Promise<void>;
  /** Fills the machine's own disk (see DiskSpec), by default to the last block. */
  readonly fillDisk: (options?: { readonly leaveKiB?: number }) => Promise<void>;
  readonly freeDisk: () => Promise<void>;
  /** Limits write operations on the machine's own disk. */
  readonly limitWrites: (operationsPerSecond: number) => Promise<void>;
  readonly unlimitWrites: () => Promise<void>;
  /** Sets the clock of a machine with its own kernel so far ahead of this computer's. It stays so through reboots, and may be set while the machine is off. */
  readonly setClockAhead: (seconds: number) => Promise<void>;
  /** Makes new SSH host keys and returns the new fingerprint. */
  readonly changeHostKey: () => Promise<string>;
  /** The fingerprint of the ed25519 key, as OpenSSH prints it. */
  readonly hostKeyFingerprint: () => string;
  /** Each host key as "type base64". */
  readonly hostKeys: () => string[];
  /** Runs a command in the machine as root, and needs SSH only for a machine with its own kernel. While the machine is off, the command has the machine's disk as root directory. */
  readonly exec: (argv: readonly [string, ...string[]], options?: ExecOptions) => Promise<CommandOutput>;
  readonly readFile: (path: string) => Promise<string>;
  /** Writes a file, and the directories above it. */
  readonly writeFile: (path: string, content: string | Uint8Array, mode?: number) => Promise<void>;
  readonly addUser: (user: NewUser) => Promise<void>;
}

export function createMachine(state: LabState, record: MachineRecord): Machine {
  const trees = cgroupTrees();
  const paths = labPaths(state.name).machine(record.name);
  const lab = state.name;
  const { name, address } = record;
  const runner = (record.kernel === 'own' ? virtualMachine : container)(trees, state, record);
  const { exec } = runner;
  const machine: Machine = {
    name,
    address,
    address6: record.address6,
    rootDir: paths.root,
    condition: () => {
      if (!runner.isOn()) return 'off';
      return isFrozen(trees, lab, name) ? 'frozen' : 'running';
    },
    boot: runner.boot,
    powerOff: runner.powerOff,
    reboot: async () => {
      if (!runner.isOn()) throw new LabError('lab-machine-off', `${name} is off.`, 'Boot it first.');
      await runner.reboot();
    },
    freeze: async () => {
      setFrozen(trees, lab, name, true);
      await waitFor(`${name} to freeze`, 10_000, () => (isFrozen(trees, lab, name) ? true : undefined));
    },
    thaw: async () => setFrozen(trees, lab, name, false),
    partition: async (partition = {}) => {
      checkPeers(lab, name, partition.from ?? []);
      await cutOff(lab, name, partition);
    },
    heal: () => heal(lab, name),
    fillDisk: async (options = {}) => fillDisk(ownDisk(record, paths.diskMount), (options.leaveKiB ?? 0) * 1024),
    freeDisk: async () => rmSync(fillerOn(ownDisk(record, paths.diskMount)), { force: true }),
    limitWrites: async (perSecond) => {
      ownDisk(record, paths.diskMount);
      makeGroups(trees, lab, name);
      for (const loop of loopDevicesBelow(paths.directory)) {
        limitWriteOperations(trees, lab, name, loop.number, perSecond);
      }
    },
    unlimitWrites: () => machine.limitWrites(0),
    setClockAhead: runner.setClockAhead,
    changeHostKey: async () => {
      await runner.makeHostKeys();
      if (machine.condition() === 'running') await exec(['systemctl', 'restart', 'ssh']);
      return machine.hostKeyFingerprint();
    },
    hostKeyFingerprint: () => fingerprint(readHostKeys(runner.hostKeysRoot)[0] ?? ''),
    hostKeys: () => readHostKeys(runner.hostKeysRoot),
    exec,
    readFile: async (path) => (await exec(['cat', '--', path])).stdout,
    writeFile: async (path, content, mode = 0o644) => {
      await exec(['sh', '-c', writeFileScript, 'write', path, mode.toString(8), dirname(path)], { stdin: content });
    },
    addUser: (user) => addUser(machine, user),
  };
  return machine;
}

function checkPeers(lab: string, machine: string, peers: readonly string[]): void {
  // The state is read again, because machines may have been added since.
  const known = (readState(lab)?.machines ?? []).map(({ name }) => name);
  const wrong = peers.find((peer) => peer === machine || !known.includes(peer));
  if (wrong === undefined) return;
  throw new LabError(
    'lab-unknown-machine',
    `${machine} cannot be cut off from "${wrong}".`,
    `Other machines of this lab: ${known.filter((name) => name !== machine).join(', ')}.`,
  );
}

async function addUser(machine: Machine, user: NewUser): Promise<void> {
  const { name, sudo, password, authorizedKey } = user;
  await machine.exec(['useradd', '--create-home', '--shell', '/bin/bash', '--', name]);
  if (password !== undefined) await machine.exec(['chpasswd'], { stdin: `${name}:${password}\n` });
  if (sudo !== 'none') {
    const tag = sudo === 'nopasswd' ? 'NOPASSWD: ' : '';
    await machine.writeFile(`/etc/sudoers.d/${name}`, `${name} ALL=(ALL:ALL) ${tag}ALL\n`, 0o440);
  }
  if (authorizedKey === undefined) return;
  const home = `/home/${name}`;
  await machine.writeFile(`${home}/.ssh/authorized_keys`, `${authorizedKey.trim()}\n`, 0o600);
  await machine.exec(['chown', '-R', `${name}:${name}`, `${home}/.ssh`]);
  await machine.exec(['chmod', '700', `${home}/.ssh`]);
}
