import { mkdtempSync, rmSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import type { Software } from '../../../src/desired/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { readConfig } from '../../../src/operations/open/context.ts';
import { filesOf } from '../../../src/operations/open/operator-files.ts';
import { makePlan, type Subject } from '../../../src/operations/run/run.ts';
import { type AdoptionDeps, adoptWith } from '../../../src/operations/unmanaged/adopt.ts';
import type { AdoptionReport } from '../../../src/operations/unmanaged/adoption-report.ts';
import type { ForeignBackupReport } from '../../../src/operations/unmanaged/backup.ts';
import { finishAdoption } from '../../../src/operations/unmanaged/end-adoption.ts';
import type { Reach } from '../../../src/operations/unmanaged/survey.ts';
import type { PlanResult } from '../../../src/plan/types.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimProcess } from '../../../src/testing/sim/process.ts';
import { type Applied, type ApplyOptions, apply, reported } from '../sim/apply.ts';
import { contextOf, targetIn } from '../sim/target.ts';
import { shapeOf } from '../sim/world.ts';
import { putVault } from './adopted-as.ts';
import { reachOf } from './by-hand.ts';

const never = new AbortController().signal;

/** Returns the path of a cluster.yaml in an empty directory, which is removed after the test. */
export function newFile(): string {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-adopt-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return join(folder, 'cluster.yaml');
}

/** Reads cluster.yaml and its patches as a command does, and tells the simulation. */
export async function subjectIn(
  sim: SimCluster,
  file: string,
  software: Software = { source: 'preinstalled' },
): Promise<Subject> {
  const read = await readConfig({ file });
  const { files } = await filesOf('required', read, file);
  sim.reconfigure(read.config, software);
  return { config: read.config, configDigest: configDigest(read.config), software, configuredCa: null, files };
}

export interface Adopting {
  named?: readonly string[];
  confirm?: () => Promise<boolean>;
  reach?: Reach;
  process?: SimProcess;
}

/** Runs `keelson adopt`. cluster.yaml and the patches are real files, and the vault is the simulation's. */
export async function adoptIn(
  sim: SimCluster,
  file: string,
  { named, confirm = async () => true, process = sim.process(), reach = reachOf(sim, named, process) }: Adopting = {},
): Promise<AdoptionReport | null> {
  const deps: AdoptionDeps = {
    reach: {
      targetOf: (address) => ({ id: hostId(address), address, user: 'root', port: 22 }),
      hostKeys: async () => [],
      ...reach,
    },
    open: async () => contextOf(process, await subjectIn(sim, file)),
    writeVault: async (_context, vault) => {
      putVault(sim, vault);
      return { identityMade: null, setAside: null };
    },
    backUp: async (_surveyed, _clock, { out = '' }) => {
      await writeFile(out, '');
      return { file: out } as ForeignBackupReport;
    },
  };
  const adopted = adoptWith(deps, { file }, { name: 'lab', confirm, signal: never });
  return withFiles(sim, Promise.race([adopted, process.gate.death.then(() => null)]));
}

/** Drives the simulation's clock for work that also waits for real files. */
export async function withFiles<T>(sim: SimCluster, work: Promise<T>): Promise<T> {
  let isOver = false;
  const ended = work.then(
    () => (isOver = true),
    () => (isOver = true),
  );
  while (!isOver) await Promise.race([ended, sim.clock.advance(20).then(() => new Promise(setImmediate))]);
  return work;
}

export async function finishIn(sim: SimCluster, file: string, process = sim.process()): Promise<Applied> {
  const target = targetIn(process, await subjectIn(sim, file));
  const request = { file, confirm: async () => true, signals: { cancel: never, stop: never } };
  return withFiles(
    sim,
    reported(process, () => finishAdoption(target, request)),
  );
}

/** Adopts the cluster and finishes the adoption. Returns the path of its cluster.yaml. */
export async function adopted(sim: SimCluster, named?: readonly string[]): Promise<string> {
  const file = newFile();
  await adoptIn(sim, file, named === undefined ? {} : { named });
  const finished = await finishIn(sim, file);
  if (finished.is === 'failed') throw finished.error;
  return file;
}

export async function applyIn(
  sim: SimCluster,
  file: string,
  options: ApplyOptions = {},
  process?: SimProcess,
): Promise<string> {
  const subject = await subjectIn(sim, file, options.subject?.software);
  const ended = await sim.clock.drive(
    apply(process ?? sim.process(), shapeOf('1', 'preinstalled'), { subject, ...options }),
  );
  return ended.is === 'failed' ? `${ended.error.code}: ${ended.error.message}` : ended.is;
}

export async function planIn(sim: SimCluster, file: string): Promise<PlanResult> {
  const subject = await subjectIn(sim, file);
  return (await sim.clock.drive(makePlan(subject, sim.process().ports, { kind: 'apply' }, never))).result;
}
