import { readFileSync, writeFileSync } from 'node:fs';
import { parse, stringify } from 'yaml';
import type { Software } from '../../../src/desired/types.ts';
import type { StatusReport } from '../../../src/operations/report-types.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import type { Intent, PlanResult } from '../../../src/plan/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { storeOf } from '../sim/tuned.ts';
import { shapeOf } from '../sim/world.ts';
import { applyIn, subjectIn } from './adopting.ts';
import { machineIn, madeByHand } from './by-hand.ts';

// These functions play the owner of an adopted cluster.

const never = new AbortController().signal;

// biome-ignore lint/suspicious/noExplicitAny: a person may write anything into these files
export type Edited = any;

export function byHand(text = 'stacked-1+1', version?: string): Promise<SimCluster> {
  return madeByHand({ ...shapeOf(text, 'preinstalled'), ...(version !== undefined && { version }) });
}

/** Edits cluster.yaml, and returns a function that undoes the edit. */
export function editSpec(file: string, change: (spec: Edited) => unknown): () => void {
  const text = readFileSync(file, 'utf8');
  const document = parse(text);
  change(document.spec);
  writeFileSync(file, stringify(document));
  return () => writeFileSync(file, text);
}

export function editObject(sim: SimCluster, kind: string, name: string, change: (object: Edited) => unknown): void {
  const object = structuredClone(
    storeOf(sim)
      .all(kind)
      .find(({ metadata }) => metadata.name === name),
  );
  if (object === undefined) throw new Error(`there is no ${kind} ${name}`);
  change(object);
  storeOf(sim).put(object, 'kubectl');
}

export async function restart(sim: SimCluster, host: string, unit = 'kubelet.service'): Promise<void> {
  await sim.clock.advance(1_000);
  for (const verb of ['daemon-reload', 'restart']) control(machineIn(sim, host), verb, unit, sim.clock.wallMs());
  await sim.clock.advance(20_000);
}

export async function planWith(
  sim: SimCluster,
  file: string,
  intent: Intent,
  software?: Software,
): Promise<PlanResult> {
  const subject = { ...(await subjectIn(sim, file)), ...(software && { software }) };
  const { ports, exit } = sim.process();
  return (await sim.clock.drive(makePlan(subject, ports, intent, never)).finally(exit)).result;
}

/** Returns the refusals of a command's plan. Those of holds lack the description of the trait. */
export async function refusalsOf(sim: SimCluster, file: string, intent: Intent = { kind: 'apply' }): Promise<string[]> {
  const result = await planWith(sim, file, intent);
  return result.ok ? [] : result.refusals.map(({ code, message }) => `${code}: ${message.replace(/\)\. .*/, ')')}`);
}

export async function statusOf(sim: SimCluster, file: string): Promise<StatusReport> {
  const subject = await subjectIn(sim, file);
  const { ports, exit } = sim.process();
  return sim.clock.drive(readStatus({ subject, ports }, never)).finally(exit);
}

export const rotateCa = { kind: 'rotate', keys: ['kubernetes-ca'] } as const;

/** Runs all passes of `keelson rotate kubernetes-ca`. */
export async function rotateIn(sim: SimCluster, file: string): Promise<string> {
  const end = await applyIn(sim, file, { intent: rotateCa });
  return end === 'done' && sim.vault.keyRotation ? rotateIn(sim, file) : end;
}
