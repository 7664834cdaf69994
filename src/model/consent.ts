import { advise, run } from './advice.ts';
import type { ErrorCode } from './codes.ts';
import { KeelsonError } from './errors.ts';

/** The risks that `--yes` does not cover. The user accepts each with its flag and a name. `ifRight` begins the advice of the refusal. */
const RISKS = {
  machine: { flag: '--remove', code: 'leave.unnamed', ifRight: 'If it is meant to leave' },
  network: { flag: '--remove', code: 'leave.unnamed', ifRight: 'To accept that outage' },
  downtime: { flag: '--allow-downtime', code: 'drain.no-node', ifRight: 'To accept that downtime' },
  root: { flag: '--allow-root', code: 'access.editor-root', ifRight: 'If that is meant' },
  rehearsal: { flag: '--ignore-rehearsal', code: 'upgrade.rehearsal-failed', ifRight: 'To upgrade anyway' },
  'host-key': {
    flag: '--fingerprint',
    code: 'host.key-unknown',
    ifRight: 'If the machines’ consoles show the same fingerprints',
  },
} as const satisfies Record<string, { flag: string; code: ErrorCode; ifRight: string }>;

/** A risk that the user must accept by its name. */
export interface Consent {
  risk: keyof typeof RISKS;
  /** The value of the flag: a machine, a pod network, an editor, a version, or `HOST=FINGERPRINT`. */
  name: string;
  /** The consequence, as a clause. */
  what: string;
}

export function flagsFor(consents: readonly Pick<Consent, 'risk' | 'name'>[]): string[] {
  return consents.flatMap(({ risk, name }) => [RISKS[risk].flag, name]);
}

/** Throws if any consent is missing. The advice is `invocation`, the arguments of the refused command, with the missing flags. */
export function refuseWithout(missing: readonly Consent[], invocation: readonly string[]): void {
  const [first] = missing;
  if (first === undefined) return;
  const { code, ifRight } = RISKS[first.risk];
  const opening = missing.every(({ risk }) => risk === first.risk) ? ifRight : 'To accept all of this';
  throw new KeelsonError(
    code,
    `--yes does not cover this: ${missing.map(({ what }) => what).join('; ')}`,
    advise`${opening}, ${run(...invocation, ...flagsFor(missing))}`,
  );
}
