import { joinWords } from '../../../model/text.ts';
import type { Hold } from '../../../operations/report-types.ts';
import type { Style } from './style.ts';
import { wrap } from './text.ts';

export function holdLines(holds: readonly Hold[], style: Style, columns: number): string[] {
  if (holds.length === 0) return [];
  const lines = holds.flatMap(({ name, hosts, what, blocks, lift }) => [
    ...wrap(`${style.bold(name)}${hosts.length === 0 ? '' : ` on ${joinWords(hosts)}`}`, columns, '  '),
    ...[what, `Blocks: ${blocks.join(', ')}.`, `To lift it: ${lift}`].flatMap((text) => wrap(text, columns, '    ')),
  ]);
  return [style.bold('Holds'), ...lines, ''];
}
