import { adoptionCodes } from './codes/adoption.ts';
import { backupCodes } from './codes/backup.ts';
import { changeCodes } from './codes/changes.ts';
import { checkCodes } from './codes/check.ts';
import { componentCodes } from './codes/components.ts';
import { configCodes } from './codes/config.ts';
import { generalCodes } from './codes/general.ts';
import { loadBalancerCodes } from './codes/load-balancer.ts';
import { machineCodes } from './codes/machines.ts';
import { safetyCodes } from './codes/safety.ts';
import { softwareCodes } from './codes/software.ts';
import { statusCodes } from './codes/status.ts';
import { vaultCodes } from './codes/vault.ts';

/**
 * Every code keelson can report, in errors and in findings. Codes are stable: users' scripts match on them.
 * `docs/reference/errors.md` is generated from this table. All codes of an area, such as `vault`, stand in one file.
 */
export const errorCodes = {
  ...configCodes,
  ...machineCodes,
  ...softwareCodes,
  ...loadBalancerCodes,
  ...componentCodes,
  ...checkCodes,
  ...statusCodes,
  ...safetyCodes,
  ...changeCodes,
  ...backupCodes,
  ...adoptionCodes,
  ...vaultCodes,
  ...generalCodes,
} as const;

export type ErrorCode = keyof typeof errorCodes;
