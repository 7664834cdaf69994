import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { DNF_REPOSITORY } from '../../ports/commands/software/dnf.ts';
import { manualClock } from '../../testing/manual-clock.ts';
import { worldWith } from '../../testing/world.ts';
import { installWithDnf } from './dnf.ts';

// The answers were recorded from keelson's own command with dnf 4.14, which Red Hat Enterprise Linux 9 has, too, against servers that fail in all these ways.
// The line that dnf can say about Debian's releases alone was taken out.
const text = readFileSync(join(import.meta.dirname, '__recorded__/dnf-4.14.txt'), 'utf8');
const blocks = new Map(text.split(/^=== /m).map((block) => [block.slice(0, block.indexOf('\n')), block]));

function recorded(name: string): { exitCode: number; stdout: string; stderr: string } {
  const said = blocks.get(name)?.slice(name.length + 1);
  if (said === undefined) throw new Error(`nothing is recorded of ${name}`);
  const exit = said.lastIndexOf('exit ');
  return { exitCode: Number(said.slice(exit + 5)), stdout: said.slice(0, exit), stderr: '' };
}

/** Installs on a machine whose dnf ends as recorded, one time after the other. */
async function install(url: string, ...ends: readonly string[]) {
  const [notes, left, clock] = [[] as string[], [...ends], manualClock()];
  const world = worldWith({
    note: (note) => notes.push(note),
    clock,
    host: {
      run: async () => {
        // What several repositories make dnf say at once.
        const parts = ((left.length > 1 ? left.shift() : left[0]) ?? '').split('+').map(recorded);
        return { exitCode: 1, stderr: '', ...parts.at(-1), stdout: parts.map(({ stdout }) => stdout).join('') };
      },
    },
  });
  const own = { id: DNF_REPOSITORY, url, file: '/etc/yum.repos.d/keelson.repo' };
  const error = await clock.drive(
    installWithDnf(world, ['kubelet-1.36.3-*'], own).then(
      () => null,
      (thrown) => thrown,
    ),
  );
  return { notes, error };
}

const here = 'http://127.0.0.1';
it.each<[name: string, url: string, why: string, action: string]>([
  ['refused', `${here}:8003/rpm/`, 'it does not answer cp-0', 'proxy in /etc/dnf/dnf.conf'],
  ['unreachable', 'http://198.18.0.9/rpm/', 'it does not answer cp-0', 'routes, firewalls'],
  ['404', `${here}:8001/404/`, 'there is no such repository at this address (404)', 'spec.software.repository.url'],
  ['401', `${here}:8001/401/`, 'it answers 401 (HTTP)', 'username and password'],
  ['403', `${here}:8001/403/`, 'it answers 403 (HTTP)', 'username and password'],
  ['503', `${here}:8001/503/`, 'it answers 503 (HTTP)', 'when the server works'],
  ['garbage', `${here}:8001/garbage/`, 'the answer is not from the repository', 'Check what cp-0 receives'],
  ['tls', 'https://127.0.0.1:8443/200/', 'cp-0 does not trust the server’s TLS certificate', 'update-ca-trust'],
  ['unresolved', 'http://packages.keelson.invalid/rpm/', 'cannot resolve the name packages.keelson.invalid', 'getent'],
  ['proxy-407', 'https://packages.example/rpm/', 'the proxy that dnf uses refuses the request', '/etc/dnf/dnf.conf'],
  ['wrong-key', `${here}:8088/rpm/`, 'its signature is missing or invalid', 'spec.software.repository.signingKey'],
  ['damaged', `${here}:8088/rpm/`, 'its files do not match', 'in a few minutes'],
])('a repository that fails (%s) is named, with the cause and what to do', async (name, url, why, action) => {
  const { error } = await install(url, name);
  expect(error).toMatchObject({ code: 'software.repository-failed', action: expect.stringContaining(action) });
  expect(error.message).toContain(`${url.replace(/\/$/, '')} (/etc/yum.repos.d/keelson.repo): `);
  expect(error.message).toContain(why);
});

it('a version that no repository has is named, and how to see which there are', async () => {
  const { error } = await install(`${here}:8088/rpm/`, 'absent');
  expect(error).toMatchObject({
    code: 'software.no-package',
    message: 'no package repository of cp-0 has kubelet-1.36.9-*',
    action: expect.stringContaining('dnf list --showduplicates'),
  });
});

it('a repository that does not have Kubernetes is not blamed for a version that is missing', async () => {
  const { error } = await install(`${here}:8088/rpm/`, 'other-broken+absent');
  expect(error.message).toBe('no package repository of cp-0 has kubelet-1.36.9-*');
});

it('a repository that nobody needs is skipped, and noted', async () => {
  const { error, notes } = await install(`${here}:8088/rpm/`, 'other-broken');
  expect(error).toBeNull();
  expect(notes.at(-1)).toBe('dnf skips http://127.0.0.1:8003/epel: it does not answer cp-0');
});

it('another program that has locked dnf is waited for, and named; after five minutes the run ends', async () => {
  const waiting = 'waiting for sleep (process 1657), which has locked dnf';
  const short = await install(`${here}:8088/rpm/`, 'locked', 'locked', 'other-broken');
  expect([short.error, short.notes.filter((note) => note === waiting)]).toEqual([null, [waiting]]);
  const { error } = await install(`${here}:8088/rpm/`, 'locked');
  expect(error).toMatchObject({ code: 'software.locked', action: expect.stringContaining('ps -fp 1657 on cp-0') });
});
