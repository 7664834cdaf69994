import { kubeletFlagsOf } from '../../desired/kubelet.ts';
import type { Node } from '../../desired/nodes.ts';
import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import type { FileSpec } from '../../model/file.ts';
import type { HostId } from '../../model/ids.ts';
import { hasForeignKubelet } from '../adoption/adopted.ts';
import { desiredNode, liveNodeNamed } from '../cluster-view.ts';
import { factOf, newerThan, textOn } from '../fact.ts';
import { flannelAddress } from '../network/flannel-address.ts';
import { lostKubeletFiles } from './lost-kubelet-files.ts';
import { recordedKubelet } from './own-kubelet.ts';

const ARGUMENTS = /^(KUBELET_KUBEADM_ARGS=)"?(.*?)"?[ \t\r]*$/m;

/** Returns the kubelet's flags file, as edited by `change`. Returns null if that changes nothing, if the file is missing, or if kubeadm may be writing it. */
function changedFlags(
  { desired, facts }: View,
  on: HostId,
  change: (flags: string, node: Node) => string,
): FileSpec | null {
  const wanted = desired.nodes.find(({ host }) => host === on);
  const { files, node } = facts.hosts.get(on) ?? {};
  if (wanted === undefined || files?.is !== 'known' || node?.is !== 'known') return null;
  if (node.value?.kubeconfigs.has('kubelet') !== true || node.value.kubeadmPids.length > 0) return null;
  if (hasForeignKubelet({ desired, facts }, on)) return null;
  const [fact, text = ''] = [files.value.at.get(paths.kubeletFlags), files.value.text.get(paths.kubeletFlags)];
  const flags = ARGUMENTS.exec(text)?.[2];
  // Flags with quotes or backslashes are left alone: kubeadm writes none, so somebody has edited the file by hand.
  if (fact?.is !== 'file' || flags === undefined || /["'\\]/.test(flags)) return null;
  const next = change(flags, wanted);
  if (next === flags) return null;
  return {
    path: paths.kubeletFlags,
    content: text.replace(ARGUMENTS, (_line, start) => `${start}"${next}"`),
    mode: fact.mode,
  };
}

/**
 * Returns the kubelet's flags file with `--hostname-override=NODE_NAME` added, if that flag is missing. Without the flag, a kubelet uses the host name as its
 * node name. kubeadm sets the flag only if the two names differ when the node joins. But cloud-init and DHCP can change the host name at a later boot:
 * https://github.com/kubernetes/kubeadm/issues/144
 */
export function flagsWithNodeName(view: View, on: HostId): FileSpec | null {
  return changedFlags(view, on, (flags, { name }) =>
    /--hostname-override\b/.test(flags) ? flags : `${flags} --hostname-override=${name}`.trim(),
  );
}

/**
 * Returns the kubelet's `flags`, updated to match cluster.yaml: configured flags are set, and flags that cluster.yaml no longer lists are removed. Flags from
 * other sources stay. `--node-ip` is never removed.
 */
export function withOwnFlags(view: View, on: HostId, flags: readonly string[]): readonly string[] {
  const former = recordedKubelet(view, on).flags;
  const single = former.includes('node-ip') ? [['node-ip', desiredNode(view, on).address] as const] : [];
  const wanted = new Map([...single, ...kubeletFlagsOf(view.desired, on)]);
  const texts = [...wanted].map(([name, value]) => `--${name}=${value}`);
  const others = flags.filter((flag) => {
    const name = /^--([^=]+)=/.exec(flag)?.[1] ?? '';
    return texts.includes(flag) || !(wanted.has(name) || former.includes(name));
  });
  return [...others, ...texts.filter((flag) => !flags.includes(flag))];
}

/** Returns the kubelet's flags file, updated with the node's flags from cluster.yaml; null if there is nothing to change. */
export function flagsAsConfigured(view: View, on: HostId): FileSpec | null {
  return changedFlags(view, on, (flags) => withOwnFlags(view, on, flags.split(' ')).join(' '));
}

/** Whether the running kubelet lacks a flag from cluster.yaml, or still has a flag that was removed from cluster.yaml and is not set anywhere else. */
export function runsOtherFlags(view: View, on: HostId): boolean {
  const { argv = [], startedAt = 0 } = factOf(view, on, 'units').get(KUBELET) ?? {};
  const wanted = withOwnFlags(view, on, argv);
  const isUnread = newerThan(factOf(view, on, 'files'), paths.kubeletFlags, startedAt);
  // A kubelet that has started while the file was lost has no address.
  const lacksAddress = NODE_IP.test(textOn(view, on, paths.kubeletFlags) ?? '') && !NODE_IP.test(argv.join(' '));
  const isOutdated = isUnread && (wanted.length < argv.length || lacksAddress);
  return argv.length > 0 && (wanted.some((flag) => !argv.includes(flag)) || isOutdated);
}

const NODE_IP = /(?<=--node-ip=)[^\s,"]+/;
/** With these values of `--node-ip`, the kubelet chooses an address of that family itself. */
const UNSPECIFIED = ['0.0.0.0', '::'];

/**
 * Whether a node's address in cluster.yaml has changed. This is so in two cases:
 * - The vault's inventory has a different address. This lasts only until a run records the new one.
 * - The node's kubelet or flannel uses an address that the machine no longer has. Any address that the machine still has is accepted,
 *   because an administrator may have chosen it.
 */
export function hasMoved(view: View, on: HostId): boolean {
  const { address } = desiredNode(view, on);
  const before = appliedInventory(view)?.hosts.find(({ name, replaced }) => name === on && replaced !== true)?.address;
  if (before !== undefined && before !== address) return true;
  const { files, units, node } = view.facts.hosts.get(on) ?? {};
  if (files?.is !== 'known' || units?.is !== 'known' || node?.is !== 'known') return false;
  const { addresses, kubeconfigs } = node.value ?? {};
  if (addresses?.has(address) !== true || kubeconfigs?.has('kubelet') !== true) return false;
  const flags = [files.value.text.get(paths.kubeletFlags), units.value.get(KUBELET)?.argv.join(' ')];
  const used = [...flags.map((text = '') => NODE_IP.exec(text)?.[0]), flannelAddress(view, on)];
  return used.some((one) => one !== undefined && !UNSPECIFIED.includes(one) && !addresses.has(one));
}

/** Returns the kubelet's flags file with the node address from cluster.yaml, if the file has another one. The second address of a dual-stack node stays. */
export function flagsWithAddress(view: View, on: HostId): FileSpec | null {
  return changedFlags(view, on, (flags, { address }) => flags.replace(NODE_IP, address));
}

/** Returns the host name if the running kubelet wrongly uses it as its node name, and so cannot register. Otherwise returns null. */
export function wrongNodeName(view: View, on: HostId): string | null {
  const name = view.desired.nodes.find(({ host }) => host === on)?.name;
  const { machine, files, units } = view.facts.hosts.get(on) ?? {};
  if (name === undefined || machine?.is !== 'known' || files?.is !== 'known' || units?.is !== 'known') return null;
  const hostname = machine.value.hostname.toLowerCase();
  const unit = units.value.get(KUBELET);
  if (hostname === name || unit?.active !== 'active' || liveNodeNamed(view, name)?.silent !== true) return null;
  const startedWithout =
    flagsWithNodeName(view, on) !== null ||
    lostKubeletFiles(view, on).includes(paths.kubeletFlags) ||
    newerThan(files.value, paths.kubeletFlags, unit.startedAt);
  const hasFlag = unit.argv.some((arg) => arg.startsWith('--hostname-override'));
  return startedWithout && !hasFlag ? hostname : null;
}

/** The files that can add flags for a kubelet, as advice lists them. */
export const KUBELET_FLAG_FILES = `/etc/default/kubelet, /etc/sysconfig/kubelet, ${paths.kubeletFlags} or a drop-in of kubelet.service`;
