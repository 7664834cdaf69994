import { textsOf } from '../../config/kubelet/settings.ts';
import type { Fields } from '../../model/fields.ts';
import { readQuantity } from '../../model/quantity.ts';
import { sameValue } from '../../render/fields.ts';

/** See https://kubernetes.io/docs/concepts/scheduling-eviction/node-pressure-eviction/#hard-eviction-thresholds */
const DEFAULTS = {
  'memory.available': '100Mi',
  'nodefs.available': '10%',
  'nodefs.inodesFree': '5%',
  'imagefs.available': '15%',
  'imagefs.inodesFree': '5%',
} as const;

export type EvictionSignal = keyof typeof DEFAULTS;

/** Returns the amount below which a kubelet with these settings evicts pods at once. `all` is the node's whole amount. */
export function hardThreshold(settings: Fields, signal: EvictionSignal, all: number): number {
  const { evictionHard, mergeDefaultEvictionSettings } = settings;
  const hasDefaults = evictionHard === undefined || mergeDefaultEvictionSettings === true;
  return amountOf(new Map(textsOf(evictionHard)).get(signal) ?? (hasDefaults ? DEFAULTS[signal] : '0'), all);
}

/** Returns the amount below which the node reports pressure. A soft threshold evicts pods only later, but keeps new ones away at once. */
export function pressureThreshold(settings: Fields, signal: EvictionSignal, all: number): number {
  const soft = amountOf(new Map(textsOf(settings.evictionSoft)).get(signal) ?? '0', all);
  return Math.max(soft, hardThreshold(settings, signal, all));
}

export function hasOtherThresholds({ present, next }: { present: Fields; next: Fields }): boolean {
  const names = ['evictionHard', 'evictionSoft', 'mergeDefaultEvictionSettings'];
  return names.some((name) => !sameValue(present[name], next[name]));
}

/** 100% switches a threshold off. */
function amountOf(text: string, all: number): number {
  return text.endsWith('%') ? ((Number.parseFloat(text) % 100) / 100) * all : readQuantity(text);
}
