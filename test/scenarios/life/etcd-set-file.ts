import type { Rng } from '../../../src/testing/sim/random.ts';
import { BACKUP, textOf } from '../etcd-set/etcd-set-cases.ts';

export const NO_IMAGE = ', image: { repository: nowhere/etcd }';
export const WRONG_FLAG = ', extraArgs: [{ name: snapshot-count, value: many }]';

/** The values that operators write into etcd.yaml, by field. */
export const fields = {
  replicas: [3, 5, 1],
  version: ['v3.6.8', 'v3.5.32'],
  tls: [
    '{ clients: false, peers: false }',
    '{ clients: true, peers: true }',
    '{ clients: false, peers: true }',
    '{ issuer: keelson }',
    '{ issuer: { kind: ClusterIssuer, name: company } }',
  ],
  storage: [
    '{ size: 8Gi, storageClass: elastic }',
    '{ size: 16Gi, storageClass: elastic }',
    '{ size: 16Gi, storageClass: zonal }',
    '{ size: 16Gi, storageClass: fast, wal: { size: 2Gi, storageClass: fast } }',
  ],
  more: ['', ', extraArgs: [{ name: snapshot-count, value: "5000" }]', NO_IMAGE, WRONG_FLAG],
} as const;

/** A `SetFile` holds the values of etcd.yaml. */
export type SetFile = { readonly [Field in keyof typeof fields]: (typeof fields)[Field][number] };

export function firstFile(r: Rng): SetFile {
  const more = r.chance(0.15) ? r.pick([NO_IMAGE, WRONG_FLAG] as const) : '';
  return {
    replicas: r.pick([3, 3, 5, 1]),
    tls: r.pick(fields.tls),
    storage: r.pick(fields.storage),
    more,
    version: r.chance(0.25) ? 'v3.5.32' : 'v3.6.8',
  };
}

/** Returns etcd.yaml without its mistake; the same object if it has none. */
export function corrected(file: SetFile): SetFile {
  return file.more === NO_IMAGE || file.more === WRONG_FLAG ? { ...file, more: '' } : file;
}

export function fileText(file: SetFile): string {
  return textOf({ ...file, more: `${file.more}${BACKUP}` });
}
