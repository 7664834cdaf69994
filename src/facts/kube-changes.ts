import { APPLIED } from '../desired/network.ts';
import type { KubeObject } from '../model/kube-object.ts';
import { type Asked, digestsOf, foundIn } from './kube-applied.ts';
import { keyOf } from './kube-refs.ts';

/** An object that the cluster does not have as its manifest says. */
export interface KubeChangeFact {
  sent: KubeObject;
  /** Null when the object does not exist. */
  live: KubeObject | null;
}

/** Returns the objects that are missing or differ, by key. Objects that could not be read are left out. */
export function changesIn(answers: readonly Asked[]): readonly (readonly [string, KubeChangeFact])[] {
  const digests = digestsOf(foundIn(answers));
  return answers
    .filter(
      ({ sent, got }) => got.is !== 'refused' && digests.get(keyOf(sent)) !== sent.metadata.annotations?.[APPLIED],
    )
    .map(({ sent, got }) => [keyOf(sent), { sent, live: got.is === 'ok' ? got.object : null }]);
}
