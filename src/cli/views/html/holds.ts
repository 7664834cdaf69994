import type { Hold } from '../../../operations/report-types.ts';
import { type Content, html } from './html.ts';
import { nameList } from './machines.ts';
import { entries, entry, section } from './parts.ts';

export function holdsSection(holds: readonly Hold[]): Content {
  const all = holds.map(({ name, hosts, what, blocks, lift }) =>
    entry('plain', [
      html`<p><b>${name}</b>: ${what}</p>`,
      hosts.length > 0 && nameList(hosts),
      html`<p>Blocks: ${blocks.join(', ')}.</p><p>To lift it: ${lift}</p>`,
    ]),
  );
  const about = 'keelson keeps what cluster.yaml cannot express, and refuses the operations that would lose it.';
  return all.length > 0 && section('Holds', entries(all), about);
}
