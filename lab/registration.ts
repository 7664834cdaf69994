import { join } from 'node:path';
import { baseDirectory } from './base-image.ts';
import { LabError } from './errors.ts';
import { withLock } from './locks.ts';
import type { LabOptions, MachineSpec } from './options.ts';
import { serverDirectory } from './own-kernel/server.ts';
import { labsDirectory } from './paths.ts';
import type { Platform } from './platform.ts';
import { identifyProcess } from './process-identity.ts';
import { checkMachineNames, type LabState, labNames, type MachineRecord, readState, writeState } from './state.ts';
import {
  assignAddresses,
  chooseFreeSubnet,
  formatSubnet,
  ipv6Twin,
  localSubnets,
  parseSubnet,
  type Subnet,
  subnetOf,
} from './subnets.ts';

/** Chooses the network and records the lab, so that no other lab chooses the same network. */
export async function register(options: LabOptions, platform: Platform): Promise<LabState> {
  return await withLock(join(labsDirectory(), '.subnets.lock'), async () => {
    const subnet = chooseSubnet(options);
    const owner = identifyProcess(process.pid);
    const state: LabState = {
      version: 1,
      name: options.name,
      subnet,
      ipv6: options.ipv6 === true,
      ...platform,
      ...(owner === undefined ? {} : { owner }),
      machines: [],
    };
    const complete = withMachines(state, options.machines);
    writeState(complete);
    return complete;
  });
}

function chooseSubnet(options: LabOptions): Subnet {
  const others = labNames()
    .filter((name) => name !== options.name)
    .flatMap((name) => readState(name)?.subnet ?? []);
  const taken = [...others, ...localSubnets()];
  const address = options.machines.find((machine) => machine.address !== undefined)?.address;
  const wanted =
    options.subnet !== undefined ? parseSubnet(options.subnet) : address !== undefined ? subnetOf(address) : undefined;
  if (wanted === undefined) return chooseFreeSubnet(taken);
  if (!taken.some(({ prefix }) => prefix === wanted.prefix)) return wanted;
  throw new LabError(
    'lab-subnet-taken',
    `${formatSubnet(wanted)} is in use on this computer.`,
    'See "lab list"; remove that lab or choose other addresses.',
  );
}

/** Returns the lab's state with more machines, which are not prepared yet. */
export function withMachines(state: LabState, specs: readonly MachineSpec[]): LabState {
  checkMachineNames([...state.machines, ...specs].map(({ name }) => name));
  const addresses = assignAddresses(state.subnet, specs, state.machines);
  const added = specs.map((spec): MachineRecord => {
    const address = addresses.get(spec.name) ?? '';
    return {
      name: spec.name,
      address,
      ...(state.ipv6 ? { address6: ipv6Twin(address) } : {}),
      ...(spec.disk === undefined ? {} : { disk: spec.disk }),
      ...(spec.kernel === undefined ? {} : { kernel: spec.kernel }),
      ...(spec.oneCpu === undefined ? {} : { oneCpu: spec.oneCpu }),
      ...(spec.userMode === undefined ? {} : { userMode: spec.userMode }),
      ...(spec.bare === undefined ? {} : { bare: spec.bare }),
      ...otherBase(state, spec),
      prepared: false,
    };
  });
  return { ...state, machines: [...state.machines, ...added] };
}

/** Throws when a machine is there already with another Debian or kernel than asked for. */
export function refuseOtherRelease(state: LabState, specs: readonly MachineSpec[]): void {
  const wrong = specs.find((spec) => {
    const existing = state.machines.find(({ name }) => name === spec.name);
    const isAsked = spec.debian !== undefined || spec.kernel !== undefined;
    return isAsked && existing !== undefined && existing.base !== otherBase(state, spec).base;
  });
  if (wrong === undefined) return;
  throw new LabError(
    'lab-differs',
    `${wrong.name} of lab "${state.name}" ${wrong.kernel === 'own' ? 'has no kernel of its own' : `is another Debian than ${wrong.debian}`}.`,
    `Remove the lab first: "lab down ${state.name}".`,
  );
}

function otherBase(state: LabState, { debian, kernel, packages }: MachineSpec): Pick<MachineRecord, 'base'> {
  const base = kernel === 'own' ? serverDirectory(packages) : baseDirectory(debian);
  return base === state.base ? {} : { base };
}
