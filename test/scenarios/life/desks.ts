import type { VaultStore } from '../../../src/testing/sim/vault.ts';
import type { Shape } from '../sim/world.ts';

/** What an operator has on a computer of his own. */
export interface Checkout {
  /** cluster.yaml as it is there. */
  shape: Shape;
  /** cluster.yaml as it was when `apply` came to its end the last time, as far as this checkout knows. */
  applied: Shape;
  vault: VaultStore;
  /** How many applied files this cluster.yaml comes after. */
  edition: number;
}

/** How much an operator takes over from the others before he goes on. The vault is often kept apart from the repository. */
export const takeovers = ['everything', 'cluster.yaml', 'nothing'] as const;
export type Takeover = (typeof takeovers)[number];

/** The operators' computers. One of them is in use at a time. */
export class Desks {
  /** The computer in use. */
  at = 'desk';
  readonly #first: Checkout;
  readonly #left = new Map<string, Checkout>();

  /** `first` is what everybody has got when the cluster was new. */
  constructor(first: Checkout) {
    this.#first = copy(first);
  }

  /** Leaves the computer in use with its checkout, and returns the checkout with which the other operator begins. */
  change(to: string, present: Checkout, takes: Takeover): Checkout {
    this.#left.set(this.at, copy(present));
    this.at = to;
    const own = this.#left.get(to) ?? this.#first;
    if (takes === 'everything') return copy(present);
    if (takes === 'cluster.yaml') return { ...copy(present), vault: { ...own.vault } };
    return copy(own);
  }
}

function copy(checkout: Checkout): Checkout {
  return { ...checkout, vault: { ...checkout.vault } };
}
