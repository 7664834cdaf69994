import { bringBack, type Condition, type Move } from '../../../src/model/advice.ts';
import type { HostId } from '../../../src/model/ids.ts';
import { markOf } from '../../../src/operations/undo/lacking.ts';
import type { Checkout } from '../life/desks.ts';
import { type Edit, edited } from '../life/edits.ts';
import type { Life } from '../life/life.ts';
import { deleteNode } from '../sim/fault.ts';
import { kubeadmReset } from '../sim/kubeadm-reset.ts';
import type { Shape } from '../sim/world.ts';

/** The moves that a person makes without keelson. */
export type ByHand = Exclude<Move, { is: 'run' | 'run-again' | 'restore-again' }>;

function hostsOf({ host, others = [] }: { host: HostId; others?: readonly HostId[] }): readonly HostId[] {
  return [host, ...others];
}

/** Answers what the advice leaves to the user. */
export function isTrue({ sim }: Life, condition: Condition): boolean {
  const { is, host } = condition;
  if (condition.is === 'permanently-lost') return hostsOf(condition).every((one) => sim.destroyed.has(one));
  if (is === 'has-left') return !sim.lists(host);
  const machine = sim.machines.get(host);
  // An operator without a vault may have trusted the new host key, and recorded nothing.
  const isUnrecorded = sim.vault.inventory?.hosts.some(
    ({ name, machineId, replaced }) => name === host && replaced !== true && machineId !== machine?.machineId,
  );
  // No fault takes a disk away while its machine stays.
  return is === 'reinstalled' && (machine?.hasOtherHostKey === true || isUnrecorded === true);
}

/**
 * Returns the function that makes the move; null if it is impossible, or would change nothing. While the fault `lasts`, nobody can repair a machine.
 * Throws if the simulation does not know the move.
 */
export function byHand(life: Life, move: ByHand, lasts: boolean): (() => void) | null {
  const { sim, shape } = life;
  const writing = (other: typeof shape | null) => (other === null ? null : () => life.write(other));
  const editing = (hosts: readonly HostId[], edit: (host: HostId) => Edit) =>
    writing(hosts.reduce<Shape | null>((one, host) => one && edited(one, edit(host)), shape));
  if (move.is === 'add-member')
    return writing(edited(shape, { adds: shape.nodes?.topology === 'stacked' ? 'cp' : 'etcd' }));
  if (move.is === 'copy-present-bundle')
    return writing(shape.through === undefined ? { ...shape, through: [life.applied.version ?? ''] } : null);
  if (move.is === 'get-newest-file')
    return life.hasOldFile ? () => sitDown(life, sim.desk, { ...life.newest, vault: sim.vault }) : null;
  if (move.is === 'list-for-now') return editing(move.hosts, (putsBack) => ({ putsBack }));
  if (move.is === 'revert' && move.to !== undefined)
    return () => {
      life.write({ ...shape, version: move.to as string });
      // This stands for --revert, which that advice names.
      const newest = sim.vault.applies?.log.at(-1);
      if (newest !== undefined) sim.vault.appliedHere = markOf(newest);
    };
  if (move.is === 'revert') return writing(reverted(life, move.field));
  if (move.is === 'kubectl' && move.args.slice(0, 2).join(' ') === 'delete node')
    return () => deleteNode(sim, move.args[2] ?? '');
  if (move.is === 'bring-all-back') {
    const acts = move.hosts.flatMap((host) => byHand(life, bringBack(host) as ByHand, lasts) ?? []);
    return acts.length === 0
      ? null
      : () => {
          for (const act of acts) act();
        };
  }
  if (!('host' in move)) throw new Error(`the simulation cannot ${JSON.stringify(move)}`);
  const { host } = move;
  const machine = sim.machines.get(host);
  const canRepair = !lasts && !sim.destroyed.has(host);
  switch (move.is) {
    case 'remove-host':
      return editing(hostsOf(move), (removes) => ({ removes }));
    case 'put-host-back':
      return editing(hostsOf(move), (putsBack) => ({ putsBack }));
    case 'replace-machine':
      return () => {
        sim.reinstall(host);
        sim.destroyed.delete(host);
      };
    case 'bring-back':
      return canRepair && machine?.up === false ? () => sim.powerOn(host) : null;
    case 'switch-off':
      return machine?.up === true
        ? () => {
            for (const one of hostsOf(move)) sim.destroy(one);
          }
        : null;
    case 'mount':
      return canRepair && sim.isUnmounted(host) ? () => sim.mount(host) : null;
    case 'make-writable':
      return canRepair && machine?.readOnly === true ? () => repairDisk(life, host) : null;
    case 'shell':
      if (move.command !== 'kubeadm reset') throw new Error(`the simulation cannot run ${move.command}`);
      return machine?.up === true && !machine.readOnly ? () => kubeadmReset(sim, host) : null;
  }
}

/** Goes on at a desk with this checkout. The machines keep their addresses, so keelson reaches none that the file lists with another. */
export function sitDown(life: Life, desk: string, checkout: Checkout): void {
  const { sim } = life;
  const before = [...sim.machines.values()].map((machine) => ({ machine, ...machine }));
  const isMislisted = (id: HostId, address: string): boolean =>
    sim.options.config.spec.hosts.some((host) => host.name === id && host.address !== address);
  for (const { id, address } of before) if (isMislisted(id, address)) sim.heal(id);
  sim.note(`the operator at ${desk} goes on`);
  sim.desk = desk;
  life.take(checkout);
  for (const { machine, id, address, oldAddresses } of before) {
    Object.assign(machine, { address, oldAddresses });
    if (isMislisted(id, address)) sim.cutOff(id, 'operator');
  }
}

/** fsck repairs a root file system only during a boot. */
function repairDisk({ sim }: Life, host: HostId): void {
  sim.setReadOnly(host, false);
  sim.powerOff(host, 20_000);
}

/** Returns cluster.yaml with the value that the field had at the last `apply`; null if it has that value. */
export function reverted({ shape, applied }: Pick<Life, 'shape' | 'applied'>, field: string): Shape | null {
  if (field !== 'network.cni') throw new Error(`the simulation cannot restore ${field}`);
  const { otherNetwork: _, ...rest } = shape;
  if (shape.otherNetwork === applied.otherNetwork) return null;
  return applied.otherNetwork ? { ...rest, otherNetwork: true } : rest;
}
