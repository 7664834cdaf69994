import type { View } from '../../facts/types.ts';
import { type Finding, finding, type Severity } from '../../model/finding.ts';
import { joinWords } from '../../model/text.ts';
import { factIfKnown } from '../fact.ts';

/** Reports the machines whose package of containerd is on hold, as an older keelson left it. The hold does not matter if a bundle's containerd runs instead. */
export function heldRuntime({ desired: { software, machines }, facts }: View, severity: Severity): readonly Finding[] {
  if (software.source !== 'packages' || software.runtime !== undefined) return [];
  const hosts = machines.flatMap(({ id }) => {
    return factIfKnown(facts, id, 'tools')?.get('containerd')?.held === true ? [id] : [];
  });
  const message = `containerd is on hold on ${joinWords(hosts)}, and gets no security updates`;
  return hosts.length === 0 ? [] : [finding('software.held', severity, message)];
}
