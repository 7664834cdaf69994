import type { SetMemberReport } from '../../../operations/etcd-cluster/member-status.ts';
import type { EtcdClusterStatus } from '../../../operations/etcd-cluster/status.ts';
import { bearsText, sizeOf } from '../human/etcd-cluster-status.ts';
import { bytes } from '../human/text.ts';
import { html } from './html.ts';
import { machinesPicture, type Tile } from './machines.ts';
import { page } from './page.ts';
import { entries, entry, findingsSection, section, table, voterDots } from './parts.ts';
import { isAboutBackups } from './status.ts';
import { backupRow, type Dated, timeLine } from './time-line.ts';
import type { Toned } from './tone.ts';

/** Returns the HTML report of an EtcdCluster. The time is passed as `at`, because the status has no timestamp. */
export function setStatusPage(report: EtcdClusterStatus, at: string): string {
  const { cluster, namespace, exists, founded, quorum, members, certificates, backup, findings } = report;
  const first = findings.find(({ severity }) => severity !== 'info');
  const ends = certificates.map(
    ({ name, ready, notAfter, problem }): Dated => ({
      title: `Certificate ${name}`,
      detail: problem ?? (ready ? 'Ready' : 'Not ready'),
      at: notAfter,
      is: 'end',
      ...(ready ? {} : { tone: 'bad' }),
    }),
  );
  return page({
    kind: 'Status',
    subject: `Cluster ${cluster}`,
    at,
    verdict: verdictOf(report),
    remarks: [
      ...(first === undefined ? [] : [`Next: ${first.action}`]),
      ...(exists && !founded ? ['The bootstrap has not finished.'] : []),
    ],
    facts: [
      ['Kind', 'etcd on Kubernetes'],
      ['Namespace', namespace],
      ['Members', exists && quorum.members],
    ],
    body: [
      findingsSection('Findings', findings),
      exists && [
        section('Members', [
          html`<p class="quorum">${voterDots({ all: quorum.members, up: quorum.ready, needed: quorum.needed })}<span>etcd’s quorum: ${quorum.ready} of ${quorum.members} members ready, ${quorum.needed} needed</span></p>`,
          machinesPicture(members.map(tileOf), quorum.needed, 'pod'),
          entries(members.flatMap(({ pod, problem }) => (problem === null ? [] : entry('bad', `${pod}: ${problem}`)))),
        ]),
        timeLine([backupRow(backup, findings.some(isAboutBackups)), ...ends], at),
        section('Data', table(COLUMNS, members)),
      ],
    ],
  });
}

const COLUMNS: Parameters<typeof table<SetMemberReport>>[0] = [
  ['Member', ({ pod }) => html`<b>${pod}</b>`],
  ['Database', ({ etcd }) => (etcd === null ? null : bytes(etcd.dbSizeBytes))],
  ['Revision', ({ etcd }) => etcd?.revision],
  ['Volumes', ({ volumes }) => volumes.map(sizeOf).join(' + ') || null],
  ['Settings', ({ current }) => (current ? 'current' : 'older')],
];

function verdictOf({ exists, healthy, quorum, findings }: EtcdClusterStatus): Toned {
  if (!exists && findings.length === 0) return { text: 'there is none yet', tone: 'plain' };
  const text = `${healthy ? 'healthy' : 'not healthy'}, ${quorum.ready} of ${quorum.members} members ready; ${bearsText(quorum)}`;
  return { text, tone: healthy ? 'good' : 'bad' };
}

function tileOf({ pod, node, zone, ready, etcd }: SetMemberReport): Tile {
  return {
    name: pod,
    place: node === null ? null : `on ${node}`,
    zone,
    roles: [etcd?.leader === true ? 'etcd leader' : 'etcd member'],
    versions: etcd === null ? [] : [`etcd ${etcd.version}`],
    state: ready ? { text: 'ready', tone: 'good' } : { text: 'not ready', tone: 'bad' },
    vote: ready ? 'counts' : 'down',
  };
}
