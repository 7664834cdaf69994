import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { shellFile } from '../../../model/shell-file.ts';

const LINE = '10.0.0.9 lb API.test # the endpoint\n';
const HEADER = "# Your system has configured 'manage_etc_hosts' as True.\n";
const TEMPLATE = '/etc/cloud/templates/hosts.debian.tmpl';
const MACHINE = {
  '/etc/debian_version': '13\n',
  '/etc/hosts': LINE,
  '/etc/resolv.conf': 'nameserver 10.0.0.1\n',
  '/etc/cloud/cloud.cfg': 'manage_etc_hosts: true\n',
  // The real programs would ask this computer's name servers.
  '/bin/getent': '[ "$1" = -s ] && exit 2; echo "10.0.0.9        STREAM lb"',
  '/bin/resolvectl': 'exit 1',
};
const KNOWN = 'echo "10.0.0.9 STREAM"';
const [KEPT, FOUND] = [['address=10.0.0.9'], ['address=10.0.0.9', `template=${TEMPLATE}`]];
const LOST = [...FOUND, 'lostAtBoot=yes'];

it.each<[string, Record<string, string>, string[]]>([
  ['cloud-init rewrites /etc/hosts', {}, LOST],
  ['only the header says so', { '/etc/cloud/cloud.cfg': '', '/etc/hosts': HEADER + LINE }, LOST],
  ['nothing says so', { '/etc/cloud/cloud.cfg': '# manage_etc_hosts: true\n' }, KEPT],
  [
    'a later setting keeps the file',
    { '/etc/cloud/cloud.cfg.d/99.cfg': 'manage_etc_hosts: localhost # not true\n', '/etc/hosts': HEADER + LINE },
    KEPT,
  ],
  ['cloud-init is disabled', { '/etc/cloud/cloud-init.disabled': '' }, KEPT],
  ['the template has the name', { [TEMPLATE]: LINE }, KEPT],
  ['DNS has the name too', { '/bin/getent': KNOWN }, FOUND],
  [
    'a local resolver repeats /etc/hosts',
    { '/bin/getent': KNOWN, '/etc/resolv.conf': 'nameserver 127.0.0.53\n' },
    LOST,
  ],
  ['the boot has dropped the name', { '/bin/getent': 'exit 2', '/etc/hosts': '' }, [`template=${TEMPLATE}`]],
])('%s', (_when, files, lines) => {
  const folder = mkdtempSync(join(tmpdir(), 'endpoint-name-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [path, text] of Object.entries({ ...MACHINE, ...files })) {
    mkdirSync(dirname(folder + path), { recursive: true });
    writeFileSync(folder + path, path.startsWith('/bin/') ? `#!/bin/sh\n${text}\n` : text, { mode: 0o755 });
  }
  const script = shellFile(import.meta.url, './endpoint-name.sh').replaceAll(/\/(?:etc|var)\//g, `${folder}$&`);
  const env = { PATH: `${folder}/bin:/usr/bin:/bin` };
  const { stdout, status } = spawnSync('sh', ['-c', script, 'sh', 'api.test'], { encoding: 'utf8', env });
  expect([status, stdout.replaceAll(folder, '').trim().split('\n')]).toEqual([0, lines]);
});
