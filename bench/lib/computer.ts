import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { availableParallelism, cpus, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { cgroupTrees } from '../../lab/cgroups.ts';
import { attempt } from '../../lab/command.ts';
import type { RecordFile } from './records.ts';

/** The computer, versions and settings of one run of a suite. bench/results/SUITE.json has one, and one more for each `--resume`. */
export interface RunDescription {
  readonly at: string;
  readonly commit: string;
  readonly computer: Readonly<Record<string, string>>;
  readonly versions: Readonly<Record<string, string>>;
  readonly contenders: Readonly<Record<string, string>>;
  /** True when the run was allowed to start above the load limit. Disturbed rounds count then. */
  readonly anyLoad: boolean;
  readonly missing: readonly string[];
}

export async function describeComputer(): Promise<RunDescription['computer']> {
  const os = /^PRETTY_NAME="(.*)"$/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1] ?? 'Linux';
  return {
    processors: describeProcessors(),
    memory: `${(totalmem() / 1024 ** 3).toFixed(1)} GiB`,
    system: os,
    kernel: release(),
    cgroups: `version ${cgroupTrees().version}`,
    virtualisation: (await attempt(['systemd-detect-virt'])).stdout.trim() || 'unknown',
  };
}

export function describeProcessors(): string {
  return `${availableParallelism()} of ${cpus()[0]?.model ?? 'unknown'}`;
}

export async function describeCommit(root: string): Promise<string> {
  const head = await attempt(['git', 'rev-parse', '--short=12', 'HEAD'], { cwd: root });
  const changed = await attempt(['git', 'status', '--porcelain', '--', 'src', 'bin', 'lab'], { cwd: root });
  return `${head.stdout.trim() || 'unknown'}${changed.stdout.trim() === '' ? '' : ', changed since'}`;
}

export async function opensshVersion(): Promise<string> {
  const said = await attempt(['ssh', '-V']);
  return /^(OpenSSH_[^,\s]+)/.exec(said.stderr)?.[1] ?? 'unknown';
}

/** Stores the description together with each new record, so that a run that measures nothing of a suite is not named as its source. */
export function described(records: RecordFile, folder: string, suite: string, run: RunDescription): RecordFile {
  const earlier = records.all().length === 0 ? [] : readDescriptions(folder, suite);
  return {
    all: records.all,
    add: (record) => {
      writeFileSync(join(folder, `${suite}.json`), `${JSON.stringify([...earlier, run], null, 2)}\n`);
      records.add(record);
    },
  };
}

export function readDescriptions(folder: string, suite: string): readonly RunDescription[] {
  const file = join(folder, `${suite}.json`);
  return existsSync(file) ? (JSON.parse(readFileSync(file, 'utf8')) as RunDescription[]) : [];
}
