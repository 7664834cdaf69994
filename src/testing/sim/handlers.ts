import type { BuilderName } from '../../ports/command.ts';
import type { CommandResult } from '../../ports/host.ts';
import { backupHandlers } from './backup-job.ts';
import { balancerHandlers } from './balancer-handlers.ts';
import { conversionHandlers, serviceToPod } from './conversion.ts';
import { type Command, fail, type Handler, type HandlerWorld, ok, type Work } from './handler.ts';
import { runKubeadm } from './kubeadm-run.ts';
import { lockHandlers } from './lock-handlers.ts';
import type { SimMachine } from './machine.ts';
import { nodeHandlers } from './node-handlers.ts';
import { packageHandlers } from './package-handlers.ts';
import { readHandlers } from './read-handlers.ts';
import { relocationHandlers } from './relocation-handlers.ts';
import { resetBeginnings, resetHandlers } from './reset-handlers.ts';
import { restoreHandlers } from './restore-handlers.ts';
import { settleUnits } from './systemd.ts';
import { upgradeHandlers, upgradeWork } from './upgrade-handlers.ts';
import { vaultHandlers } from './vault-cache.ts';
import { replaceStaticPod, writeHandlers } from './write-handlers.ts';

/** The commands that pause while they run. */
const works = {
  ...upgradeWork,
  kubeadm: runKubeadm,
  'swap-manifest': replaceStaticPod,
  'exchange-component': replaceStaticPod,
  'service-to-pod': serviceToPod,
};

/** The handlers that simulate commands on a machine, by the name of the command's builder. */
export const handlers = {
  ...works,
  ...packageHandlers,
  ...readHandlers,
  ...writeHandlers,
  ...resetHandlers,
  ...restoreHandlers,
  ...relocationHandlers,
  ...lockHandlers,
  ...vaultHandlers,
  ...nodeHandlers,
  ...backupHandlers,
  ...balancerHandlers,
  ...upgradeHandlers,
  ...conversionHandlers,
} satisfies Record<BuilderName, Handler | typeof runKubeadm>;

export function handle(machine: SimMachine, command: Command, world: HandlerWorld): CommandResult {
  settleUnits(machine, world.wallMs());
  return perhapsFailing(machine, command, world);
}

function perhapsFailing(machine: SimMachine, command: Command, world: HandlerWorld): CommandResult {
  const fault = machine.faultOf(command.builder);
  if (fault === 'no-fork') return fail(2, 'sh: 1: Cannot fork\n');
  const result = toItsEnd(handlers[command.builder](machine, command, world));
  return fault === null
    ? result
    : { ...result, exitCode: 137, stdout: result.stdout.slice(0, result.stdout.length / 2) };
}

function toItsEnd(work: Work | CommandResult): CommandResult {
  if ('exitCode' in work) return work;
  for (let next = work.next(); ; next = work.next()) if (next.done === true) return next.value;
}

/** Like `handle`, but runs the command in the background as a transient systemd unit, for whose end keelson asks every `pollMs`. */
export function asTransient(m: SimMachine, command: Command, world: HandlerWorld): { pollMs: number; work: Work } {
  const own = Object.entries(works).find(([name]) => name === command.builder)?.[1];
  if (own !== undefined) return { pollMs: 2_000, work: own(m, command, world) };
  const pollMs = command.builder === 'apt' ? 15_000 : 2_500;
  function* work(): Work {
    const begun = resetBeginnings[command.builder]?.(m, command, world) ?? ok();
    yield pollMs;
    return begun.exitCode === 0 ? perhapsFailing(m, command, world) : begun;
  }
  return { pollMs, work: work() };
}
