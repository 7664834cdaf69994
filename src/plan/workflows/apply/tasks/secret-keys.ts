import { secretKeysFile } from '../../../../desired/secret-keys.ts';
import type { HostId } from '../../../../model/ids.ts';
import { secretKeys, secretKeysHost } from '../../../../steps/kubernetes/control-plane/secret-keys.ts';
import type { StepKeys } from '../../../candidate.ts';
import type { JoinContext, PlanContext } from '../phases/prepare-hosts.ts';

/**
 * Lists the steps for the keys that encrypt Secrets. The steps store an encrypted copy in etcd, so that backups contain the keys. They also give the keys to
 * the first control plane.
 */
export function storeSecretKeys({ view, add }: PlanContext, first: HostId, after: StepKeys): StepKeys {
  if (secretKeysFile(view.desired.config) === null) return [];
  let last = after;
  for (const on of new Set([secretKeysHost(view) ?? first, first]))
    last = [add(secretKeys, on, last, 'no Secret can be read without these keys')];
  return last;
}

/** Lists the step that copies the encryption keys for Secrets to another control plane. */
export function copySecretKeys({ view, add }: JoinContext, on: HostId, after: StepKeys): StepKeys {
  if (secretKeysFile(view.desired.config) === null) return [];
  return [add(secretKeys, on, after, 'its API server reads Secrets with them')];
}
