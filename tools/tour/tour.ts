import { interruption } from '../../src/cli/interruption.ts';
import type { Io, Output } from '../../src/cli/io.ts';
import { shownBy } from '../../src/cli/run-and-show.ts';
import { makeSession, type Session } from '../../src/cli/session.ts';
import { planLines } from '../../src/cli/views/human/plan.ts';
import { statusLines } from '../../src/cli/views/human/status.ts';
import { hostId } from '../../src/model/ids.ts';
import { apply, preview } from '../../src/operations/apply.ts';
import type { PlanReport } from '../../src/operations/reports/plan-report.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { checkMade } from '../../src/testing/sim/invariants.ts';
import { type Applied, describeApplied, reported } from '../../test/scenarios/sim/apply.ts';
import { targetIn } from '../../test/scenarios/sim/target.ts';
import { firstFile, INIT } from './first-file.ts';
import { bareMachines, drive, subjectIn } from './simulation.ts';

export interface Screen {
  output: Output;
  env: Io['env'];
  /** Gives a person time to read. */
  pause: (ms: number) => Promise<void>;
}

interface Stage extends Pick<Screen, 'pause'> {
  sim: SimCluster;
  session: Session;
}

const file = firstFile();
const subject = subjectIn(file);
const CHAPTER_MS = 2_500;
const STEP_MS = 120;

/** Shows the file of `init`, plans its cluster in the simulation, kills its installation, resumes it and shows its status. Throws if the story does not come true. */
export async function tour(screen: Screen): Promise<void> {
  const sim = bareMachines(subject);
  const session = sessionOn(screen, sim);
  const stage = { sim, session, pause: screen.pause };
  const { tell, out } = session;
  tell(out.bold('This tour is a SIMULATION.'));
  tell('The planner, the engine and the views are keelson’s own. The machines, etcd,');
  tell('Kubernetes and all times are simulated. Nothing on this computer changes.');

  await chapter(stage, 1, 'init writes this cluster.yaml for four machines.', INIT);
  for (const line of file.trimEnd().split('\n')) tell(/^ *#/.test(line) ? out.dim(line) : line);
  await stage.pause(CHAPTER_MS);

  await chapter(stage, 2, 'The plan shows what keelson would do.', 'plan');
  await showPlan(stage);

  await chapter(stage, 3, 'The plan runs, and we kill keelson while cp-1 joins.', 'apply --yes');
  sim.whenKubeadm(hostId('cp-1'), 'certificates', () => sim.killOperators());
  await showApply(stage, 'died');
  tell(out.bold('\nKilled, as by kill -9. The cluster is half made, and the lock is still held.'));

  await chapter(stage, 4, 'The same command finds what is left, and does it.', 'apply --yes');
  await showApply(stage, 'done');

  await chapter(stage, 5, 'The cluster is healthy.', 'status');
  await showStatus(stage);

  await chapter(stage, 6, 'A new plan is empty.', 'plan');
  await showPlan(stage);

  const violations = [...sim.check(), ...checkMade(sim)];
  if (violations.length > 0) throw new Error(violations.join('\n'));
  tell(`\nThat was a simulation. ${out.bold('make demo')} makes a real cluster, on Linux and as root.`);
}

function sessionOn({ output, env }: Screen, { clock: { now, monotonicMs } }: SimCluster): Session {
  const noInput = () => Promise.reject(new Error('the tour reads no input'));
  return makeSession(
    { stdout: output, stderr: output, readStdin: noInput, interactive: false, env, now, monotonicMs },
    { file: 'cluster.yaml', isUsualFile: true, output: 'human', verbose: false, color: true, yes: true },
    interruption(),
    { confirm: noInput, text: noInput, password: noInput },
  );
}

async function chapter({ session, pause }: Stage, number: number, title: string, command: string): Promise<void> {
  await pause(CHAPTER_MS);
  session.tell(`\n${session.out.bold(`[simulation ${number}/6] ${title}`)}\n$ keelson ${command}\n`);
}

async function showPlan({ sim, session }: Stage): Promise<void> {
  await using target = targetIn(sim.process(), subject);
  const report = await drive(sim, preview(target, { signal: session.interruption.cancel }));
  tellPlan(session, report);
}

function tellPlan({ out: style, columns, tell }: Session, report: PlanReport): void {
  tell(planLines(report, { style, columns, diff: false, verbose: false }).join('\n'));
}

async function showApply({ sim, session, pause }: Stage, expected: Applied['is']): Promise<void> {
  const process = sim.process();
  const target = targetIn(process, subject);
  const { aside: _aside, ...shown } = shownBy(session, target);
  const run = () =>
    apply(target, {
      ...shown,
      // The chapter before has just shown the plan of the run that is killed.
      plan: (report) => {
        if (expected === 'done') tellPlan(session, report);
      },
      event: (event) => {
        shown.event(event);
        if (event.type === 'step.started') void sim.clock.outside(pause(STEP_MS));
      },
      // The work of a killed process never ends, but its display has to.
      running: async (work) => {
        const { promise, resolve } = Promise.withResolvers<void>();
        const closed = shown.running(() => Promise.race([promise, process.gate.death]));
        try {
          return await work();
        } finally {
          resolve();
          await closed;
        }
      },
      confirm: async () => true,
      signals: session.interruption,
    });
  const ended = await drive(sim, reported(process, run));
  if (ended.is !== expected) throw new Error(`apply should end as “${expected}”: ${describeApplied(ended)}`);
}

async function showStatus({ sim, session }: Stage): Promise<void> {
  await using target = targetIn(sim.process(), subject);
  const { kind, report } = await drive(sim, target.status(session.interruption.cancel));
  const { out: style, columns, rows } = session;
  if (kind === 'Status') session.tell(statusLines(report, { style, columns, rows, verbose: false }).join('\n'));
  if (!report.healthy) throw new Error('the cluster is not healthy');
}
