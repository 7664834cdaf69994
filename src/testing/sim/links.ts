import type { HostId } from '../../model/ids.ts';
import type { Rng } from './random.ts';

/** The parties from which a machine can be cut off. */
export type Away = 'operator' | 'peers' | 'everybody';

/**
 * Simulates the network: which machines the operator and the other machines can reach, and with which delay. It does not track whether a machine is powered on.
 */
export class SimLinks {
  readonly #rng: Rng;
  readonly #awayFromOperator = new Set<HostId>();
  readonly #awayFromPeers = new Set<HostId>();
  readonly #slow = new Map<HostId, number>();
  /** Pairs of machines that cannot reach each other, although all other machines can reach both. */
  #apart: readonly (readonly [HostId, HostId])[] = [];

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  cutOff(id: HostId, from: Away): void {
    if (from !== 'peers') this.#awayFromOperator.add(id);
    if (from !== 'operator') this.#awayFromPeers.add(id);
  }

  part(one: HostId, other: HostId): void {
    this.#apart = [...this.#apart, [one, other]];
  }

  slow(id: HostId, ms: number): void {
    this.#slow.set(id, ms);
  }

  /** Removes all network faults of a machine. Returns true if the machine was cut off. */
  heal(id: HostId): boolean {
    this.#slow.delete(id);
    this.#apart = this.#apart.filter((pair) => !pair.includes(id));
    const was = this.#awayFromOperator.delete(id);
    return this.#awayFromPeers.delete(id) || was;
  }

  isIsolated(id: HostId): boolean {
    return this.#awayFromOperator.has(id) && this.#awayFromPeers.has(id);
  }

  fromOperator(id: HostId): boolean {
    return !this.#awayFromOperator.has(id);
  }

  betweenPeers(a: HostId, b: HostId): boolean {
    const areApart = this.#apart.some((pair) => a !== b && pair.includes(a) && pair.includes(b));
    return !areApart && !this.#awayFromPeers.has(a) && !this.#awayFromPeers.has(b);
  }

  /** Returns a random extra delay for one reply of the machine, in milliseconds. */
  delayMs(id: HostId): number {
    return this.#rng.below((this.#slow.get(id) ?? 0) + 1);
  }
}
