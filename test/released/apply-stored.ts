import { makePlan } from '../../src/operations/run/run.ts';
import { type Fetched, fetchVault } from '../../src/operations/vault/fetch.ts';
import type { IntentOf, PlanResult } from '../../src/plan/types.ts';
import { clusterKeyNames } from '../../src/ports/vault.ts';
import type { ProcessOptions } from '../../src/testing/sim/process.ts';
import { type Applied, type ApplyOptions, apply } from '../scenarios/sim/apply.ts';
import { policy, type Shape } from '../scenarios/sim/world.ts';
import type { StoredCluster } from './stored-cluster.ts';

export const intent = { kind: 'apply' } as const;
const never = new AbortController().signal;
/** Unused: what is to be made stands in the configuration's file. */
const noShape: Shape = { members: 0, source: 'preinstalled' };

/** Fetches the newest vault, as each command does when it opens the cluster. */
export async function fetchStored({ sim, open, process }: StoredCluster): Promise<Fetched> {
  await using context = await open('cluster.yaml');
  const { ports, exit } = process(context);
  const fetched = await sim.clock.drive(fetchVault(ports, context.subject.config.metadata.name, undefined, never));
  exit();
  return fetched;
}

/** `keelson plan -f FILE` */
export async function planStored({ sim, open, process }: StoredCluster, file: string): Promise<PlanResult> {
  await using context = await open(file);
  const { ports, exit } = process(context);
  const { result } = await sim.clock.drive(makePlan(context.subject, ports, intent, never, policy));
  exit();
  return result;
}

/** `keelson apply -f FILE`, also of a plan that was saved. With an intent, it runs one pass of that rotation. */
export async function applyStored(
  { sim, open, process }: StoredCluster,
  file: string,
  options: ProcessOptions & Pick<ApplyOptions, 'approved' | 'intent'> = {},
): Promise<Applied> {
  await using context = await open(file);
  const { subject } = context;
  return sim.clock.drive(apply(process(context, options), noShape, { ...options, subject }));
}

/** The rotation that is paused after its second pass, by cluster. */
export const pausedRotations: Readonly<Record<string, IntentOf<'rotate'>>> = {
  'paused-etcd-ca': { kind: 'rotate' },
  'paused-keys': { kind: 'rotate', keys: clusterKeyNames },
};
