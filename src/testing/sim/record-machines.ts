import { createHash } from 'node:crypto';
import type { HostId } from '../../model/ids.ts';
import type { SimFile, SimMachine } from './machine.ts';
import type { RecordedFile, RecordedMachine, RecordedText, RecordedUnit } from './recorded.ts';
import { loadedText, needsReload, type SimUnit } from './systemd.ts';

/** Texts of at least this length are stored only once in a recording. Later occurrences refer to the first one. */
const WORTH_NAMING = 80;

type Write = (text: string, place: string) => RecordedText;

export function recordMachines(machines: ReadonlyMap<HostId, SimMachine>): Record<HostId, RecordedMachine> {
  const known = new Map<string, string>();
  const write: Write = (text, place) => {
    const sameAs = known.get(text);
    if (sameAs !== undefined) return { sameAs };
    if (text.length >= WORTH_NAMING) known.set(text, place);
    return text.includes('\n') ? text.split('\n') : text;
  };
  return Object.fromEntries([...machines].map(([id, machine]) => [id, recordMachine(machine, write)]));
}

function recordMachine(machine: SimMachine, write: Write): RecordedMachine {
  const { id, address, machineId, boots, images, held, sysctls, stamps, fence, holder, last, transients } = machine;
  if (!machine.up || transients.some(({ state }) => state === 'running')) throw new Error(`${id} is not at rest`);
  const files = [...machine.files].sort(([a], [b]) => (a < b ? -1 : 1));
  return {
    address,
    machineId,
    boots,
    files: Object.fromEntries(files.map(([path, file]) => [path, recordFile(file, `${id}:${path}`, write)])),
    units: Object.fromEntries([...machine.units].map(([name, unit]) => [name, recordUnit(machine, name, unit, write)])),
    images: [...images],
    heldPackages: [...held],
    sysctls: Object.fromEntries(sysctls),
    ...(machine.modules.size === 0 ? {} : { modules: Object.fromEntries(machine.modules) }),
    largeFiles: Object.fromEntries(stamps),
    lock: { fence, holder, last },
    transientUnits: transients,
    ...(machine.founding === null ? {} : { foundingEtcd: machine.founding }),
  };
}

function recordFile(file: SimFile, place: string, write: Write): RecordedFile {
  const { type, mode, owner, mtime, inode, content, sha256, size, program, image } = file;
  if (type !== 'file') return { type, mode, owner, mtime, inode, ...(content === '' ? {} : { content }) };
  const isLarge = sha256 !== createHash('sha256').update(content).digest('hex');
  return {
    mode,
    owner,
    mtime,
    inode,
    ...(isLarge ? { sha256, size } : { content: write(content, place) }),
    ...(program === undefined ? {} : { program }),
    ...(image === undefined ? {} : { image }),
  };
}

function recordUnit(machine: SimMachine, name: string, unit: SimUnit, write: Write): RecordedUnit {
  const { enabled, state, pid, startedAt, argv, readAtStart } = unit;
  const read = [...readAtStart].map(([path, text]) => [path, write(text, `${machine.id}:${name} ${path}`)]);
  return {
    enabled,
    state,
    pid,
    startedAt,
    argv,
    ...(read.length === 0 ? {} : { readAtStart: Object.fromEntries(read) }),
    ...(needsReload(machine, name) ? { loaded: write(loadedText(machine, name), `${machine.id}:${name}`) } : {}),
  };
}
