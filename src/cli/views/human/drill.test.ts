import { expect, it } from 'vitest';
import { finding } from '../../../model/finding.ts';
import { hostId } from '../../../model/ids.ts';
import type { DrillReport } from '../../../operations/drill/report.ts';
import { drillLines, rehearsalLines } from './drill.ts';
import { plainStyle } from './style.ts';

const view = { style: plainStyle, verbose: false };
const passed: DrillReport = {
  cluster: 'lab',
  at: '2027-01-08T17:00:00.000Z',
  passed: true,
  backup: {
    name: 'lab.backup',
    createdAt: '2027-01-08T12:00:00.000Z',
    ageSeconds: 18_000,
    etcdVersion: '3.6.5',
    databaseBytes: 2 ** 30,
  },
  targets: ['nas', 's3'],
  copy: { host: hostId('cp-0'), images: ['etcd:3.6.5-0', 'kube-apiserver:v1.34.3'], keys: 460 },
  seconds: { fetch: 25, restore: 65, read: 95, total: 189 },
  objects: 453,
  counts: { pods: 200, 'replicasets.apps': 90, events: 80, configmaps: 50, services: 20, nodes: 10, secrets: 3 },
  unread: [],
  notTested: [{ what: 'metrics.k8s.io', because: 'aggregated', why: 'another server provides this API' }],
};
const keyless = Array.from(
  { length: 22 },
  (_, n) => ({ resource: 'secrets', name: `shop/s${n}`, cause: 'key', why: 'no known key decrypts it' }) as const,
);

it('shows what a drill and a rehearsal have found', async () => {
  const unread = [{ resource: 'backup', name: 'nas', cause: 'copy', why: 'its copy is damaged' }, ...keyless] as const;
  const skipped = finding('upgrade.unrehearsed', 'warning', 'the upgrade to v1.35.4 was not rehearsed');
  const texts = [
    drillLines(passed, view),
    drillLines({ ...passed, passed: false, targets: ['s3'], unread }, view),
    rehearsalLines(
      { version: 'v1.35.4', drill: { ...passed, passed: false, targets: [], unread: keyless.slice(0, 1) } },
      view,
    ),
    rehearsalLines({ version: 'v1.35.4', skipped }, view),
  ];
  await expect(`${texts.map((lines) => lines.join('\n')).join('\n---\n')}\n`).toMatchFileSnapshot(
    '__golden__/drill.txt',
  );
});
