import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { memoize } from '../../model/memoize.ts';
import { factIfKnown } from '../fact.ts';
import { kubeadmConfigOn } from './kubeadm-config.ts';

const dataDirIn = memoize((text) => kubeadmConfigOn(text).dataDir);

/** Returns the machine's present etcd data directory if cluster.yaml now names another one; null when both are the same, or when the present one is unknown. */
export function formerDataDir({ desired, facts }: View, host: HostId): string | null {
  const text = factIfKnown(facts, host, 'files')?.text.get(paths.kubeadmConfig);
  const used = text === undefined ? null : dataDirIn(text);
  return used === desired.config.spec.etcd.dataDir ? null : used;
}
