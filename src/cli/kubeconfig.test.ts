import { beforeEach, expect, it, vi } from 'vitest';
import type { KubeconfigReport, KubeconfigRequest } from '../operations/credentials/kubeconfig.ts';
import { interruption } from './interruption.ts';
import { type Io, recorder } from './io.ts';
import { main } from './main.ts';

const fake = vi.hoisted(() => ({ requests: [] as unknown[], current: true, mode: '600', isOld: false, scope: {} }));

vi.mock('../operations/credentials/kubeconfig.ts', () => ({
  kubectlFiles: () => ['/home/me/.kube/config'],
  openKubeconfig: async (_options: unknown, request: KubeconfigRequest): Promise<KubeconfigReport> => {
    const { warn, ...asked } = request;
    fake.requests.push(asked);
    if (fake.isOld) warn?.('Warning: an old copy');
    const { to } = request;
    if (to.is === 'output') to.write('the whole file\n');
    return {
      file: to.is === 'output' ? null : to.is === 'merge' ? (to.paths[0] ?? '') : (to.path ?? 'lab.kubeconfig'),
      mode: to.is === 'output' ? null : fake.mode,
      cluster: 'lab',
      user: 'kubernetes-admin',
      groups: ['keelson:kubeconfigs:1f:2e'],
      context: 'kubernetes-admin@lab',
      ...fake.scope,
      current: fake.current,
      server: 'https://10.77.0.100:8443',
      expiresAt: '2027-11-21T10:15:00.000Z',
    };
  },
}));
beforeEach(() => {
  fake.requests = [];
  fake.current = true;
  fake.mode = '600';
  fake.isOld = false;
  fake.scope = {};
});

async function keelson(...argv: string[]): Promise<{ code: number; out: string; err: string }> {
  const [stdout, stderr] = [recorder(), recorder()];
  const unasked = () => Promise.reject(new Error('a question'));
  const io: Io = {
    stdout,
    stderr,
    readStdin: async () => '',
    interactive: false,
    env: {},
    now: () => new Date('2026-11-21T10:15:00.000Z'),
    monotonicMs: () => 0,
  };
  const code = await main(['kubeconfig', ...argv], io, interruption(), {
    confirm: unasked,
    text: unasked,
    password: unasked,
  });
  return { code, out: stdout.text(), err: stderr.text() };
}

it('writes a file of the cluster’s name, and tells how long it is good and what comes next', async () => {
  const { code, out } = await keelson();
  expect([code, out]).toEqual([
    0,
    `lab.kubeconfig was written: context kubernetes-admin@lab, https://10.77.0.100:8443
kubernetes-admin until 2027-11-21T10:15:00.000Z, or until a restore. If the file is lost, run keelson kubeconfig --revoke.
next: kubectl --kubeconfig lab.kubeconfig get nodes
`,
  ]);
  expect(fake.requests).toEqual([{ superAdmin: false, to: { is: 'file' } }]);
});

it.each([
  ['--user audit', { restricted: true }, 'get pods'],
  ['--user alice', { restricted: true, namespace: 'shop' }, 'get pods'],
  ['--user alice --merge', { restricted: true, namespace: 'shop' }, 'get pods --namespace shop'],
  ['--login', {}, 'auth whoami'],
])('suggests a command that the user of %s may run', async (flags, scope, command) => {
  fake.scope = scope;
  expect((await keelson(...flags.split(' '))).out).toMatch(new RegExp(`next: kubectl --kubeconfig \\S+ ${command}\n$`));
});

it('quotes the path in the commands that it advises', async () => {
  fake.mode = '644';
  const { out } = await keelson('--out', 'my $lab');
  expect(out).toContain("chmod 600 'my $lab'\nnext: kubectl --kubeconfig 'my $lab' get nodes");
});

it('says when others can read the file that it was merged into', async () => {
  expect((await keelson('--merge')).out).not.toContain('chmod');
  fake.mode = '644';
  expect((await keelson('--merge')).out).toContain('can read it, and the key in it: chmod 600 /home/me/.kube/config\n');
});

it('merges into kubectl’s own file, and names the context where another one is current', async () => {
  fake.current = false;
  const { out } = await keelson('--merge', '--user', 'alice', '--validity', '24h');
  expect(out).toContain('next: kubectl --kubeconfig /home/me/.kube/config --context kubernetes-admin@lab get nodes');
  expect(fake.requests).toEqual([
    {
      user: 'alice',
      validity: '24h',
      superAdmin: false,
      to: { is: 'merge', paths: ['/home/me/.kube/config'], use: false },
    },
  ]);
  await keelson('--merge', '--use', '--super-admin');
  expect(fake.requests[1]).toMatchObject({ superAdmin: true, to: { use: true } });
});

it('goes to standard output as it is, and what is said about it does not', async () => {
  const { code, out, err } = await keelson('--out', '-');
  expect([code, out]).toEqual([0, 'the whole file\n']);
  expect(err).toContain('until 2027-11-21T10:15:00.000Z');
});

it('tells programs paths and names', async () => {
  const { out } = await keelson('-o', 'json', '--out', 'x.kubeconfig');
  expect(JSON.parse(out)).toEqual({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Kubeconfig',
    file: 'x.kubeconfig',
    mode: '600',
    cluster: 'lab',
    user: 'kubernetes-admin',
    groups: ['keelson:kubeconfigs:1f:2e'],
    context: 'kubernetes-admin@lab',
    current: true,
    server: 'https://10.77.0.100:8443',
    expiresAt: '2027-11-21T10:15:00.000Z',
  });
});

it.each([
  ['two places', ['--merge', '--out', 'x']],
  ['a context of a file that holds one', ['--use']],
  ['a document and a file on standard output', ['--out', '-', '-o', 'json']],
])('refuses %s', async (_what, argv) => {
  expect((await keelson(...argv)).code).toBe(1);
  expect(fake.requests).toEqual([]);
});

it('warns of an old vault on standard error, and still writes the kubeconfig', async () => {
  fake.isOld = true;
  expect(await keelson('--out', '-')).toEqual({
    code: 0,
    out: 'the whole file\n',
    err: expect.stringContaining('Warning: an old copy'),
  });
});
