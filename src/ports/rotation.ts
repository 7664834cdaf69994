import type { CertificatePair, SigningPair } from './issuer.ts';

/**
 * The passes of a CA rotation, during which the cluster keeps working:
 * - `trust`: both the old CA and the next CA are trusted.
 * - `issue`: the next CA signs, and all certificates are reissued.
 * - `drop`: the old CA is no longer trusted.
 */
export const rotationPasses = ['trust', 'issue', 'drop'] as const;
export type RotationPass = (typeof rotationPasses)[number];

export interface RotationState {
  pass: RotationPass;
  /** Set when the rotation is being undone: the old CA signs again, and the next CA is finally dropped. */
  back?: true;
}

/** A rotation in progress, without secrets. */
export interface Rotation extends RotationState, Pick<RotationRecord, 'cross' | 'outright'> {
  /** ISO 8601. */
  begunAt: string;
  /** PEM of the rotation's CA (old or new) that does not sign in the current pass. */
  other: string;
  /** Set when the old CA's key is lost. That CA can then issue nothing, and the rotation cannot be undone. */
  keyLost?: true;
  /**
   * PEM of an existing client certificate of the old CA. Set when that CA's key is lost. Once the certificate has expired, keelson cannot test who still
   * trusts the old CA.
   */
  lent?: string;
}

/** A rotation as the vault stores it, with the keys of both CAs. */
export interface RotationRecord extends RotationState {
  begunAt: string;
  former: CertificatePair;
  next: CertificatePair;
  /**
   * The next CA, cross-signed by the old one (PEM). It is appended to each new leaf, so that members and API servers need no restart before the pass `drop`.
   * Absent if they also restart in the pass `trust`.
   */
  cross?: string;
  /** An existing client certificate of the old CA. Set only when that CA's key is lost. `former.key` is empty in that case, and also when `outright` is set. */
  lent?: CertificatePair;
  /**
   * Set when the rotation has switched straight to the new CA, because the old CA's key is lost and its certificates cannot be used. Members that have not restarted
   * yet cannot connect to those that have.
   */
  outright?: true;
}

export interface LentClient {
  client: CertificatePair;
  /** PEM of all CAs that are trusted at present. */
  trusted: string;
  /** Whether the old CA, whose key is lost, is the signing CA in the current pass. */
  signs: boolean;
}

/** The two CAs of a rotation. */
interface Authorities {
  /** The signing CA. While both CAs are trusted, `certificate` contains both, the signing CA first, as in the file on the machines. */
  signs: SigningPair;
  other: SigningPair;
}

/** Returns the client certificate that keelson uses because the old CA's key is lost. Returns null when no key is lost. */
export function lentIn(record: RotationRecord | null | undefined): LentClient | null {
  if (record?.lent === undefined) return null;
  return { client: record.lent, trusted: authoritiesIn(record).signs.certificate, signs: formerSigns(record) };
}

export function formerSigns({ pass, back }: RotationState): boolean {
  return pass === 'trust' || back === true;
}

/** Returns the cross-signed CA certificate to append to each leaf certificate in the current pass of a CA rotation; empty when there is none. */
export function chainIn(rotation: (RotationState & { cross?: string }) | null | undefined): string {
  return rotation?.cross === undefined || formerSigns(rotation) ? '' : rotation.cross;
}

export function authoritiesIn(record: RotationRecord): Authorities {
  const { former, cross, pass, back } = record;
  // The last pass of a rollback omits the cross-signed certificate. In that pass keelson tests who still trusts the next CA. With the cross-signed
  // certificate, every member would seem to trust it.
  const isCrossSigned = cross !== undefined && !(pass === 'drop' && back === true);
  const next = isCrossSigned ? { ...record.next, chain: cross } : record.next;
  const [signs, other] = formerSigns(record) ? [former, next] : [next, former];
  return { signs: { ...signs, certificate: trustedIn(record, signs.certificate, other.certificate) }, other };
}

/** Returns the text of the file with the trusted CAs. The signing CA comes first, because kubeadm pairs the first certificate with the key. */
export function trustedIn({ pass }: RotationState, signs: string, other: string): string {
  return pass === 'drop' ? signs : `${signs}${other}`;
}

export function rotationIn(record: RotationRecord): Rotation {
  const { pass, back, begunAt, lent, cross, outright } = record;
  const other = authoritiesIn(record).other.certificate;
  return {
    pass,
    ...(back === undefined ? {} : { back }),
    begunAt,
    other,
    ...(cross === undefined ? {} : { cross }),
    ...(lent === undefined ? {} : { keyLost: true as const, lent: lent.certificate }),
    ...(outright === undefined ? {} : { keyLost: true as const, outright }),
  };
}

/**
 * Returns the next state of a rotation, or `ended` after the last pass. If `undo` is set, returns the first state of the rollback, or null if it is too late to
 * undo.
 */
function stateAfter({ pass, back }: RotationState, undo = false): RotationState | 'ended' | null {
  if (back === true) return pass === 'issue' ? { pass: 'drop', back } : 'ended';
  if (undo) return pass === 'drop' ? null : { pass: pass === 'trust' ? 'drop' : 'issue', back: true };
  return pass === 'drop' ? 'ended' : { pass: pass === 'trust' ? 'issue' : 'drop' };
}

/**
 * Returns the state to which the next run moves a rotation. Returns `unfinished` if the present pass must be completed first, and `ended` or null as
 * {@link stateAfter} does. A rollback begins even in the middle of a pass.
 */
export function nextPass(
  present: RotationState | null | undefined,
  undo: boolean,
  isComplete: () => boolean,
): RotationState | 'unfinished' | 'ended' | null {
  if (present === null || present === undefined) return { pass: 'trust' };
  const turns = undo && present.back !== true;
  return turns || isComplete() ? stateAfter(present, turns) : 'unfinished';
}

export function isSameState(one: RotationState, other: RotationState): boolean {
  return one.pass === other.pass && one.back === other.back;
}

/** Whether `to` is the next state of a rotation, or the first one of its rollback. */
export function mayFollow(from: RotationState, to: RotationState): boolean {
  return [stateAfter(from), stateAfter(from, true)].some(
    (state) => state !== null && state !== 'ended' && isSameState(state, to),
  );
}

/** Orders the states of one rotation. Each state of a rollback is later than every state from which a rollback can begin. */
export function rankOf({ pass, back }: RotationState): number {
  const number = rotationPasses.indexOf(pass);
  return back === true ? number + 0.5 : number;
}

/** Returns the final state of a rotation that ends early because no machine is left. The signing CA is kept, unless its key is lost. */
export function endedEarly(record: RotationRecord): RotationRecord {
  return { ...record, pass: 'drop', ...(formerSigns(record) && record.lent === undefined ? { back: true } : {}) };
}
