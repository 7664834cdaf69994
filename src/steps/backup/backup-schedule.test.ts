import { expect, it } from 'vitest';
import { paths } from '../../desired/paths.ts';
import { hostId } from '../../model/ids.ts';
import { filesFact, machineFacts } from '../../testing/views/facts.ts';
import { openVault, scene } from '../../testing/views/scene.ts';
import { backupSchedule } from './backup-schedule.ts';

it.each([
  ['dnf', 'apt-get install -y age openssh-client'],
  ['apt-get', 'dnf install -y epel-release && dnf install -y age openssh-clients'],
])('a machine without %s is told the command for the programs that it lacks', (missing, command) => {
  const os = { id: missing === 'dnf' ? 'debian' : 'rocky', version: '9.6', name: '' };
  const { view } = scene({
    spec: '  backup: { schedule: 6h, to: [{ kind: ssh, url: "backup@10.0.0.9:/srv/etcd" }] }',
    software: { source: 'preinstalled' },
    vault: openVault('founded'),
    facts: { all: { machine: machineFacts({ os, missingTools: [missing], absentPrograms: ['age', 'sftp'] }) } },
  });
  expect(backupSchedule.bind({}, hostId('etcd-0')).judge(view)).toMatchObject({
    waits: 'alone',
    finding: { code: 'backup.program', action: `On etcd-0, run: ${command}` },
  });
});

it('credentials leave the machine with their target', () => {
  const secret = { content: '', mode: '600' };
  const files = ['ssh', 's3-1', 's3-2'].map((name) => [`${paths.backupAccess}/${name}`, secret]);
  const { view } = scene({
    spec: '  backup: { schedule: 6h, to: [{ kind: s3, endpoint: "https://s3.example.com", bucket: etcd }] }',
    software: { source: 'packages', repository: { url: 'https://packages.example/', signingKey: '' } },
    vault: openVault('founded'),
    facts: { all: { files: filesFact(Object.fromEntries(files)) } },
  });
  const check = backupSchedule.bind({}, hostId('etcd-0')).judge(view);
  const removed = check.is === 'needed' ? check.changes.filter(({ summary }) => summary.startsWith('remove')) : [];
  expect(removed.map(({ summary }) => summary)).toEqual([
    `remove ${paths.backupAccess}/ssh`,
    `remove ${paths.backupAccess}/s3-2`,
  ]);
});
