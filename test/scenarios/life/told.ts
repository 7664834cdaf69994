import { clusterKeyNames } from '../../../src/ports/vault.ts';
import type { Fault } from '../sim/fault.ts';
import type { Shape } from '../sim/world.ts';
import type { Edit } from './edits.ts';
import type { Scripted } from './effects.ts';
import type { LifeEvent } from './events.ts';

// The words in which tests tell a life.

export const strikes = (fault: Fault): LifeEvent => ({ is: 'fault', fault });
export const wipe = (host: string): LifeEvent => strikes({ is: 'wipe', host });
export const destroy = (host: string): LifeEvent => strikes({ is: 'destroy', host });
/** The machine's member of etcd does not start. */
export const memberFails = (host: string): LifeEvent =>
  strikes({ is: 'command-fails', host, builder: 'found-member', fault: 'no-fork', times: 100 });
export const givenAway = (host: string): LifeEvent => ({ is: 'given-away', host });
export const days = (count: number): LifeEvent => ({ is: 'age', days: count });
export const aMinute: LifeEvent = { is: 'wait', ms: 60_000 };
export const reset = (host: string): LifeEvent => ({ is: 'kubeadm-reset', host });
export const edits = (edit: Edit): LifeEvent => ({ is: 'edit', edit });
/** The operator at this computer goes on with the checkout that is there. */
export const colleague = (at: string): LifeEvent => ({ is: 'colleague', at, takes: 'nothing' });
export const applies = { is: 'apply', cuts: [], events: [] } satisfies LifeEvent;
export const restores = { ...applies, is: 'restore' } satisfies LifeEvent;
export const rotates = {
  ...applies,
  is: 'run',
  intent: { kind: 'rotate', keys: clusterKeyNames, stolen: true },
} satisfies LifeEvent;

/** keelson refuses this command, or finds nothing to do. */
export const inVain = (event: LifeEvent): Scripted => ({ ...event, changesNothing: true });

/** The shortest life that has broken a promise once. */
export interface Found {
  what: string;
  shape: Shape;
  isNew?: boolean;
  isAdopted?: boolean;
  events: readonly Scripted[];
}
