import type { InspectedFinding, InspectedMachine, Inspection, Topic } from '../../../operations/unmanaged/inspect.ts';
import { afterVerdict, borrowedText, gapsOf, subjectOf, summaryOf, titles, verdictOf } from '../human/inspection.ts';
import { certificateRows, certificatesSection } from './certificates.ts';
import { type Content, type Html, html } from './html.ts';
import { machinesPicture, type Tile } from './machines.ts';
import { page } from './page.ts';
import { entries, entry, nextAction, section } from './parts.ts';
import { supportRows, timeLine } from './time-line.ts';

const TONES = { error: 'bad', warning: 'warn', unknown: 'warn', good: 'good', info: 'plain' } as const;

export function inspectionPage(report: Inspection): string {
  const { at, healthy, topics, machines, versions } = report;
  const overview = topics.map((topic) =>
    entry(TONES[topic.is], html`<p><b>${titles[topic.id][0]}:</b> ${summaryOf(topic)}</p>`),
  );
  // The kubelets renew their own certificates, so those are left out of the time line.
  const dated = report.certificates.filter(({ kind }) => kind !== 'kubelet' && kind !== 'unverified');
  return page({
    kind: 'Inspection',
    subject: subjectOf(report),
    at,
    verdict: {
      text: verdictOf(report),
      tone: !healthy ? 'bad' : topics.every(({ is }) => is === 'good') ? 'good' : 'warn',
    },
    remarks: [...afterVerdict(report), borrowedText(report)],
    facts: [],
    body: [
      section('Overview', entries(overview)),
      topics.map(topicSection),
      section('Machines', machinesPicture(machines.map(tileOf), 0)),
      timeLine([...certificateRows({ certificates: dated }), ...supportRows(versions)], at),
      certificatesSection(report, 'All certificates'),
    ],
  });
}

function topicSection(topic: Topic): Content {
  const { id, findings } = topic;
  const gaps = gapsOf(topic).map((what) => entry('warn', html`<p><b>Not checked:</b> ${what}</p>`));
  const all = [...findings.map(findingEntry), ...gaps];
  return all.length > 0 && section(titles[id][1], entries(all));
}

function findingEntry({ severity, message, details = [], action }: InspectedFinding): Html {
  return entry(TONES[severity], [
    html`<p>${message}</p>`,
    details.map((detail) => html`<p><code>${detail}</code></p>`),
    nextAction(action),
  ]);
}

function tileOf({ name, address, role, isMember, zone, kubelet, os, unseen }: InspectedMachine): Tile {
  return {
    name,
    place: address,
    zone,
    roles: [...new Set([role.replace('-', ' '), ...(isMember ? ['etcd'] : [])])],
    versions: [kubelet, os, unseen].flatMap((text) => text ?? []),
    ...(unseen !== null && { state: { text: 'not seen', tone: 'warn' } }),
  };
}
