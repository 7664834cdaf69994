import { neededPrograms } from '../desired/needed-programs.ts';
import type { Answer } from '../ports/answer.ts';
import { machine } from '../ports/commands/machine.ts';
import { defineProbe, keyValues, only, type RoundTrip, UnreadableFact } from './probe.ts';
import type { MachineFacts } from './types.ts';

// capabilities(7): CAP_SYS_RESOURCE is bit 24.
const CAP_SYS_RESOURCE = 1n << 24n;

export const machineProbe = defineProbe<MachineFacts>({
  commands: (desired, on) => [machine(neededPrograms(desired, on).map(({ program }) => program))],
  parse: (results, _desired, _on, trip) => machineIn(only(results), trip),
});

export function machineIn(answer: Answer, trip: RoundTrip): MachineFacts {
  const values = keyValues(answer.stdout);
  const first = (key: string): string => values.get(key)?.[0]?.trim() ?? '';
  if (first('machineId') === '' || first('clock') === '')
    throw new UnreadableFact('the machine did not report its machine ID or its time');
  const half = (trip.receivedAt - trip.sentAt) / 2;
  const capabilities = first('capabilities');
  return {
    machineId: first('machineId'),
    bootId: first('bootId'),
    hostname: first('hostname'),
    architecture: first('architecture'),
    kernel: first('kernel'),
    os: { id: unquote(first('osId')), version: unquote(first('osVersion')), name: unquote(first('osName')) },
    systemd: first('systemd'),
    cgroup: first('cgroup') === 'cgroup2fs' ? 2 : 1,
    swapKiB: Number(first('swapKiB')) || 0,
    ...(Number(first('cpus')) > 0 ? { load: Number(first('load')), cpus: Number(first('cpus')) } : {}),
    ...(values.has('readOnly') ? { readOnly: first('readOnly') } : {}),
    ...nextBoot(values),
    ...rebootOf(values),
    missingTools: values.get('missing') ?? [],
    ...(values.has('absent') ? { absentPrograms: values.get('absent') ?? [] } : {}),
    clockSkewMs: Math.round(Number(first('clock')) * 1000 - (trip.sentAt + half)),
    mayLowerOomScore: capabilities === '' || (BigInt(`0x${capabilities}`) & CAP_SYS_RESOURCE) !== 0n,
  };
}

function unquote(text: string): string {
  return text.replace(/^(["'])(.*)\1$/, '$2');
}

function nextBoot(values: ReadonlyMap<string, readonly string[]>): Pick<MachineFacts, 'bootSwap' | 'deniedModules'> {
  const bootSwap = values.get('bootSwap');
  const deniedModules = values.get('denied')?.map((line) => {
    const at = line.lastIndexOf('|');
    return { file: line.slice(0, at), module: line.slice(at + 1) };
  });
  return { ...(bootSwap === undefined ? {} : { bootSwap }), ...(deniedModules === undefined ? {} : { deniedModules }) };
}

function rebootOf(
  values: ReadonlyMap<string, readonly string[]>,
): Pick<MachineFacts, 'reboots' | 'rebootFor' | 'rebootUnknown'> {
  const rebootFor = values.get('rebootFor')?.filter((name) => name !== '');
  const rebootUnknown = values.get('rebootUnknown')?.[0];
  return {
    ...(values.has('reboots') ? { reboots: true } : {}),
    ...(rebootFor === undefined ? {} : { rebootFor }),
    ...(rebootUnknown === undefined ? {} : { rebootUnknown }),
  };
}
