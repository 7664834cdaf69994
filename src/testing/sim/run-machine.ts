import { paths } from '../../desired/paths.ts';
import { KeelsonError } from '../../model/errors.ts';
import { Secret } from '../../model/secret.ts';
import type { WriteCommand } from '../../ports/command.ts';
import type { CommandResult, WriteHost } from '../../ports/host.ts';
import { lockHostOver } from '../../ports/lock-host.ts';
import type { Machine, WriteBinding } from '../../ports/machine.ts';
import { markIn } from '../../ports/vault-versions.ts';
import type { Actor } from './etcd.ts';
import type { Call } from './gate.ts';
import { fail, type HandlerWorld, ok } from './handler.ts';
import { asTransient, handle } from './handlers.ts';
import { separateHolders } from './keepalived.ts';
import type { SimMachine, SimTransient } from './machine.ts';
import { outlineOf } from './outline.ts';
import type { InProcess } from './ports.ts';
import { refusalOf } from './safe-paths.ts';
import { checkKeysStored, unstoredKeys } from './stored-keys.ts';

/** The exit code of a command whose `flock` has timed out. */
const BUSY = 75;
/** dash says this, and exits with 2, when a script takes the `flock` on a read-only disk. */
const READ_ONLY = 'sh: 9: cannot create /var/lib/keelson/.flock: Read-only file system\n';

/** Returns the ports through which one keelson process accesses one simulated machine. */
export function runMachine(machine: SimMachine, own: InProcess, world: HandlerWorld): Machine {
  const { sim, gate } = own;
  const { id } = machine;

  function reached<T>(what: string, effect: (portion: number) => T, more: Partial<Call<T>> = {}): Promise<T> {
    return gate.call({
      what,
      host: id,
      effect: (portion) => {
        if (!machine.up || !sim.links.fromOperator(id))
          throw new KeelsonError('host.unreachable', `${id} does not answer`, { host: id });
        if (machine.hasOtherHostKey)
          throw new KeelsonError('host.key-changed', `the host key of ${id} has changed`, { host: id });
        return effect(portion);
      },
      ...more,
    });
  }

  const runAll: WriteHost['runAll'] = (commands) =>
    reached(`read ${commands.map((c) => c.builder).join(',')}`, () => commands.map((c) => handle(machine, c, world)), {
      isUnnumbered: commands[0]?.builder === 'vault-read' || commands[0]?.builder === 'narrow-links',
    });

  const lock = lockHostOver(
    id,
    (command) => {
      const state = command.builder === 'lock-state' || command.builder === 'lock-mark';
      const held = state ? {} : { heldMs: () => sim.heldMs(machine), onBusy: () => fail(BUSY) };
      const writes = command.builder === 'lock-take' || command.builder === 'fence-raise';
      if (writes && machine.freeBytes === 0)
        return Promise.reject(
          new KeelsonError('host.disk-full', `the lock command on ${id} ran out of disk space`, { host: id }),
        );
      const isRefused = machine.readOnly && !state;
      return reached(command.builder, () => (isRefused ? fail(2, READ_ONLY) : handle(machine, command, world)), held);
    },
    own.clock,
  );

  return {
    id,
    read: { id, runAll },
    lock,
    bind: (binding) => boundHost(machine, binding, { runAll, reached, own, world }),
  };
}

interface Access {
  runAll: WriteHost['runAll'];
  reached: <T>(what: string, effect: (portion: number) => T, more?: Partial<Call<T>>) => Promise<T>;
  own: InProcess;
  world: HandlerWorld;
}

function boundHost(machine: SimMachine, binding: WriteBinding, { runAll, reached, own, world }: Access): WriteHost {
  const { id } = machine;
  const { sim, clock } = own;
  let longCommands = 0;
  const now = (): number => world.wallMs() / 1000;

  /** Performs a write under the machine's lock file: checks the fencing number, records the write, runs `act`, and records the exit code. */
  function fenced<T>(what: string, act: (portion: number) => T, exitCode = (_result: T) => 0): Promise<T> {
    let actor: Actor | null = null;
    return reached(
      what,
      (portion) => {
        if (machine.readOnly)
          throw new KeelsonError('host.command-failed', `${what} on ${id} ended with exit code 2`, {
            host: id,
            output: READ_ONLY,
          });
        if (machine.fence !== binding.fence)
          throw new KeelsonError('lock.lost', `another run has taken over ${id}`, { host: id });
        sim.watch.received(id, binding, what);
        const mark = binding.vaultMark === undefined ? undefined : `${binding.vaultMark}\n`;
        const recorded = machine.files.get(paths.vaultSerial)?.content;
        const isOlder = (): boolean =>
          machine.last?.fence === binding.fence &&
          (markIn(recorded ?? '')?.serial ?? 0) > (markIn(mark ?? '')?.serial ?? 0);
        if (mark !== undefined && recorded !== mark && !isOlder())
          machine.putFile(paths.vaultSerial, mark, '600', now());
        // The check visits all machines, and a write to a plain worker changes nothing that it reads.
        if (!outlineOf(machine).isPlain) for (const both of separateHolders(sim)) sim.violate('one-virtual-ip', both);
        machine.last = { ...binding };
        const result = onAccountOf(actor, () => act(portion));
        machine.last = { ...binding, exitCode: exitCode(result) };
        return result;
      },
      {
        isUnnumbered: what === 'vault-store',
        heldMs: () => sim.heldMs(machine),
        onBusy: () => {
          throw new KeelsonError(
            'host.timeout',
            `keelson waited 15 s for one of its earlier commands or scheduled jobs on ${id} to end`,
            {
              host: id,
              action:
                'Wait until that command or job has ended, then run keelson again. If it does not end, check the load and the disks of the machine.',
            },
          );
        },
        onIssue: () => {
          actor = { run: binding.run, issuedAt: clock.monotonicMs(), sawServing: new Map(own.sawServing) };
        },
      },
    );
  }

  function onAccountOf<T>(actor: Actor | null, act: () => T): T {
    const before = world.etcd.actor;
    world.etcd.actor = actor;
    try {
      return act();
    } finally {
      world.etcd.actor = before;
    }
  }

  async function run(command: WriteCommand): Promise<CommandResult> {
    if (command.mayBeLong) return runLong(command);
    const tell = command.builder === 'vault-store' ? sim.onStore : undefined;
    tell?.(id, 'before');
    return fenced(
      command.builder,
      () => {
        const result = handle(machine, command, world);
        // The check remembers what a majority has now.
        if (command.builder === 'vault-store') unstoredKeys(sim);
        tell?.(id, 'after');
        return result;
      },
      (result) => result.exitCode,
    );
  }

  /** Runs a long command as a transient unit. Only the start is fenced. The unit then runs on its own, and this function polls until it has finished. */
  async function runLong(command: WriteCommand): Promise<CommandResult> {
    longCommands += 1;
    const first = longCommands === 1;
    const stem = `keelson-${binding.run}-${binding.step}`;
    const name = `${stem}${first ? '' : `-${longCommands}`}.service`;
    let pollMs = 0;
    await fenced(`start ${command.builder}`, () => {
      // First stop any unit that an earlier attempt of the same step has left.
      if (first) machine.stopTransients((t) => t.name.startsWith(stem));
      pollMs = startTransient(command, name);
    });
    for (;;) {
      await clock.sleep(pollMs + 200);
      const ended = await reached(`poll ${command.builder}`, () => machine.transients.find((t) => t.name === name));
      if (ended === undefined)
        throw new KeelsonError('host.unreachable', `${id} was restarted, or somebody stopped ${name}`, { host: id });
      if (ended.state === 'running') continue;
      return reached(`collect ${command.builder}`, () => {
        machine.transients = machine.transients.filter((t) => t.name !== name);
        return ended.result;
      });
    }
  }

  function startTransient(command: WriteCommand, name: string): number {
    const { etcd } = world;
    const actor = etcd.actor;
    const { pollMs, work } = asTransient(machine, command, world);
    const transient: SimTransient = { name, builder: command.builder, state: 'running', result: ok() };
    machine.transients.push(transient);
    const goOn = (): void => {
      if (!machine.transients.includes(transient) || transient.state === 'ended') return;
      const next = onAccountOf(actor, () => work.next());
      if (next.done !== true) {
        if (typeof next.value === 'number') sim.later(machine, next.value, goOn);
        else void next.value.then(goOn);
        if (command.builder === 'kubeadm') sim.kubeadmMoved(machine);
        return;
      }
      transient.result = next.value;
      transient.state = 'ended';
    };
    goOn();
    return pollMs;
  }

  return {
    id,
    runAll,
    run,
    putFiles: (files) =>
      fenced(`put ${files.map((f) => f.path).join(',')}`, (portion) => {
        const refusal = files.map(({ path }) => refusalOf(machine, path)).find((one) => one !== null);
        if (refusal !== undefined)
          throw new KeelsonError('host.file-refused', `${refusal.join(` on ${id} `)}: nothing is written`, {
            host: id,
          });
        // Files are written in order, each atomically and durably. So after a power cut only the first few files exist, and each of them is complete.
        const done = files.slice(0, Math.ceil(files.length * portion)).map((file) => {
          const content = file.content instanceof Secret ? Secret.valueOf(file.content) : file.content;
          const old = machine.files.get(file.path);
          if (old?.type === 'file' && old.content === content && old.mode === file.mode && old.owner === 'root')
            return 'unchanged' as const;
          checkKeysStored(sim, id, file.path, content);
          machine.putFile(file.path, content, file.mode, now());
          return 'written' as const;
        });
        world.etcd.settle();
        return done;
      }),
    putArtefact: async (artefact) => {
      if (artefact.idle?.aborted)
        throw new KeelsonError('interrupted', 'interrupted during a transfer', { cause: artefact.idle.reason });
      return fenced(`artefact ${artefact.path}`, (portion) => {
        const old = machine.files.get(artefact.path);
        if (
          old?.sha256 === artefact.sha256 &&
          machine.stamps.get(artefact.path) === `${artefact.sha256}|${machine.numbersOf(artefact.path)}`
        )
          return 'unchanged' as const;
        if (portion > 0.5) machine.placeArtefact(artefact, now());
        return 'written' as const;
      });
    },
  };
}
