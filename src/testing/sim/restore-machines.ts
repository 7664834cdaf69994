import { createHash } from 'node:crypto';
import { type HostId, hostId } from '../../model/ids.ts';
import { type SimFile, SimMachine } from './machine.ts';
import { podsIn } from './pod-cgroups.ts';
import type { RecordedFile, RecordedMachine, RecordedText, RecordedUnit } from './recorded.ts';
import { reload, type SimUnit } from './systemd.ts';

const KUBELET = 'kubelet.service';

/** Decodes a recorded text, and resolves a reference to an earlier one. `place` is the name by which later texts can refer to this one. */
type Read = (text: RecordedText, place: string) => string;

/** Loads the recorded state into the machines. Fields that are not in the recording keep their values. */
export function restoreMachines(
  machines: Map<HostId, SimMachine>,
  recorded: Readonly<Record<string, RecordedMachine>>,
): void {
  const known = new Map<string, string>();
  const read: Read = (text, place) => {
    if (typeof text === 'object' && 'sameAs' in text) {
      const same = known.get(text.sameAs);
      if (same === undefined) throw new Error(`${place} is the same as ${text.sameAs}, which is not there`);
      return same;
    }
    const whole = typeof text === 'string' ? text : text.join('\n');
    known.set(place, whole);
    return whole;
  };
  for (const [name, one] of Object.entries(recorded)) {
    const id = hostId(name);
    const machine = machines.get(id) ?? new SimMachine(id, one.address, one.machineId);
    machines.set(id, machine);
    restoreMachine(machine, one, read);
  }
}

function restoreMachine(machine: SimMachine, recorded: RecordedMachine, read: Read): void {
  const { id } = machine;
  const files = Object.entries(recorded.files).map(
    ([path, file]) => [path, fileOf(file, `${id}:${path}`, read)] as const,
  );
  const units = Object.entries(recorded.units).map(
    ([name, unit]) => [name, unitOf(unit, `${id}:${name}`, read)] as const,
  );
  machine.restore(new Map(files), new Map(units));
  reload(machine);
  for (const [name, { loaded }] of units)
    if (loaded !== null) machine.units.set(name, { ...(machine.units.get(name) as SimUnit), loaded });
  const kubelet = machine.units.get(KUBELET);
  if (kubelet?.state === 'active') {
    const [config = ''] = kubelet.readAtStart.values();
    machine.units.set(KUBELET, { ...kubelet, podsIn: podsIn(machine, config) });
  }
  machine.machineId = recorded.machineId;
  machine.boots = recorded.boots;
  machine.images = new Set(recorded.images);
  machine.held = new Set(recorded.heldPackages);
  machine.sysctls = new Map(Object.entries(recorded.sysctls));
  for (const [name, state] of Object.entries(recorded.modules ?? {})) machine.modules.set(name, state);
  machine.stamps = new Map(Object.entries(recorded.largeFiles));
  machine.fence = recorded.lock.fence;
  machine.holder = recorded.lock.holder;
  machine.last = recorded.lock.last;
  machine.transients = recorded.transientUnits.map((unit) => ({ ...unit }));
  machine.founding = recorded.foundingEtcd ?? null;
}

function fileOf(recorded: RecordedFile, place: string, read: Read): SimFile {
  const { type = 'file', content: text = '', ...rest } = recorded;
  const content = read(text, place);
  const isFile = type === 'file';
  return {
    type,
    content,
    sha256: isFile ? createHash('sha256').update(content).digest('hex') : '',
    size: isFile ? Buffer.byteLength(content) : 4096,
    ...rest,
  };
}

function unitOf(recorded: RecordedUnit, place: string, read: Read): SimUnit {
  const { readAtStart = {}, loaded, ...rest } = recorded;
  const texts = Object.entries(readAtStart).map(([path, text]) => [path, read(text, `${place} ${path}`)] as const);
  return { ...rest, readAtStart: new Map(texts), loaded: loaded === undefined ? null : read(loaded, place) };
}
