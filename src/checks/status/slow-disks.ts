import { finding } from '../../model/finding.ts';
import type { Symptom } from '../causes.ts';
import type { StatusCheck } from './types.ts';

/** Reports the disks of which etcd warns. Logs are read only where something fails, so this names a cause, and does not watch the disks. */
export const slowDisks: StatusCheck = ({ logs }) =>
  [...logs].flatMap(([host, { slowSync }]): Symptom[] => {
    if (slowSync === undefined) return [];
    const message = `etcd’s disk on ${host} is slow: etcd logs “slow fdatasync”, with ${slowSync} for one write`;
    const action = `Find what keeps that disk busy or throttles it: iostat -x 1 on ${host} shows its load. etcd needs a local SSD that nothing else uses.`;
    return [{ ...finding('check.fsync', 'warning', message, { host, action }), part: 'disk' }];
  });
