import { asKeelsonError, KeelsonError } from '../../../src/model/errors.ts';
import type { RunEvent } from '../../../src/model/events.ts';
import type { Finding } from '../../../src/model/finding.ts';
import { hostId } from '../../../src/model/ids.ts';
import { preview } from '../../../src/operations/apply.ts';
import { recordReplaced } from '../../../src/operations/machines/replacement.ts';
import { type RotatedName, rotate } from '../../../src/operations/rotate.ts';
import { planOf, refused } from '../../../src/operations/run/run.ts';
import type { Life } from '../life/life.ts';
import { statusOf } from '../life/status.ts';
import { type Applied, apply, reported } from '../sim/apply.ts';
import { fresh, noted, type Process, releaseLock, runOne, started } from '../sim/commands.ts';
import { all } from '../sim/reboot.ts';
import { recover } from '../sim/recovering.ts';
import { renewing } from '../sim/renewing.ts';
import { targetIn } from '../sim/target.ts';
import { choose, share } from '../sim/vault-commands.ts';
import { policy, subjectOf } from '../sim/world.ts';

const HOURS = 12 * 3_600_000;
const DONE = { is: 'done' } as const;

interface Given {
  life: Life;
  process: Process;
  words: readonly string[];
  event: (event: RunEvent) => void;
}

const valuesOf = (flag: string, words: readonly string[]) => words.filter((_, n) => words[n - 1] === flag).map(hostId);

/** The commands that advice may name, by their first words. The operator agrees to all that they ask. */
const commands: Readonly<Record<string, (given: Given) => Promise<Applied>>> = {
  apply: async ({ life, process, words, event }) => {
    const { sim, shape, mutation } = life;
    const [except, rebuild] = [valuesOf('--except', words), valuesOf('--rebuild', words)];
    const request = { event, network: async () => true, except, rebuild };
    const ended = await runOne(sim, process, shape, { ...mutation, request });
    if (ended.is === 'done' || ended.is === 'nothing-to-do') life.applies();
    return ended;
  },
  'certificates renew': ({ life: { sim, shape, mutation }, process, event }) =>
    runOne(sim, process, shape, { ...mutation, subject: renewing(sim, shape), request: { event } }),
  plan: ({ life: { sim, shape }, process }) => {
    const work = async () => {
      planOf((await preview(targetIn(process, subjectOf(shape)))).result);
      return null;
    };
    return noted(sim, process, 'plan', reported(process, work));
  },
  rotate: ({ life: { sim, shape }, process, words, event }) => {
    const names = words.filter((word) => !word.startsWith('--')) as RotatedName[];
    const request = { names, undo: words.includes('--undo'), event, confirm: async () => true };
    const work = reported(process, () => rotate(targetIn(process, subjectOf(shape)), request));
    return noted(sim, process, 'rotate', work);
  },
  restore: async ({ life, process, words, event }) => {
    const { sim, shape, restores, mutation } = life;
    const file = (['--undo', '--from-member'] as const).find((flag) => words.includes(flag)) ?? 'latest';
    const flags = { file, event, reopen: () => started(sim, mutation) } as const;
    const work = restores.run(process, shape, policy, valuesOf('--destroyed', words), flags);
    return noted(sim, process, 'restore', work);
  },
  reboot: ({ life: { sim, shape }, process, event }) =>
    noted(sim, process, 'reboot', apply(process, shape, { intent: all, request: { event } })),
  'vault choose': ({ life: { sim, shape }, process, words: [name] }) =>
    choose(sim, process, subjectOf(shape), name).then(() => DONE),
  'hosts trust': async ({ life: { sim, shape, mutation }, process, words }) => {
    const replaced = valuesOf('--replace', words);
    const unlisted = replaced.find((host) => !sim.lists(host));
    if (unlisted !== undefined) throw new KeelsonError('usage', `cluster.yaml lists no machine named ${unlisted}`);
    const { vaultProblem } = process.opened ?? {};
    if (replaced.length > 0 && vaultProblem !== undefined) throw refused([vaultProblem]);
    if (replaced.length > 0) {
      await recordReplaced(process.ports.vault, replaced);
      await share(sim, fresh(sim, sim.desk, mutation), subjectOf(shape), 'hosts trust');
    }
    for (const machine of sim.machines.values())
      if (words.includes('--replace-all') || replaced.includes(machine.id)) machine.hasOtherHostKey = false;
    return DONE;
  },
  unlock: ({ life: { sim } }) => releaseLock(sim, sim.desk).then(() => DONE),
};

/** Runs `keelson ARGS`. Throws if the simulation has no such command. */
export async function keelson(life: Life, args: readonly string[], event: Given['event'] = () => {}): Promise<Applied> {
  const { sim } = life;
  const line = args.join(' ');
  sim.note(`$ keelson ${line}`);
  const failed = (error: unknown): Applied => ({ is: 'failed', error: asKeelsonError(error) });
  if (line === 'vault recover') return recover(sim, life.shape).then(() => DONE, failed);
  if (line === 'backup create') return life.restores.save(await life.start(), life.shape).then(() => DONE);
  const [name, command] = Object.entries(commands).find(([first]) => `${line} `.startsWith(`${first} `)) ?? [];
  if (name === undefined || command === undefined) throw new Error(`the simulation cannot run keelson ${line}`);
  const before = { ...sim.vault };
  const process = await life.start();
  life.watch.seeCommand();
  const words = args.slice(name.split(' ').length);
  const work = command({ life, process, words, event }).catch(failed).finally(process.exit);
  return sim.clock.drive(work, HOURS).finally(() => life.compare(before));
}

/** Runs `keelson status`, and returns its errors and warnings, the headline first. The cluster is healthy without errors. */
export async function complaints(life: Life): Promise<readonly Finding[]> {
  const { sim } = life;
  const { healthy, findings } = await statusOf(life);
  const errors = findings.filter(({ severity }) => severity === 'error');
  if (!healthy && errors.length === 0) sim.violate('status-tells', 'the cluster is not healthy, and no error says why');
  return findings.filter(({ severity }) => severity !== 'info');
}
