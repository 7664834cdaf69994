import { posix } from 'node:path';
import type { Node } from '../../desired/nodes.ts';
import { readEtcd } from '../../facts/etcd.ts';
import { readKube } from '../../facts/kube.ts';
import { machineProbe } from '../../facts/machine.ts';
import { askFact } from '../../facts/probe.ts';
import { unitsProbe } from '../../facts/services.ts';
import { imagesProbe } from '../../facts/software.ts';
import type { Fact, View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { HostId } from '../../model/ids.ts';
import { sanitizedLine } from '../../model/text.ts';
import { tryKubelet } from '../../ports/commands/upgrade/other-version.ts';
import type { StepContext } from '../../ports/step-context.ts';
import { hasForeignKubelet } from '../../state/adoption/adopted.ts';
import { unhealthyInstances } from '../../state/control-plane/component-health.ts';
import { memberHealth } from '../../state/etcd/member-health.ts';
import { notJoined } from '../../state/etcd/new-member.ts';
import { factIfKnown } from '../../state/fact.ts';
import { KUBELET_FLAG_FILES } from '../../state/nodes/kubelet-flags.ts';
import { drainNode } from '../drain/drain-node.ts';
import { resignLeadership } from '../etcd/leadership.ts';

/** Returns the machine's node if it has to be drained before a reboot; undefined when the machine is not a node, or is the only node. */
export function nodeToDrain({ desired }: View, on: HostId): Node | undefined {
  return desired.nodes.length > 1 ? desired.nodes.find(({ host }) => host === on) : undefined;
}

/**
 * Prepares a machine for its reboot: drains its node, and transfers etcd's leadership to another member. The drain may take a long time, so the health of the
 * other machines is checked again afterwards. If the machine cannot reboot safely, its node is uncordoned and the function rejects.
 */
export async function prepareReboot(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const check = async (): Promise<void> => {
    const now = await refreshView(ctx, view, on);
    const why = whyNeeded(now, on);
    if (why !== null)
      throw new KeelsonError('safety.others-unhealthy', `${on} cannot reboot now: ${why}`, {
        host: on,
        action:
          'Repair that etcd member or API server first: keelson status shows its state. Then run the same command again.',
      });
    await resignLeadership(ctx, now, on);
  };
  if (!view.desired.nodes.some(({ host }) => host === on)) return check();
  await tryKubeletFlags(ctx, view, on);
  await drainNode(ctx, view, on, { purpose: 'reboot', evicts: nodeToDrain(view, on) !== undefined, check });
}

/** Rejects if the kubelet would refuse its flags at its next start. Somebody may have edited them while it ran. */
async function tryKubeletFlags(ctx: StepContext, view: View, on: HostId): Promise<void> {
  const path = factIfKnown(view.facts, on, 'tools')?.get('kubelet')?.path;
  if (path === undefined || hasForeignKubelet(view, on)) return;
  const { stdout, stderr } = await ctx.host.run(tryKubelet(posix.dirname(path), []), ctx.signal);
  const refused = /failed to parse kubelet flag: ([^\n]*?)"?$/m.exec(`${stdout}\n${stderr}`)?.[1];
  if (refused === undefined) return;
  const message = `the kubelet on ${on} would not start after a reboot: ${sanitizedLine(refused)}`;
  const action = `On ${on}, correct that flag in ${KUBELET_FLAG_FILES}. Then run the same command again.`;
  throw new KeelsonError('check.next-boot', message, { host: on, action });
}

/** Returns the view with fresh facts about etcd and Kubernetes. */
export async function refreshCluster(ctx: StepContext, { desired, facts }: View): Promise<View> {
  const [etcd, kube] = await Promise.all([
    readEtcd(desired, ctx.etcd, ctx.signal),
    readKube(desired, ctx.kube, ctx.signal),
  ]);
  return { desired, facts: { ...facts, etcd: known(ctx, etcd), kube: known(ctx, kube) } };
}

/** Returns the view with fresh facts about etcd, Kubernetes, and this machine's system, systemd units and images. */
export async function refreshView(ctx: StepContext, view: View, on: HostId): Promise<View> {
  const { desired } = view;
  const [{ facts }, machine, units, images] = await Promise.all([
    refreshCluster(ctx, view),
    askFact(ctx.host, machineProbe, desired, ctx.signal),
    askFact(ctx.host, unitsProbe, desired, ctx.signal),
    askFact(ctx.host, imagesProbe, desired, ctx.signal),
  ]);
  const host = facts.hosts.get(on);
  const fresh = { machine: known(ctx, machine), units: known(ctx, units), images: known(ctx, images) };
  const hosts = host === undefined ? facts.hosts : new Map(facts.hosts).set(on, { ...host, ...fresh });
  return { desired, facts: { ...facts, hosts } };
}

function known<T>({ clock }: StepContext, value: T): Fact<T> {
  return { is: 'known', value, at: clock.now().toISOString() };
}

/** Returns why the machine must not be stopped now: another etcd member or API server is unhealthy. Returns null when it can be stopped. */
export function whyNeeded(view: View, on: HostId): string | null {
  return whyMemberNeeded(view, on) ?? whyServerNeeded(view, on);
}

/** Returns why etcd cannot spare the machine's member now; null when it can. */
export function whyMemberNeeded(view: View, on: HostId): string | null {
  const { members } = view.desired;
  if (!members.some(({ host }) => host === on)) return null;
  for (const { host } of besides(view, on, members)) {
    const ill = memberHealth(view, host);
    if (ill !== null) return `the member of etcd on ${host} is not healthy: ${ill}`;
  }
  return null;
}

function whyServerNeeded(view: View, on: HostId): string | null {
  const [down] = view.desired.controlPlanes.has(on)
    ? besides(view, on, unhealthyInstances(view, 'kube-apiserver'))
    : [];
  return down === undefined ? null : `the API server on ${down.host} is not ready: ${down.why}`;
}

/**
 * Returns the entries of `all` for machines other than `on`. Machines that have not joined yet are left out too, because the cluster does not depend on them.
 * If an apply also upgrades the cluster, they join only after that upgrade.
 */
function besides<T extends { host: HostId }>(view: View, on: HostId, all: readonly T[]): readonly T[] {
  const ignored = [on, ...notJoined(view)];
  return all.filter(({ host }) => !ignored.includes(host));
}
