import { fullName } from '../../desired/images.ts';
import { lacksBundle } from '../../desired/operator-files.ts';
import { policiesImage } from '../../desired/pod-network.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords } from '../../model/text.ts';

/** Reports that the bundle lacks the image that enforces NetworkPolicies, unless these nodes already have it. */
export function unbundledPolicies({ desired, facts }: View, nodes: readonly HostId[]): Finding | null {
  const { software, config, files } = desired;
  const named = policiesImage(config);
  if (named === undefined || software.source !== 'bundle' || lacksBundle(files)) return null;
  const image = fullName(named);
  if (software.bundle.manifest.images.some(({ name }) => name === image)) return null;
  const lacking = nodes.filter((on) => {
    const images = facts.hosts.get(on)?.images;
    return images?.is === 'known' && images.value?.includes(image) !== true;
  });
  if (lacking.length === 0) return null;
  const message = `the bundle holds no image ${image}, with which ${joinWords(lacking)} would enforce NetworkPolicies`;
  const action = `Run the bundle’s keelson bundle create again with --image ${image}. Or do without NetworkPolicies: set spec.network.cni.networkPolicies to false.`;
  return finding('check.images', 'error', message, { action });
}

/** Whether the node still has the iptables rules of keelson's kube-router, although cluster.yaml has switched it off. They would block traffic until a reboot. */
export function hasOldPolicyRules({ desired, facts }: View, on: HostId): boolean {
  const node = facts.hosts.get(on)?.node;
  const isOff = desired.podNetwork.isFlannel && policiesImage(desired.config) === undefined;
  return isOff && node?.is === 'known' && node.value?.policyRules === true;
}
