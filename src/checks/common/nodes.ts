import type { KubeNodeFact } from '../../facts/types.ts';
import { type Finding, finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { joinWords, sanitizedLine } from '../text.ts';

export function pressureText(node: string, pressures: readonly string[]): string {
  return `node ${node} is evicting pods, and accepts no new ones: ${joinWords(pressures.map(sanitizedLine))}`;
}

/** Reports a node that is not Ready, or is under pressure. `why` must be fit to print. */
export function nodeFindings(
  name: string,
  { ready, why, pressures }: Pick<KubeNodeFact, 'ready' | 'why' | 'pressures'>,
  details: { host: HostId; action?: string | undefined },
): Finding[] {
  if (!ready) return [finding('status.node-not-ready', 'error', `node ${name} is not Ready: ${why}`, details)];
  return pressures.length === 0
    ? []
    : [finding('status.node-pressure', 'error', pressureText(name, pressures), details)];
}
