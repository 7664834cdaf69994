import { quorumOf } from '../../../model/quorum.ts';
import type { Layout } from '../../../operations/reports/layout.ts';
import type { Demand, ProductionReport } from '../../../operations/status/production.ts';
import { silence, titles } from '../human/production.ts';
import { pluralize } from '../human/text.ts';
import { type Html, html } from './html.ts';
import { machinesPicture, tileOf } from './machines.ts';
import { page } from './page.ts';
import { badge, capital, entries, entry, section } from './parts.ts';
import { supportRows, timeLine } from './time-line.ts';
import type { Toned } from './tone.ts';

const RESULTS = {
  met: { text: 'met', tone: 'good' },
  missing: { text: 'not met', tone: 'bad' },
  yours: { text: 'for the administrator to judge', tone: 'plain' },
  unknown: { text: 'could not be judged', tone: 'warn' },
} as const satisfies Record<Demand['is'], Toned>;

export function productionPage({ cluster, at, demands, unanswered = [] }: ProductionReport, layout: Layout): string {
  const of = (is: string): number => demands.filter((one) => one.is === is).length;
  const voters = layout.machines.filter(({ isMember }) => isMember).length;
  const parts = [...Map.groupBy(demands, ({ part }) => part)];
  const result: Toned =
    of('missing') > 0
      ? { text: `${pluralize(of('missing'), 'requirement is', 'requirements are')} not met`, tone: 'bad' }
      : of('unknown') > 0
        ? { text: `${pluralize(of('unknown'), 'demand')} could not be judged`, tone: 'warn' }
        : { text: 'every requirement that keelson can check is met', tone: 'good' };
  const verdict: Toned =
    unanswered.length === 0
      ? result
      : { text: `${silence(unanswered)}; ${result.text}`, tone: result.tone === 'good' ? 'warn' : result.tone };
  return page({
    kind: 'Readiness for production',
    subject: `Cluster ${cluster}`,
    at,
    verdict,
    remarks: [
      'The requirements are those of the page “Production environment” in the documentation of Kubernetes.',
      ...(of('missing') > 0 ? ['Suggested lines for cluster.yaml belong below spec.'] : []),
    ],
    facts: [
      ...Object.entries(RESULTS).map(([is, { text }]) => [capital(text), of(is) > 0 && of(is)] as const),
      ['Kubernetes in cluster.yaml', layout.kubernetesVersion],
    ],
    body: [
      parts.map(([part, own]) => section(titles[part], entries(own.map(demandEntry)))),
      section(
        'Machines',
        machinesPicture(layout.machines.map(tileOf), quorumOf(voters)),
        `As cluster.yaml describes them. etcd needs ${quorumOf(voters)} of its ${pluralize(voters, 'voter')}.`,
      ),
      timeLine(supportRows([layout.kubernetesVersion]), at),
    ],
  });
}

function demandEntry({ id, demand, fault = demand, is, found, next }: Demand): Html {
  const result = RESULTS[is];
  return entry(result.tone, [
    html`<p class="split"><b title="${id}">${fault}</b>${badge(result)}</p><p>${found}</p>`,
    next !== undefined && html`<p class="advice quiet"><b>Next:</b> ${next}</p>`,
  ]);
}
