import type { ClusterConfig } from '../config/schema.ts';
import { hostPathOf } from './host-files.ts';

/** The etcd key under which an encrypted copy of {@link secretKeysFile} is stored. This puts the encryption keys for Secrets into every backup. */
export const SECRET_KEYS = 'keelson/secret-keys';

/**
 * Returns the host path of the API server's encryption configuration. That file is on each control plane, and contains the keys for Secrets. Returns null when
 * Secrets are not encrypted, or when cluster.yaml does not show where the file is on the machine.
 */
export function secretKeysFile({ spec }: { spec: Pick<ClusterConfig['spec'], 'controlPlane'> }): string | null {
  const { extraArgs = [], extraVolumes = [] } = spec.controlPlane?.apiServer ?? {};
  const inside = extraArgs.findLast(({ name }) => name === 'encryption-provider-config')?.value;
  return inside === undefined ? null : hostPathOf(inside, extraVolumes);
}
