import type { Finding } from '../../model/finding.ts';
import { finding } from '../../model/finding.ts';
import { machineFacts, rebootInProgress, requestAge, unknownReboots } from '../../state/nodes/reboot.ts';
import { joinWords, sanitizedLine } from '../text.ts';
import type { StatusCheck } from './types.ts';

/** Finds machines whose operating system requests a reboot. Also reports an interrupted `keelson reboot`. */
export const reboots: StatusCheck = ({ view, locks }) => {
  const asking = view.desired.machines.flatMap(({ id: host }): Finding[] => {
    const packages = machineFacts(view, host)?.rebootFor;
    if (packages === undefined) return [];
    const why = packages.length === 0 ? '' : ` for ${joinWords(packages.map(sanitizedLine))}`;
    return [finding('status.reboot-asked', 'info', `${host} asks for a reboot${why}`, { host })];
  });
  asking.push(...unknownReboots(view, 'info'));
  const request = rebootInProgress(view);
  // The reboot does not count as interrupted while a run holds the cluster lock, because that run may be performing it.
  if (request === null || locks.some(({ isDead }) => !isDead)) return asking;
  const { of, boots } = request;
  const left = view.desired.machines.flatMap(({ id }) => (machineFacts(view, id)?.bootId === boots[id] ? [id] : []));
  const what = left.length === 0 ? 'all its machines have booted' : `${joinWords(left)} did not reboot yet`;
  const words = of === 'all' ? ' --all' : of === 'asked' ? '' : ` ${of.replaceAll(',', ' ')}`;
  const action = `Run keelson reboot${words}: it resumes where it has stopped.`;
  return [
    ...asking,
    finding('status.reboot-left', 'info', `a reboot${requestAge(view, request)} was interrupted: ${what}`, { action }),
  ];
};
