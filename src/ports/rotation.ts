import { Secret } from '../model/secret.ts';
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
   * A client certificate (PEM) that the old CA issued before its key was lost. Set only when that key is lost. keelson presents this certificate to test
   * whether an etcd member still trusts the old CA. The test is impossible once the certificate has expired.
   */
  lent?: string;
}

/** The vault's record of a CA rotation. It includes the private keys of the old and the new CA. */
export interface RotationRecord extends RotationState {
  begunAt: string;
  former: CertificatePair;
  next: CertificatePair;
  /**
   * The next CA's certificate, cross-signed by the old CA (PEM). It is appended to each new leaf certificate, so that a process accepts the leaf even if it
   * trusts only the old CA. etcd members and API servers therefore need no restart until the last pass, `drop`.
   * Absent if the rotation does not cross-sign. Members and API servers then also restart in the first pass, `trust`.
   */
  cross?: string;
  /**
   * Set only when the old CA's key is lost. keelson then cannot issue itself a client certificate from that CA, so it borrows this certificate and key from an
   * etcd member. `former.key` is empty if this field or `outright` is set.
   */
  lent?: CertificatePair;
  /**
   * Set when the new CA replaces the old one without a transition period: the rotation begins at its last pass, `drop`. This happens when the old CA's key is
   * lost and there is no `lent` certificate, and when the CA is renewed. `former.key` is then empty. Members that have not restarted yet cannot connect to those that have.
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

/**
 * If the key of etcd's old CA is lost, that CA can issue nothing. Returns the existing client certificate that keelson uses instead. Returns null if there is
 * none.
 */
export function lentIn(record: RotationRecord | null | undefined): LentClient | null {
  if (record?.lent === undefined) return null;
  return { client: record.lent, trusted: authoritiesIn(record).signs.certificate, signs: formerSigns(record) };
}

/** Returns the record for a new certificate of etcd's CA. A member that has read the earlier one refuses the others, so there is no transition period. */
export function renewalRecord(former: string, next: CertificatePair, begunAt: string): RotationRecord {
  return { pass: 'drop', outright: true, begunAt, former: { certificate: former, key: new Secret('') }, next };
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
  // In the last pass of a rollback, certificates of the `next` CA are issued without the cross-signed certificate. keelson uses them to test which members
  // still trust `next`. The cross-signed certificate would chain them to the old CA, so every member would accept them.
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
 * Returns the state of a rotation for the next run, or `unfinished` if the current pass must be completed first. Like {@link stateAfter}, returns `ended` after
 * the last pass, and null if it is too late to undo. A rollback (`undo`) does not wait for the current pass to complete.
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

/**
 * Returns a number for ordering the states of one rotation: a later state has a higher number. A rollback can begin in the pass `trust` (0) or `issue` (1), so
 * its own states (1.5 and 2.5) rank above both.
 */
export function rankOf({ pass, back }: RotationState): number {
  const number = rotationPasses.indexOf(pass);
  return back === true ? number + 0.5 : number;
}

/**
 * Returns the final state of a CA rotation that is cut short because all of the cluster's machines are lost. The CA that currently signs is kept, unless its
 * private key is lost.
 */
export function endedEarly(record: RotationRecord): RotationRecord {
  return { ...record, pass: 'drop', ...(formerSigns(record) && record.lent === undefined ? { back: true } : {}) };
}
