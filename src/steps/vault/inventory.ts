import { asWritten } from '../../config/defaults.ts';
import { configDigest } from '../../config/digest.ts';
import { nodeKubeletSettings } from '../../desired/hardening.ts';
import { kubeadmClusterOf } from '../../desired/kubeadm-cluster.ts';
import { podNetworkName } from '../../desired/pod-network.ts';
import type { DesiredMachine, Leaving } from '../../desired/types.ts';
import { appliedInventory } from '../../facts/inventory.ts';
import type { View } from '../../facts/types.ts';
import { canonicalJson } from '../../model/canonical-json.ts';
import type { HostId } from '../../model/ids.ts';
import { withoutSecretFields } from '../../model/redact.ts';
import { parseCertificate } from '../../model/x509.ts';
import type { AppliedSettings, Inventory, InventoryHost, InventorySettings, Vault } from '../../ports/vault.ts';
import { securityFlags, unrecordedFlags } from '../../state/adoption/security-flags.ts';
import { factIfKnown } from '../../state/fact.ts';
import { appliedSince, lastApplied } from '../../state/last-applied.ts';
import { hasLeft } from '../../state/nodes/leaving-machine.ts';
import { workersBehind } from '../../state/software/workers-behind.ts';
import { verdictFor } from '../lib/compare.ts';
import { optionalHosts, wordParam } from '../lib/params.ts';
import { type Change, defineStep } from '../lib/types.ts';
import { recordOf } from './record-of.ts';

interface Params {
  forget: readonly HostId[];
  keep: boolean;
  trial: string | undefined;
}

/**
 * Records the applied configuration in the vault. A later apply compares cluster.yaml with this record, and refuses the kinds of change that keelson does not
 * support yet.
 */
export const inventory = defineStep<Params, { forget?: string; settings?: 'keep'; trial?: string }>({
  kind: 'inventory',
  risk: 'safe',
  /**
   * `forget` lists the machines to remove from the inventory. A listed machine is kept if it has not left the cluster yet.
   * `settings: keep` leaves the recorded node settings unchanged, and records no new machines. The planner sets it when the cluster's state could not be read,
   * because such a plan changes no node's settings and adds no machine.
   * `trial` is the version that the control planes run as a trial after this plan.
   */
  parse: (params) => {
    const { settings, trial, ...rest } = Object(params) as Record<string, unknown>;
    const keep = settings !== undefined && wordParam({ settings }, 'settings', ['keep']) === 'keep';
    return {
      forget: optionalHosts(rest, 'forget').forget ?? [],
      keep,
      trial: typeof trial === 'string' ? trial : undefined,
    };
  },
  title: () => 'record in the vault what was applied',
  reads: () => ['vault'],
  judge: ({ forget, keep, trial }, view) => {
    const { vault } = view.facts;
    if (vault.is === 'unknown' || vault.value.is !== 'open')
      return verdictFor([{ summary: 'record machines and settings' }]);
    const { inventory: old, identity } = vault.value;
    if (old === undefined) return verdictFor([{ summary: 'record machines and settings' }]);
    const changes: Change[] = leavingOf(view, forget).map(({ host, replaced }) => ({
      summary: replaced ? `forget the old machine of ${host}` : `forget ${host}, and its host key`,
    }));
    if (identity.etcd.restoredOn !== undefined) changes.push({ summary: 'record that etcd has all its members again' });
    if (old.configDigest !== configDigest(view.desired.config))
      changes.push({ summary: 'record the changed configuration' });
    else if (view.desired.nodes.length > 0 && !isRecorded(vault.value, view, keep))
      changes.push({ summary: 'record the settings applied to the nodes' });
    if (old.trial?.version !== trial)
      changes.push({ summary: trial === undefined ? 'record the end of the trial' : `record the trial of ${trial}` });
    // The inventory keeps the entry of a replaced machine until that machine has been removed from the cluster.
    const isHeld = (id: HostId): boolean =>
      view.desired.leaving.some(({ host, replaced }) => replaced && host === id && !forget.includes(id));
    for (const { id } of recorded(view, keep).filter((machine) => !isHeld(machine.id))) {
      const fact = factIfKnown(view.facts, id, 'machine');
      const known = old.hosts.find((h) => h.name === id);
      if (fact !== undefined && known?.machineId !== fact.machineId)
        changes.push({ summary: `record the machine of ${id}` });
      else if (fact !== undefined && known?.destroyed) changes.push({ summary: `record that ${id} is back` });
    }
    return verdictFor(changes);
  },
  apply: async ({ forget, keep, trial }, ctx, view) => {
    const gone = leavingOf(view, forget).filter((leaving) => hasLeft(view, leaving));
    const wanted = inventoryOf(view, recorded(view, keep), gone, ctx.clock.now().toISOString());
    const told = wantedSettings(view, keep);
    const settings = told === null || view.desired.nodes.length === 0 ? {} : { settings: told };
    const before = appliedInventory(view)?.trial;
    const since = before !== undefined && before.version === trial ? before.since : wanted.appliedAt;
    const tried = trial === undefined ? {} : { trial: { version: trial, since } };
    await ctx.vault.saveInventory({ ...wanted, ...settings, ...tried }, asWritten(view.desired.config));
    const joining = joiningBefore(view);
    if (joining.length > 0) await ctx.vault.saveJoining(stillJoining(joining, wanted, gone));
    if (!keep && canonicalJson(stillTold(view)) !== canonicalJson(appliedSince(view)))
      await ctx.vault.saveTold(stillTold(view));
    await forgetHostKeys(ctx.vault, view, gone, wanted.hosts);
  },
});

/** Removes the host keys of addresses that `hosts`, the new inventory, no longer has. This comes last, because keelson needs the keys while machines are leaving. */
export async function forgetHostKeys(
  vault: Pick<Vault, 'forgetHostKeys'>,
  view: View,
  gone: readonly Leaving[],
  hosts: readonly InventoryHost[],
): Promise<void> {
  const recordedNow = addressesOf(hosts);
  const former = addressesOf(beforeOf(view)).filter((address) => !recordedNow.includes(address));
  const known = new Set([...gone.map(({ address }) => address), ...former]);
  const forgotten = [...known].filter((address) => !isStillUsed(view, address));
  if (forgotten.length > 0) await vault.forgetHostKeys(forgotten);
}

/**
 * Returns the machines that the unfinished first apply has started to set up, but that cluster.yaml no longer lists. They are removed only after the cluster is
 * complete.
 */
export function unlistedIn(view: View): readonly HostId[] {
  if (appliedInventory(view) !== undefined) return [];
  return joiningBefore(view)
    .map(({ name }) => name)
    .filter((name) => !view.desired.machines.some(({ id }) => id === name));
}

function addressesOf(hosts: readonly InventoryHost[]): readonly string[] {
  return hosts.flatMap(({ address, ssh }) => (ssh?.address === undefined ? [address] : [address, ssh.address]));
}

/** Whether a machine in cluster.yaml has this address, or is reached through it. */
function isStillUsed({ desired }: View, address: string): boolean {
  const { hosts } = desired.config.spec;
  return hosts.some(
    (host) =>
      host.address === address || host.ssh.address === address || host.ssh.proxyJump?.includes(address) === true,
  );
}

/**
 * Returns the node settings to record. While a worker is skipped, the previous kubelet and kube-proxy settings stay in the record. That worker may still
 * have settings that were removed from the other nodes, and keelson needs the record to remove them when the worker returns.
 */
function wantedSettings(view: View, keep: boolean): InventorySettings | null {
  const before = lastApplied(view);
  if (keep) return before;
  const now = settingsOf(view);
  if (!skipsWorkers(view)) return now;
  return { ...now, kubelet: before?.kubelet ?? {}, kubeProxy: before?.kubeProxy ?? {} };
}

/** Whether some workers do not get the kubelet's settings now, because they are unreachable or still have another version. */
function skipsWorkers(view: View): boolean {
  return view.desired.away.length > 0 || workersBehind(view).size > 0;
}

/**
 * Returns the machines to record in the inventory. `keep` means that the cluster's state could not be read, so no machine has joined. New machines are then
 * left out, because other steps assume that a recorded machine belongs to the cluster.
 */
function recorded(view: View, keep: boolean): readonly DesiredMachine[] {
  const before = beforeOf(view);
  const { machines } = view.desired;
  return keep && before.length > 0 ? machines.filter(({ id }) => before.some(({ name }) => name === id)) : machines;
}

/** Returns the inventory. A leaving machine stays in the inventory until the cluster has no trace of that machine. */
function inventoryOf(
  view: View,
  machines: readonly DesiredMachine[],
  gone: readonly Leaving[],
  appliedAt: string,
): Inventory {
  const { desired } = view;
  const { spec } = desired.config;
  const reboot = appliedInventory(view)?.reboot;
  return {
    clusterUid: desired.cluster.uid ?? '',
    appliedAt,
    configDigest: configDigest(desired.config),
    kubernetesVersion: spec.kubernetesVersion,
    ...(view.desired.drains && view.desired.nodes.length > 0 ? { drains: true as const } : {}),
    hosts: [...machines.map((machine) => hostOf(view, machine, gone)), ...otherHosts(view, gone)],
    ports: spec.etcd.ports,
    dataDir: spec.etcd.dataDir,
    algorithm: spec.pki.algorithm,
    ...(reboot === undefined ? {} : { reboot }),
    caFingerprint256: desired.caCertificate === null ? '' : parseCertificate(desired.caCertificate).fingerprint256,
  };
}

/** Returns the joining machines that are not in the inventory yet, and have not left either. */
function stillJoining(
  joining: readonly InventoryHost[],
  { hosts }: Inventory,
  gone: readonly Leaving[],
): readonly InventoryHost[] {
  const isSame = (host: InventoryHost, { name, machineId }: InventoryHost): boolean =>
    host.name === name && host.machineId === machineId;
  return joining.filter(
    (one) =>
      !hosts.some((host) => isSame(host, one)) &&
      !gone.some(({ host, machineId }) => host === one.name && machineId === one.machineId),
  );
}

function hostOf(view: View, machine: DesiredMachine, gone: readonly Leaving[]): InventoryHost {
  const { id } = machine;
  const former = view.desired.leaving.find(({ host, replaced }) => replaced && host === id);
  const before = beforeOf(view).find(({ name }) => name === id);
  return former !== undefined && before !== undefined && !gone.includes(former) ? before : recordOf(view, machine);
}

/** Returns the recorded machines that have yet to leave, and the unreachable workers. */
function otherHosts(view: View, gone: readonly Leaving[]): readonly InventoryHost[] {
  const { leaving, away } = view.desired;
  const left = new Set(gone.map(({ host }) => host));
  const still = new Set([
    ...leaving.filter(({ replaced }) => !replaced).map(({ host }) => host),
    ...away.map(({ id }) => id),
  ]);
  return beforeOf(view).filter(({ name }) => still.has(name) && !left.has(name));
}

function beforeOf({ facts: { vault } }: View): readonly InventoryHost[] {
  return vault.is === 'known' && vault.value.is === 'open' ? (vault.value.inventory?.hosts ?? []) : [];
}

export function joiningBefore({ facts: { vault } }: View): readonly InventoryHost[] {
  return vault.is === 'known' && vault.value.is === 'open' ? (vault.value.joining ?? []) : [];
}

function leavingOf({ desired }: View, forget: readonly HostId[]): readonly Leaving[] {
  return desired.leaving.filter(({ host }) => forget.includes(host));
}

/**
 * Returns the unfinished changes that the vault's file `told.json` must still record after an apply. These are the settings of skipped workers, and the
 * security flags that have yet to be removed.
 */
function stillTold(view: View): AppliedSettings | null {
  const { retired } = securityFlags(view);
  const since = skipsWorkers(view) ? appliedSince(view) : null;
  if (since === null && retired.length === 0) return null;
  return {
    kubelet: since?.kubelet ?? {},
    kubeProxy: since?.kubeProxy ?? {},
    ...(retired.length > 0 && { flags: retired }),
  };
}

function isRecorded({ told }: { told?: AppliedSettings }, view: View, keep: boolean): boolean {
  if (keep) return true;
  const settings = lastApplied(view);
  const isTold = (told === undefined || stillTold(view) !== null) && unrecordedFlags(view).length === 0;
  return isTold && settings !== null && canonicalJson(settings) === canonicalJson(wantedSettings(view, keep));
}

export function settingsOf({ desired }: Pick<View, 'desired'>): InventorySettings {
  const { spec } = desired.config;
  return {
    kubelet: withoutSecretFields(nodeKubeletSettings(desired.config)),
    kubeProxy: withoutSecretFields(spec.kubeProxy),
    certSANs: kubeadmClusterOf(desired.config).apiServer.certSANs,
    cni: podNetworkName(desired.config),
    criSocket: desired.criSocket,
  };
}
