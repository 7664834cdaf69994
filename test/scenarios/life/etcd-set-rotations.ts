import type { SimSet } from '../../../src/testing/sim/etcd-set.ts';
import type { Rng } from '../../../src/testing/sim/random.ts';
import { rotated } from '../etcd-set/etcd-set-rotating.ts';

/** The operator agrees to `passes` plans of `keelson rotate etcd-ca`. `killedAt` counts the command's writes. */
export interface SetRotates {
  is: 'rotate';
  passes: number;
  undo: boolean;
  killedAt?: number;
}

export function drawSetRotation(r: Rng): SetRotates {
  const killed = r.chance(0.5) ? { killedAt: 1 + r.below(30) } : {};
  return { is: 'rotate', passes: 1 + r.below(3), undo: r.chance(0.25), ...killed };
}

export async function setRotates(sim: SimSet, text: string, { passes, undo, killedAt }: SetRotates): Promise<void> {
  await rotated(sim, text, { passes, undo, process: sim.start(killedAt) });
}

export function setRotationLine({ passes, undo, killedAt }: SetRotates): string {
  const killed = killedAt === undefined ? '' : `, killed at write ${killedAt}`;
  return `keelson rotate etcd-ca${undo ? ' --undo' : ''} (at most ${passes} passes${killed})`;
}

/** Leads a rotation to its end, in the direction that it has. Returns how that went; null if none is in progress. */
export async function endSetRotation(sim: SimSet, text: string): Promise<string | null> {
  const vault = await sim.start().vault.read();
  if (vault.is !== 'open' || vault.rotation === undefined) return null;
  return rotated(sim, text, { undo: vault.rotation.back === true });
}
