import type { Machine } from '../../lab/index.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import { answerOf } from '../../src/ports/answer.ts';
import type { ReadCommand, WriteCommand } from '../../src/ports/command.ts';
import type { CommandResult } from '../../src/ports/host.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { handle } from '../../src/testing/sim/handlers.ts';
import { control } from '../../src/testing/sim/systemd.ts';

/** Throws when a read command ends with an exit code that it does not state. That holds for the real script and for its handler. */
function told(command: ReadCommand | WriteCommand, result: CommandResult): CommandResult {
  return 'answers' in command ? answerOf(command, result, hostId('etcd-0')) : result;
}

/** A machine to which a contract case does things: a real one, or the simulation's. */
export interface ContractSubject {
  readonly address: string;
  /** The directory of kubelet, kubeadm and containerd. */
  readonly programs: string;
  readonly run: (command: ReadCommand | WriteCommand) => Promise<CommandResult>;
  readonly write: (path: string, content: string, mode?: string) => Promise<void>;
  /** Removes a path as somebody on the machine does it, not keelson. */
  readonly remove: (path: string) => Promise<void>;
  readonly systemctl: (verb: string, unit: string) => Promise<void>;
  readonly settle: (ms: number) => Promise<void>;
}

export function realSubject(machine: Machine): ContractSubject {
  return {
    address: machine.address,
    programs: '/usr/local/bin',
    run: async (command) => {
      const { argv, stdin } = command;
      const text = stdin instanceof Secret ? Secret.valueOf(stdin) : stdin;
      const { code, stdout, stderr } = await machine.exec([...argv] as [string, ...string[]], {
        allowFailure: true,
        ...(text === undefined ? {} : { stdin: text }),
      });
      return told(command, { exitCode: code, stdout, stderr });
    },
    write: (path, content, mode = '644') => machine.writeFile(path, content, Number.parseInt(mode, 8)),
    remove: async (path) => {
      await machine.exec(['rm', '-rf', '--', path]);
    },
    systemctl: async (verb, unit) => {
      const option = verb === 'enable' ? ['--no-reload'] : [];
      await machine.exec(['systemctl', ...option, verb, ...(unit === '' ? [] : [unit])]);
      // A service that ends with an error just when it is stopped counts as failed, and systemd then keeps its old files loaded.
      if (verb === 'stop') await machine.exec(['sh', '-c', 'systemctl reset-failed "$1" || true', 'sh', unit]);
    },
    settle: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
  };
}

export function simulatedSubject(sim: SimCluster, name: string): ContractSubject {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`there is no machine ${name}`);
  const wallMs = (): number => sim.clock.now().getTime();
  const { etcd, kube, clock } = sim;
  const world = {
    nowMs: clock.monotonicMs,
    wallMs,
    etcd,
    kube,
    issue: sim.issuer.issue,
    reaches: () => true,
    away: () => false,
    virtualIpsOf: () => [],
    reboot: () => {},
  };
  return {
    address: machine.address,
    programs: '/usr/bin',
    run: async (command) => {
      // A command takes a moment, and so do two files written one after the other.
      await sim.clock.advance(30);
      return told(command, handle(machine, command, world));
    },
    write: async (path, content, mode = '644') => {
      await sim.clock.advance(30);
      machine.putFile(path, content, mode, wallMs() / 1000);
      sim.etcd.settle();
    },
    remove: async (path) => {
      machine.remove(path);
      sim.etcd.settle();
    },
    systemctl: async (verb, unit) => {
      control(machine, verb, unit, wallMs());
      sim.etcd.settle();
    },
    settle: (ms) => sim.clock.advance(ms),
  };
}
