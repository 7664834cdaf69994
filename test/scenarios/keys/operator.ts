import { expect } from 'vitest';
import { asKeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { type RotateRequest, rotate } from '../../../src/operations/rotate.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { type Applied, apply } from '../sim/apply.ts';
import { become } from '../sim/changing.ts';
import { founded } from '../sim/founded.ts';
import { Restores } from '../sim/restoring.ts';
import { targetIn } from '../sim/target.ts';
import { present } from '../sim/versions.ts';
import { policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const HOURS = 12 * 3_600_000;

/** Makes a simulated cluster, and returns the commands of its operator. Each returns `done`, or the error with its advice. */
export async function operatorOf(text: string, more: Partial<Shape> = {}) {
  const first: Shape = { ...shapeOf(text, 'preinstalled'), ...more };
  const sim = await founded(first, 1);
  while (present(sim) === undefined) await sim.clock.advance(1_000);
  await sim.clock.advance(10_000);

  /** Runs a command with this cluster.yaml, and lets the cluster settle. */
  async function run(shape: Shape, command: () => Promise<Applied | string>): Promise<string> {
    become(sim, shape);
    await sim.clock.advance(1_000);
    const ended = await sim.clock
      .drive(command(), HOURS)
      .catch((error: unknown) => ({ is: 'failed', error: asKeelsonError(error) }) as const);
    await sim.clock.advance(20_000);
    if (typeof ended === 'string') return ended;
    return ended.is === 'failed' ? `${ended.error.code}: ${ended.error.message}. ${ended.error.action}` : ended.is;
  }

  return {
    sim,
    shape: first,
    apply: (shape = first, subject: Subject = subjectOf(shape)) =>
      run(shape, () => apply(sim.process(), shape, { subject })),
    /** Runs `rotate --yes`; with `passes` the operator declines the pass after so many. */
    rotate: ({ passes = Infinity, ...request }: Partial<RotateRequest> & { passes?: number }, shape = first) => {
      let asked = 0;
      const confirm = async () => ++asked <= passes;
      return run(
        shape,
        async () =>
          (
            await rotate(targetIn(sim.process(), subjectOf(shape)), {
              confirm,
              unasked: passes === Infinity,
              ...request,
            })
          )?.outcome ?? 'waits',
      );
    },
    backUp: async (shape = first): Promise<Restores> => {
      const backup = new Restores(sim);
      await backup.save(sim.process(), shape);
      expect(backup.hasBackup).toBe(true);
      return backup;
    },
    /** Runs `restore` with the `apply` that follows it. */
    restore: async (backup: Restores, shape = first, destroyed: readonly string[] = []) => {
      const ended = await run(shape, () =>
        backup.run(sim.process(), shape, policy, destroyed.map(hostId), { reopen: () => sim.process() }),
      );
      if (ended === 'done') backup.over();
      return ended;
    },
    /** Returns the errors of `status`, with their advice. */
    errors: async (shape = first): Promise<readonly string[]> => {
      const { ports, exit } = sim.process();
      const { findings } = await sim.clock.drive(
        readStatus({ subject: subjectOf(shape), ports }, new AbortController().signal).finally(exit),
        HOURS,
      );
      return findings.filter(({ severity }) => severity === 'error').map(({ code, action }) => `${code}: ${action}`);
    },
    /** Puts bare machines in the place of those whose names begin with `prefix`. */
    lose: (prefix = ''): void => {
      sim.ending = true;
      for (const host of [...sim.machines.keys()].filter((one) => one.startsWith(prefix))) {
        sim.replace(host);
        sim.powerOn(host);
      }
    },
    /** Waits until Kubernetes has noticed that a machine is down. */
    missed: async (): Promise<void> => {
      for (let n = 0; n < 3; n += 1) {
        await sim.clock.advance(40_000);
        sim.kube.settle();
      }
    },
    textOn: (host: string, path: string): string => sim.machines.get(hostId(host))?.files.get(path)?.content ?? '',
    serves: (host = 'cp-0'): boolean => sim.kube.server(hostId(host)).is === 'ready',
  };
}

export const CA = '/etc/kubernetes/pki/ca.crt';
export const ALL_STOLEN = { names: ['all'], stolen: true } as const;
export const ENCRYPTED: Partial<Shape> = { encryption: ['secrets'] };
