import type { SafetyRule } from '../types.ts';
import { balancersServe } from './balancers-serve.ts';
import { clusterId } from './cluster-id.ts';
import { dataGone } from './data-gone.ts';
import { memberRemoval } from './member-removal.ts';
import { othersHealthy } from './others-healthy.ts';
import { othersServe } from './others-serve.ts';
import { quorum } from './quorum.ts';
import { vaultKnown } from './vault-known.ts';

/** The rules that are checked during planning, and again on fresh facts before every step that is not safe. */
export const safetyRules: readonly SafetyRule[] = [
  vaultKnown,
  clusterId,
  dataGone,
  quorum,
  othersHealthy,
  othersServe,
  balancersServe,
  memberRemoval,
];
