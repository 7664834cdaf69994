import { paths } from '../../desired/paths.ts';
import { KUBELET } from '../../desired/units.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { TraitsFact, UnitFacts, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { hasMark } from '../../model/mark.ts';
import { parsedFields } from '../../render/fields.ts';
import { flagsOf, flagValue } from '../../render/flags.ts';
import { factIfKnown, textOn } from '../fact.ts';
import { isKnownMachine } from '../nodes/known-machine.ts';

// These functions detect what the owner of an adopted cluster has set up. If keelson could not read something from a machine, they treat it as not set up.

export function isAdopted({ desired }: View): boolean {
  return desired.cluster.adoptedAt !== undefined;
}

/** Whether the machine already works in an adopted cluster, so that keelson need not prepare it. */
export function isAdoptedMachine(view: View, on: HostId): boolean {
  if (!isAdopted(view)) return false;
  // The vault gets its list of machines (the inventory) only at the end of the adoption. Until then, every machine counts as part of the cluster. The exception
  // is the restore of a backup: in that case no machine counts.
  return appliedInventory(view) === undefined ? view.desired.cluster.seed === null : isKnownMachine(view, on);
}

export function traitsOn({ facts }: View, on: HostId): TraitsFact | null {
  return factIfKnown(facts, on, 'traits') ?? null;
}

export function unitOn({ facts }: View, on: HostId, name: string): UnitFacts | undefined {
  return factIfKnown(facts, on, 'units')?.get(name);
}

/** Whether the kubelet of an adopted node ignores kubeadm's flags or kubeadm's configuration file. */
export function hasForeignKubelet(view: View, on: HostId): boolean {
  if (!isAdopted(view) || !view.desired.nodes.some(({ host }) => host === on)) return false;
  // A machine that joins has keelson's unit before it has kubeadm's drop-in.
  if (hasMark(textOn(view, on, paths.kubeletUnit)) && textOn(view, on, paths.kubeadmDropIn) === undefined) return false;
  return ignoresKubeadm(unitOn(view, on, KUBELET));
}

export function ignoresKubeadm(kubelet: UnitFacts | undefined): boolean {
  const { execStart = '', argv = [] } = kubelet ?? {};
  const config = flagValue(flagsOf(argv), 'config') ?? paths.nodeKubeletConfig;
  return config !== paths.nodeKubeletConfig || (execStart !== '' && !execStart.includes('KUBELET_KUBEADM_ARGS'));
}

/** Returns the container runtime's socket that a machine's kubelet names; undefined if it names none. */
export function runtimeSocketOn(view: View, on: HostId): string | undefined {
  const socket =
    flagValue(flagsOf(unitOn(view, on, KUBELET)?.argv ?? []), 'container-runtime-endpoint') ||
    parsedFields(textOn(view, on, paths.nodeKubeletConfig) ?? '')?.containerRuntimeEndpoint;
  return typeof socket === 'string' && socket !== '' ? socket : undefined;
}

/** Whether a machine of an adopted cluster runs its pods with another runtime than containerd, so that `ctr` cannot reach them. */
export function hasOtherRuntime(view: View, on: HostId): boolean {
  return isAdopted(view) && !(runtimeSocketOn(view, on) ?? view.desired.criSocket).includes('containerd');
}
