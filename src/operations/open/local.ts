import { randomBytes, randomUUID } from 'node:crypto';
import { access, constants } from 'node:fs/promises';
import { userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { programOf } from '../../desired/bundle.ts';
import type { Software } from '../../desired/types.ts';
import { processState, thisProcess } from '../../files/local-process.ts';
import { localReadHost } from '../../host/local-read-host.ts';
import type { RunProcess } from '../../model/events.ts';
import type { Clock } from '../../ports/clock.ts';
import type { LockHolder, ReadHost } from '../../ports/host.ts';
import type { Random } from '../../ports/random.ts';

export const systemClock: Clock = {
  now: () => new Date(),
  sleep: async (ms, signal) => {
    await delay(ms, undefined, signal === undefined ? {} : { signal });
  },
  monotonicMs: () => performance.now(),
};

export const systemRandom: Random = {
  uuid: () => randomUUID(),
  hex: (bytes) => randomBytes(bytes).toString('hex'),
};

/** Returns the identity of this process, as it is recorded in the lock on the machines. */
export async function thisOperator(command: string): Promise<Omit<LockHolder, 'run' | 'fence' | 'since'>> {
  const { host, machineId, bootId, pidNamespace, pid, pidStart } = thisProcess();
  return {
    command,
    user: userName(),
    operator: host,
    operatorMachineId: machineId,
    operatorBootId: bootId,
    operatorPidNamespace: pidNamespace,
    pid,
    pidStart,
  };
}

/** Returns the person and the computer that run keelson: `dora@laptop`. */
export function operatorName(): string {
  return `${userName()}@${thisProcess().host}`;
}

/** Returns the user's name, or the uid if the user has no name, as may happen in a container. */
function userName(): string {
  try {
    return process.env.SUDO_USER ?? userInfo().username;
  } catch {
    return `uid ${process.geteuid?.()}`;
  }
}

export type ProcessState = 'running' | 'dead' | 'unknown';

/** Returns a function that determines the state of a run's process; `unknown` for a process that is not visible from here. */
export async function processStates(): Promise<(process: RunProcess & { operator?: string }) => ProcessState> {
  const own = thisProcess();
  return ({ operator, operatorMachineId, operatorBootId, operatorPidNamespace, pid, pidStart }) => {
    const state = processState(
      {
        ...(operator === undefined ? {} : { host: operator }),
        machineId: operatorMachineId,
        bootId: operatorBootId,
        pidNamespace: operatorPidNamespace,
        pid,
        pidStart,
      },
      own,
    );
    return state === 'alive' ? 'running' : state;
  };
}

export async function deadOwner(): Promise<(holder: RunProcess & { operator: string }) => boolean> {
  const stateOf = await processStates();
  return (holder) => stateOf(holder) === 'dead';
}

/**
 * Returns a `ReadHost` that runs the bundle's kubeadm on this computer. It is used for machines that do not have kubeadm yet. Returns null if this computer
 * cannot run that binary, for example because of its operating system or architecture.
 */
export async function localKubeadm(software: Software): Promise<ReadHost | null> {
  if (software.source !== 'bundle') return null;
  const { directory, manifest } = software.bundle;
  const program = programOf(manifest, 'kubeadm');
  const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
  if (program === undefined || process.platform !== 'linux' || architecture !== manifest.architecture) return null;
  const path = join(directory, program.path);
  try {
    await access(path, constants.X_OK);
  } catch {
    return null;
  }
  return localReadHost([dirname(path)]);
}
