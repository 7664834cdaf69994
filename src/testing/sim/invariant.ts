/**
 * The rules that must always hold. ARCHITECTURE.md explains them under the same names. The simulation checks each rule after every event. For each rule,
 * `test/scenarios/can-fail.long.test.ts` injects a fault to prove that the check detects it.
 */
export const invariants = [
  'shown-is-run',
  'asking-is-free',
  'journal-first',
  'one-writer',
  'one-founding',
  'no-write-lost',
  'quorum-kept',
  'one-authority',
  'keys-in-place',
  'keys-stored',
  'secrets-kept',
  'one-virtual-ip',
  'failed-is-not-absent',
  'others-left-alone',
  'versions-fit',
  'servers-back',
  'workloads-kept',
  'drained-first',
  'patches-kept',
  'upkeep-first',
  'timers-work',
  'status-tells',
  'no-dead-end',
  'comes-to-its-end',
] as const;
export type Invariant = (typeof invariants)[number];

export type Violate = (invariant: Invariant, what: string) => void;
