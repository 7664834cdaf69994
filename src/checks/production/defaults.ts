import { isSwitchedOff, missingFields } from '../../config/defaults.ts';
import type { DefaultName } from '../../config/fields/disable.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { flow } from '../../config/yaml/flow.ts';
import type { DemandCheck, Verdict } from './types.ts';

interface Words extends Required<Omit<DemandCheck, 'judge'>> {
  met: string;
  missing: string;
  /** A remark for the line: its effect, or a further step. */
  remark: string;
}

/** The defaults that no other requirement covers. An older or adopted cluster lacks them, and so does one that disables them. */
const words: readonly (readonly [DefaultName, Words])[] = [
  [
    'rsa-token-key',
    {
      id: 'control-plane.token-key',
      part: 'control plane',
      demand: 'a chosen kind of key for service account tokens',
      fault: 'service account tokens that some verifiers refuse',
      met: 'RSA, unless cluster.yaml says otherwise',
      missing: 'an ECDSA key signs them',
      remark: 'then run keelson rotate service-account-key',
    },
  ],
  [
    'reserved-memory',
    {
      id: 'workers.reserved-memory',
      part: 'workers',
      demand: 'memory reserved for the system',
      fault: 'no memory is reserved for the system',
      met: 'pods cannot take all of a node’s memory',
      missing: 'pods can starve the kubelet and containerd',
      remark: 'a full node then evicts pods',
    },
  ],
  [
    'graceful-shutdown',
    {
      id: 'workers.graceful-shutdown',
      part: 'workers',
      demand: 'nodes that shut down gracefully',
      fault: 'nodes do not shut down gracefully',
      met: 'the kubelet ends the pods first',
      missing: 'pods get no grace period when a machine is powered off',
      remark: 'restarts the kubelets in turn',
    },
  ],
  [
    'synced-pulls',
    {
      id: 'workers.synced-pulls',
      part: 'workers',
      demand: 'images that survive a power cut',
      fault: 'image pulls are not synced',
      met: 'containerd syncs what it pulls, where keelson writes its config.toml',
      missing: 'a power cut after a pull can leave an image with empty files',
      remark: 'restarts containerd, and containers keep running',
    },
  ],
  [
    'current-flannel',
    {
      id: 'workers.flannel',
      part: 'workers',
      demand: 'a chosen version of flannel',
      fault: 'an old flannel',
      met: 'it changes only with network.cni.image',
      missing: 'flannel has the version of keelson’s first release',
      remark: 'restarts flannel’s pods in turn',
    },
  ],
  [
    'network-policies',
    {
      id: 'workers.network-policies',
      part: 'workers',
      demand: 'NetworkPolicies enforced',
      fault: 'NetworkPolicies are not enforced',
      met: 'by a firewall beside flannel',
      missing: 'flannel alone ignores them',
      remark: 'existing policies then take effect',
    },
  ],
];

/** Returns the requirements of the defaults that suit this kind of cluster. */
export function defaultDemands(config: ClusterConfig): readonly DemandCheck[] {
  return words.flatMap(([name, { met, missing, remark, ...demand }]): DemandCheck[] => {
    const fields = missingFields(config, name);
    if (fields === undefined) return [];
    if (fields === null) return [{ ...demand, judge: () => ({ is: 'met', found: met }) }];
    const lines = Object.entries(fields).map(([key, value]) => `${key}: ${flow(value)}`);
    return [{ ...demand, judge: () => ({ is: 'missing', found: missing, next: `${lines.join(' ')}  # ${remark}` }) }];
  });
}

/** The default that meets each requirement. */
const defaultOf = new Map<string, DefaultName>([
  ['control-plane.backups', 'backups'],
  ['control-plane.certificates', 'renewal'],
  ['control-plane.secrets', 'encryption'],
  ['control-plane.audit', 'audit'],
  ['control-plane.hardening', 'hardening'],
  ...words.map(([name, { id }]) => [id, name] as const),
]);

/** Names `spec.disable` as the cause, if the cluster would meet the requirement without that entry. */
export function unlessDisabled(id: string, verdict: Verdict, config: ClusterConfig): Verdict {
  const name = defaultOf.get(id);
  if (verdict.is !== 'missing' || name === undefined || !isSwitchedOff(config, name)) return verdict;
  return { ...verdict, found: `cluster.yaml disables it: ${verdict.found}`, next: `remove ${name} from spec.disable` };
}
