import { type Digest, KUBERNETES } from '../../model/ids.ts';
import type { PlanResult } from '../../plan/types.ts';
import type { EtcdClusterView } from '../facts/view.ts';
import { keyOf, standingObjects } from '../state/set.ts';
import { setRemoved } from '../steps/removed.ts';
import { setVaultRetired } from '../steps/vault-retired.ts';
import { type Candidate, sealed } from './candidates.ts';
import { foreign, unread } from './refusals.ts';

/** Plans the removal of all objects of an etcd on Kubernetes: first the StatefulSet with its pods, then the volumes, then the other objects. */
export function planSetReset(view: EtcdClusterView, config: Digest, now: string): PlanResult {
  const refusals = [...unread(view), ...foreign(view)];
  if (refusals.length > 0) return { ok: false, refusals, warnings: [] };
  const turn = (key: string): number =>
    key.startsWith('StatefulSet ') ? 0 : key.startsWith('PersistentVolumeClaim ') ? 1 : 2;
  const keys = standingObjects(view).map(keyOf);
  const candidates: Candidate[] = [
    ...keys
      .toSorted((a, b) => turn(a) - turn(b))
      .map((object) => ({ step: setRemoved, params: { object }, why: 'the whole etcd is removed' })),
    { step: setVaultRetired, params: {}, why: 'nothing trusts it any more' },
  ];
  const intent = { kind: 'reset', scope: 'cluster', hosts: [KUBERNETES], except: [] } as const;
  return sealed(view, candidates, intent, config, now);
}
