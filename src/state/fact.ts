import type { ClusterFacts, Fact, FilesFact, HostFactName, HostFacts, UnitFacts, View } from '../facts/types.ts';
import type { HostId } from '../model/ids.ts';

/**
 * Returns the value of a fact that the step lists in `reads`. The value is always known here, because planner and engine skip a step whose facts are unknown.
 */
export function factOf<N extends HostFactName>(view: View, on: HostId, name: N): KnownValue<N> {
  const value = factIfKnown(view.facts, on, name);
  if (value === undefined) throw new Error(`the fact ${name} of ${on} is not known`);
  return value;
}

/**
 * Returns the value of a fact, or undefined if it could not be read. No fact has the value undefined, so unknown stays distinct from null and from `absent`.
 */
export function factIfKnown<N extends HostFactName>(
  facts: ClusterFacts,
  on: HostId,
  name: N,
): KnownValue<N> | undefined {
  const fact = facts.hosts.get(on)?.[name] as Fact<KnownValue<N>> | undefined;
  return fact?.is === 'known' ? fact.value : undefined;
}

/** Returns a file's text. Undefined does not prove that the file is absent: the machine's files may be unknown. */
export function textOn({ facts }: View, on: HostId, path: string): string | undefined {
  return factIfKnown(facts, on, 'files')?.text.get(path);
}

type KnownValue<N extends HostFactName> = HostFacts[N] extends Fact<infer T> ? T : never;

export function fileExists(files: FilesFact, path: string): boolean {
  const fact = files.at.get(path);
  return fact !== undefined && fact.is !== 'absent';
}

/**
 * The tolerance for comparing a file's time with a process's start time. The start time is computed from the uptime, so it is exact only to a hundredth of a
 * second.
 */
const CLOCK_GRAIN_SECONDS = 0.02;

/** Whether the file was written after the process had started, so that the process has not read it. */
export function newerThan(files: FilesFact, path: string, startedAt: number): boolean {
  const fact = files.at.get(path);
  return fact !== undefined && fact.is === 'file' && startedAt > 0 && fact.mtime > startedAt - CLOCK_GRAIN_SECONDS;
}

/** Whether a service runs, and is not in a crash loop. */
export function isUp(unit: UnitFacts | undefined): boolean {
  return unit?.active === 'active' && unit.crashLoops !== true;
}

/** Whether a service has ended by itself, and was not just stopped. */
export function hasExited(unit: UnitFacts | undefined): boolean {
  return unit?.active === 'activating' || unit?.active === 'failed' || unit?.crashLoops === true;
}
