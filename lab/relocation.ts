import { run } from './command.ts';
import { LabError } from './errors.ts';
import type { Lab } from './lab.ts';
import { type LabState, readState, writeState } from './state.ts';
import { chooseFreeSubnet, gatewayOf, localSubnets } from './subnets.ts';

/**
 * Cuts the power of all machines, and boots them in another network with their disks. The last number of each address stays. This computer stays in the old
 * network too, so that packets to old addresses never leave the lab's bridge. A machine that was off before stays off, and has its new address at its next boot.
 */
export async function moveToAnotherNetwork(lab: Lab): Promise<void> {
  const state = movable(lab);
  const subnet = chooseFreeSubnet([state.subnet, ...localSubnets()]);
  const off = lab.machines().flatMap((machine) => (machine.condition() === 'off' ? [machine.name] : []));
  await Promise.all(lab.machines().map((machine) => machine.powerOff()));
  await run(['ip', 'addr', 'add', `${gatewayOf(subnet)}/24`, 'dev', lab.bridge]);
  const moved = (text: string): string => text.replaceAll(`${state.subnet.prefix}.`, `${subnet.prefix}.`);
  writeState({ ...state, subnet, machines: state.machines.map((one) => ({ ...one, address: moved(one.address) })) });
  await Promise.all(
    lab.machines().map(async (machine) => {
      await machine.writeFile('/etc/resolv.conf', `nameserver ${gatewayOf(subnet)}\n`);
      if (!off.includes(machine.name)) await machine.boot();
    }),
  );
}

/** Gives a running machine another address of its network, without a reboot. */
export async function changeAddress(lab: Lab, name: string, address: string): Promise<void> {
  const state = movable(lab);
  const commands = [
    `addr del ${lab.machine(name).address}/24 dev host0`,
    `addr add ${address}/24 dev host0`,
    `route replace default via ${lab.gateway}`,
  ];
  await lab.machine(name).exec(['ip', '-batch', '-'], { stdin: `${commands.join('\n')}\n` });
  writeState({ ...state, machines: state.machines.map((one) => (one.name === name ? { ...one, address } : one)) });
}

function movable({ name }: Lab): LabState {
  const state = readState(name);
  if (state !== undefined && !state.ipv6 && state.machines.every(({ kernel }) => kernel !== 'own')) return state;
  throw new LabError(
    'lab-bad-subnet',
    `The machines of lab "${name}" cannot move.`,
    'Use a lab without IPv6 and own kernels.',
  );
}
