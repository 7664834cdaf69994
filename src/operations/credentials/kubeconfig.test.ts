import { execFileSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ClusterConfig } from '../../config/schema.ts';
import { chainsTo, parseCertificate } from '../../model/x509.ts';
import { createIssuer } from '../../pki/issuer.ts';
import { keyIds, NO_HISTORY } from '../../ports/history.ts';
import type { VaultState } from '../../ports/vault.ts';
import { systemClock } from '../open/local.ts';
import { type KubeconfigRequest, kubectlFiles, makeKubeconfig } from './kubeconfig.ts';

const issuer = createIssuer({ clock: systemClock });
const ca = { commonName: 'kubernetes', algorithm: 'ecdsa-p256', validitySeconds: 90 * 86_400 } as const;
const GROUP = 'keelson:kubeconfigs:1f:2e';
const ours = await issuer.createCa(ca);
const another = await issuer.createCa(ca);

function configOf(name: string, roles = ['control-plane'], rights: object = {}): ClusterConfig {
  return ClusterConfig.parse({
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'Cluster',
    metadata: { name },
    spec: {
      kubernetesVersion: 'v1.36.3',
      software: { source: 'preinstalled' },
      etcd: { topology: 'stacked' },
      pki: { leafValidity: '720h' },
      controlPlane: { endpoint: 'api.lab.example:8443' },
      hosts: [{ name: 'cp-0', address: '10.77.0.20', roles }],
      ...rights,
    },
  });
}

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-kubeconfig-'));
  file = join(folder, 'config');
});
afterEach(() => rmSync(folder, { recursive: true }));

function make(
  more: Partial<KubeconfigRequest> = {},
  { name = 'lab', roles = ['control-plane'], pair = ours, rights = {}, history = NO_HISTORY } = {},
) {
  return makeKubeconfig(
    {
      config: configOf(name, roles, rights),
      vault: {
        clusterKey: async () => ({ public: pair.certificate, key: pair.key }),
        read: async () => ({ is: 'open', identity: { history } }) as VaultState,
      },
      issuer,
      clock: systemClock,
      group: async () => GROUP,
    },
    { superAdmin: false, to: { is: 'file', path: file }, ...more },
  );
}

const merge = (use = false): Partial<KubeconfigRequest> => ({ to: { is: 'merge', paths: [file], use } });
const read = (): string => readFileSync(file, 'utf8');

describe.each([
  ['its own file', () => ({})],
  ['--merge', merge],
])('with %s', (_how, to) => {
  const idsOf = ({ certificate }: typeof ours) => keyIds('kubernetes-ca', certificate);

  it('a kubeconfig of an earlier CA is replaced during and after a rotation, but not that of another cluster', async () => {
    const next = await issuer.createCa(ca);
    const rotations = [{ begunAt: '', from: idsOf(ours), to: idsOf(next), pass: 'issue' as const }];
    const history = { ...NO_HISTORY, rotations };
    const rights = { access: { viewers: ['ann', 'bob'] } };
    for (const pair of [{ ...next, certificate: next.certificate + ours.certificate }, next]) {
      rmSync(file, { force: true });
      for (const user of ['ann', 'bob']) await make({ ...to(), user }, { rights });
      for (const user of ['ann', 'bob']) await make({ ...to(), user }, { pair, history, rights });
      expect(atob(parse(read()).clusters[0].cluster['certificate-authority-data'])).toBe(pair.certificate);
    }
    rmSync(file);
    await make(to(), { pair: another });
    await expect(make(to(), { pair: next, history })).rejects.toThrow('a different cluster with the name lab');
  });

  it('a kubeconfig is replaced after the CA has been renewed', async () => {
    await make(to());
    const certificate = await issuer.renewCa({ validitySeconds: 1e8 }, ours);
    await make(to(), { pair: { ...ours, certificate } });
    expect(read()).toContain(btoa(certificate));
  });
});

it('a kubeconfig without --validity expires with a CA that expires first', async () => {
  const { expiresAt } = await make({}, { rights: { pki: { leafValidity: '8760h' } } });
  expect(expiresAt).toBe(parseCertificate(ours.certificate).notAfter);
});
const refusal = (code: string, message: string) =>
  expect.objectContaining({ code, message: expect.stringContaining(message) });

function certificateIn(text: string, user: string) {
  const config = parse(text) as { users: { name: string; user: Record<string, string> }[] };
  const pem = config.users.find((u) => u.name === user)?.user['client-certificate-data'] ?? '';
  return Buffer.from(pem, 'base64').toString();
}

describe('a kubeconfig of its own', () => {
  it('is for an administrator whom RBAC allows, signed by the vault’s CA, and for nobody else to read', async () => {
    const report = await make();
    expect(report).toMatchObject({
      file,
      cluster: 'lab',
      user: 'kubernetes-admin',
      groups: [GROUP],
      context: 'kubernetes-admin@lab',
      current: true,
      server: 'https://api.lab.example:8443',
    });
    const pem = certificateIn(read(), 'kubernetes-admin@lab');
    const certificate = parseCertificate(pem);
    expect(chainsTo(pem, ours.certificate)).toBe(true);
    expect(JSON.stringify(certificate.subject)).toContain('kubernetes-admin');
    expect(JSON.stringify(certificate.subject)).not.toContain('system:masters');
    expect(certificate.ekus).toEqual(['clientAuth']);
    expect(certificate.notAfter).toBe(report.expiresAt);
    expect(Math.round((Date.parse(report.expiresAt) - Date.now()) / 3_600_000)).toBe(720);
    expect(statSync(file).mode & 0o777).toBe(0o600);
    expect(readdirSync(folder)).toEqual(['config']);
    expect(parse(read())).toMatchObject({
      kind: 'Config',
      'current-context': 'kubernetes-admin@lab',
      clusters: [{ name: 'lab', cluster: { server: 'https://api.lab.example:8443' } }],
      contexts: [{ name: 'kubernetes-admin@lab', context: { cluster: 'lab', user: 'kubernetes-admin@lab' } }],
    });
  });

  it('makes no directory for it: a path that does not exist may be a slip', async () => {
    const gone = join(folder, 'not/there');
    await expect(make({ to: { is: 'file', path: join(gone, 'x') } })).rejects.toEqual(
      refusal('kubeconfig.unwritable', `the directory ${gone} does not exist`),
    );
    expect(readdirSync(folder)).toEqual([]);
  });

  it.each(['file', 'merge'] as const)('takes the place of no device and no pipe (%s)', async (is) => {
    const path = join(folder, 'pipe');
    execFileSync('mkfifo', [path]);
    await expect(make({ to: is === 'file' ? { is, path } : { is, paths: [path], use: false } })).rejects.toMatchObject({
      code: 'usage',
      details: { where: path },
    });
    expect([readdirSync(folder), statSync(path).isFIFO()]).toEqual([['pipe'], true]);
  });

  it('tells no key: neither in the report nor in an error', async () => {
    const report = await make();
    expect(JSON.stringify(report)).not.toMatch(/PRIVATE|client-key|LS0tLS/);
  });

  it('goes to standard output, and to no file', async () => {
    let text = '';
    const write = (part: string): void => {
      text += part;
    };
    const report = await make({ to: { is: 'output', write } });
    expect(report.file).toBeNull();
    expect(certificateIn(text, 'kubernetes-admin@lab')).toContain('BEGIN CERTIFICATE');
    expect(existsSync(file)).toBe(false);
  });

  it('replaces an older one of the same cluster, with its mode', async () => {
    await make();
    const before = read();
    chmodSync(file, 0o644);
    await make({ validity: '1h' });
    expect(read()).not.toBe(before);
    expect(statSync(file).mode & 0o777).toBe(0o600);
  });

  it('replaces nothing else', async () => {
    await make({}, { pair: another });
    const before = read();
    await expect(make()).rejects.toEqual(
      refusal('kubeconfig.taken', 'it already has a different cluster with the name lab'),
    );
    await expect(make({}, { name: 'prod' })).rejects.toEqual(refusal('kubeconfig.taken', 'it also holds lab'));
    writeFileSync(file, 'key: [half\n');
    await expect(make()).rejects.toEqual(refusal('kubeconfig.unreadable', 'it is not YAML'));
    writeFileSync(file, 'kind: Pod\n');
    await expect(make()).rejects.toEqual(refusal('kubeconfig.unreadable', 'it is not of kind Config'));
    expect(before).not.toBe('');
    expect(readdirSync(folder)).toEqual(['config']);
  });

  it('is above all RBAC only when asked for, and then for a day', async () => {
    const report = await make({ superAdmin: true });
    expect(report).toMatchObject({ user: 'kubernetes-super-admin', groups: ['system:masters'] });
    expect(Math.round((Date.parse(report.expiresAt) - Date.now()) / 3_600_000)).toBe(24);
    expect(JSON.stringify(parseCertificate(certificateIn(read(), 'kubernetes-super-admin@lab')).subject)).toContain(
      'system:masters',
    );
  });

  it.each([
    ['a component’s name', { user: 'system:kube-scheduler' }, 'is not a valid name'],
    ['an empty name', { user: '' }, 'is not a valid name'],
    ['two names', { user: 'alice', superAdmin: true }, '--super-admin always uses the user name'],
    ['a name without permissions', { user: 'alice' }, 'gives alice no permissions'],
    ['revoking for a user', { user: 'alice', revoke: true }, '--revoke applies only'],
    ['revoking a super-admin', { superAdmin: true, revoke: true }, '--revoke applies only'],
    ['no duration', { validity: '1 day' }, 'is not a duration'],
    ['a moment', { validity: '5s' }, 'is not a duration'],
    ['longer than the CA', { validity: '8760h' }, 'the Kubernetes CA expires on'],
  ])('is refused: %s', async (_what, request, message) => {
    await expect(make(request)).rejects.toEqual(refusal('usage', message));
    expect(existsSync(file)).toBe(false);
  });

  it('is refused where there is nothing that it could lead to', async () => {
    await expect(make({}, { roles: ['etcd'] })).rejects.toEqual(refusal('usage', 'no control plane'));
  });
});

const theirs = `# mine, do not touch
apiVersion: v1
kind: Config
preferences: {}
clusters:
- cluster:
    server: https://prod.example:6443   # over there
    certificate-authority: /home/me/prod.crt
  name: prod
contexts:
- context: { cluster: prod, user: me, namespace: web }
  name: prod
current-context: prod
users:
- name: me
  user:
    token: abc
`;

describe('a kubeconfig that holds others', () => {
  it('keeps their text, and gets an entry of each kind', async () => {
    writeFileSync(file, theirs);
    expect(await make(merge())).toMatchObject({ file, current: false });
    const text = read();
    for (const line of theirs.split('\n').filter((l) => l !== ''))
      expect(text.replace(/ +#/g, ' #')).toContain(line.replace(/ +#/g, ' #'));
    expect(parse(text)).toMatchObject({
      'current-context': 'prod',
      clusters: [{ name: 'prod' }, { name: 'lab', cluster: { server: 'https://api.lab.example:8443' } }],
      contexts: [{ name: 'prod' }, { name: 'kubernetes-admin@lab' }],
      users: [{ name: 'me', user: { token: 'abc' } }, { name: 'kubernetes-admin@lab' }],
    });
    expect(text).toContain('\n- name: lab\n');
  });

  it.each([
    ['it gives a field twice, in line 3', 'kind: Config\nusers: []\nusers: []\n'],
    ['it holds a second document, in line 2', 'kind: Config\n---\nkind: Config\n'],
    ['it has a tab where only spaces are allowed, in line 2', 'clusters:\n\t- name: a\n'],
    ['it refers to an anchor that is not defined above, in line 2', 'kind: Config\nusers: *s3cret\n'],
    ['it is not YAML, in line 2', 'kind: Config\nusers: [s3cret\n'],
  ])('is left as it is, and none of it told, when %s', async (why, text) => {
    writeFileSync(file, text);
    const refused: unknown = await make(merge()).catch((error: unknown) => error);
    expect(refused).toEqual(refusal('kubeconfig.unreadable', why));
    expect(refused).toMatchObject({ details: { where: `${file}:${/\d$/.exec(why)?.[0]}` } });
    expect(JSON.stringify(refused)).not.toContain('s3cret');
    expect(read()).toBe(text);
  });

  it('may hold a list by an alias', async () => {
    writeFileSync(file, theirs.replace('clusters:', 'mine: &mine').replace('contexts:', 'clusters: *mine\ncontexts:'));
    await make(merge());
    expect(parse(read())).toMatchObject({ clusters: [{ name: 'prod' }, { name: 'lab' }] });
  });

  it('stays whose it was, with its mode', async () => {
    writeFileSync(file, theirs);
    chmodSync(file, 0o640);
    // Only root can give a file away.
    if (process.getuid?.() === 0) chownSync(file, 4242, 4243);
    const { uid, gid } = statSync(file);
    expect(await make(merge())).toMatchObject({ mode: '640' });
    expect(statSync(file)).toMatchObject({ uid, gid });
    expect(read()).toContain('kubernetes-admin@lab');
  });

  it('renews its own entry, and keeps what somebody has added to it', async () => {
    writeFileSync(file, theirs);
    await make(merge());
    writeFileSync(file, read().replace('    cluster: lab\n', '    cluster: lab\n    namespace: mine\n'));
    const before = certificateIn(read(), 'kubernetes-admin@lab');
    await make(merge());
    expect(certificateIn(read(), 'kubernetes-admin@lab')).not.toBe(before);
    const { contexts, clusters, users } = parse(read()) as Record<string, { name: string; context: unknown }[]>;
    expect([contexts?.length, clusters?.length, users?.length]).toEqual([2, 2, 2]);
    expect(contexts?.[1]?.context).toMatchObject({ namespace: 'mine' });
  });

  it('is made current where there is none, or when that is asked for', async () => {
    writeFileSync(file, theirs.replace('current-context: prod', 'current-context: ""'));
    expect(await make(merge())).toMatchObject({ current: true });
    writeFileSync(file, theirs);
    expect(await make(merge(true))).toMatchObject({ current: true });
    expect(parse(read())).toMatchObject({ 'current-context': 'kubernetes-admin@lab' });
  });

  it('may be empty, as kubectl writes an empty one, or not be there', async () => {
    writeFileSync(file, 'apiVersion: v1\nclusters: []\ncontexts: null\ncurrent-context: ""\nkind: Config\nusers: []\n');
    await make(merge());
    expect(parse(read())).toMatchObject({ clusters: [{ name: 'lab' }], contexts: [{}], users: [{}] });
    expect(read()).toContain('clusters:\n- name: lab\n');
    file = join(folder, 'not/there/config');
    expect(await make(merge())).toMatchObject({ current: true });
    expect(statSync(join(folder, 'not')).mode & 0o777).toBe(0o700);
  });

  it.each(['no', 'y', 'on', '0o17', '0b11', '2026-12-20'])(
    'can be read by kubectl where a cluster is named %s',
    async (name) => {
      writeFileSync(
        file,
        theirs.replace('token: abc', 'token: abc\n- name: old\n  user: { exec: { provideClusterInfo: yes } }'),
      );
      await make(merge(), { name });
      // kubectl reads YAML 1.1, and Go some forms beyond it.
      expect(read()).toContain(`\n- name: "${name}"\n`);
      expect(read()).toContain(`\n    cluster: "${name}"\n`);
      expect(parse(read(), { version: '1.1' })).toMatchObject({
        clusters: [{ name: 'prod' }, { name }],
        users: [{ name: 'me' }, { name: 'old', user: { exec: { provideClusterInfo: true } } }, {}],
      });
      const good = read();
      // An earlier version has written names without quotes.
      writeFileSync(file, good.replaceAll(`"${name}"`, name));
      await make(merge(), { name: 'lab' });
      expect(read()).toContain(good.slice(good.indexOf('- name: "'), good.indexOf('contexts:')));
      expect(read()).toContain(`\n    cluster: "${name}"\n`);
    },
  );

  it('is left as it is when a name in it is another cluster’s', async () => {
    writeFileSync(file, theirs);
    await make(merge(), { pair: another });
    const before = read();
    await expect(make(merge())).rejects.toEqual(
      refusal('kubeconfig.taken', 'it already has a different cluster with the name lab'),
    );
    writeFileSync(file, theirs.replaceAll('prod', 'lab'));
    await expect(make(merge())).rejects.toEqual(
      refusal('kubeconfig.taken', 'it already has a different cluster with the name lab'),
    );
    writeFileSync(file, theirs.replace('name: me', 'name: kubernetes-admin@lab'));
    await expect(make(merge())).rejects.toEqual(refusal('kubeconfig.taken', 'its user kubernetes-admin@lab'));
    writeFileSync(file, theirs.replace('  name: prod\ncurrent', '  name: kubernetes-admin@lab\ncurrent'));
    await expect(make(merge())).rejects.toEqual(refusal('kubeconfig.taken', 'its context kubernetes-admin@lab'));
    expect(before).not.toBe(theirs);
  });

  it('stays a symbolic link, and is written by one at a time', async () => {
    const target = join(folder, 'target');
    writeFileSync(target, theirs);
    symlinkSync(target, file);
    await make(merge());
    expect(readFileSync(target, 'utf8')).toContain('kubernetes-admin@lab');
    rmSync(target);
    await make(merge());
    expect(readFileSync(target, 'utf8')).toContain('kubernetes-admin@lab');
    writeFileSync(`${file}.lock`, '');
    await expect(make(merge())).rejects.toEqual(refusal('kubeconfig.busy', 'another program is changing'));
    expect(existsSync(`${file}.lock`)).toBe(true);
  });
});

describe('several kubeconfigs, as KUBECONFIG names them', () => {
  const ours = (text: string): string[] =>
    [...text.matchAll(/^(?:- name|current-context): (.*lab)$/gm)].map(([line]) => line);
  const mergeAll = async (names: string[], use = false) => {
    const report = await make({ to: { is: 'merge', paths: names.map((name) => join(folder, name)), use } });
    const texts = names.map((name) =>
      existsSync(join(folder, name)) ? readFileSync(join(folder, name), 'utf8') : null,
    );
    return { ...report, file: report.file?.slice(folder.length + 1), texts };
  };
  const put = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  const none = theirs.replace('current-context: prod', 'current-context: ""').replaceAll('prod', 'test');

  it('leaves the current context where only another file has one', async () => {
    put('a', none);
    put('b', theirs);
    const { file: written, current, texts } = await mergeAll(['a', 'b']);
    expect([written, current, texts[1]]).toEqual(['a', false, theirs]);
    expect(parse(texts[0] ?? '')).toMatchObject({
      'current-context': '',
      clusters: [{ name: 'test' }, { name: 'lab' }],
    });
    expect(readdirSync(folder)).toEqual(['a', 'b']);
  });

  it('makes the context current when that is asked for, in a file that comes before the others', async () => {
    put('a', none);
    put('b', theirs);
    const { current, texts } = await mergeAll(['a', 'b'], true);
    expect([current, texts[1]]).toEqual([true, theirs]);
    expect(parse(texts[0] ?? '')).toMatchObject({ 'current-context': 'kubernetes-admin@lab' });
  });

  it('makes it current where none of them has one', async () => {
    put('a', none);
    put('b', none);
    const { current, texts } = await mergeAll(['a', 'b']);
    expect([current, texts[1]]).toEqual([true, none]);
    expect(parse(texts[0] ?? '')).toMatchObject({ 'current-context': 'kubernetes-admin@lab' });
  });

  it('writes to the first that is there, and to the last where none is, as kubectl does', async () => {
    put('b', theirs);
    expect(await mergeAll(['a', 'b', 'c'])).toMatchObject({ file: 'b', texts: [null, expect.any(String), null] });
    rmSync(join(folder, 'b'));
    expect(await mergeAll(['a', 'b'])).toMatchObject({ file: 'b', current: true, texts: [null, expect.any(String)] });
    const x = join(folder, 'x');
    expect(await make({ to: { is: 'merge', paths: ['/dev/null', x], use: false } })).toMatchObject({ file: x });
  });

  it('renews its own entries where they are', async () => {
    put('a', theirs);
    await make({ to: { is: 'file', path: join(folder, 'b') } });
    const { file: written, current, texts } = await mergeAll(['a', 'b']);
    expect([written, current, texts[0]]).toEqual(['b', false, theirs]);
    expect(ours(texts[1] ?? '')).toHaveLength(4);
    // The first file also has a user of that name, which kubectl would take.
    const [user] = /- name: kubernetes-admin@lab\n {2}user:\n(?: {4}.*\n)+/.exec(texts[1] ?? '') ?? [''];
    put('a', theirs + user);
    const before = certificateIn(theirs + user, 'kubernetes-admin@lab');
    const again = await mergeAll(['a', 'b'], true);
    expect(certificateIn(again.texts[0] ?? '', 'kubernetes-admin@lab')).not.toBe(before);
    expect(parse(again.texts[0] ?? '')).toMatchObject({ 'current-context': 'kubernetes-admin@lab', clusters: [{}] });
  });

  it('hides no other cluster of that name', async () => {
    put('a', theirs);
    await make({ to: { is: 'file', path: join(folder, 'b') } }, { pair: another });
    await expect(mergeAll(['a', 'b'])).rejects.toEqual(
      refusal('kubeconfig.taken', `keelson does not change ${join(folder, 'b')}`),
    );
    expect(readFileSync(join(folder, 'a'), 'utf8')).toBe(theirs);
  });
});

it('are kubectl’s own files: those that KUBECONFIG names', () => {
  expect(kubectlFiles({ KUBECONFIG: '/a:/b:/a' })).toEqual(['/a', '/b']);
  expect(kubectlFiles({ KUBECONFIG: ':/b' })).toEqual(['/b']);
  expect(kubectlFiles({ KUBECONFIG: '' })).toEqual([expect.stringMatching(/\/\.kube\/config$/)]);
});

describe('without --out', () => {
  const rights = { access: { viewers: ['alice'] } };
  const write = async (more: Partial<KubeconfigRequest> = {}) =>
    (await make({ to: { is: 'file' }, ...more }, { rights })).file;
  beforeEach(() => {
    const before = process.cwd();
    process.chdir(folder);
    return () => process.chdir(before);
  });

  it.each([
    [{}, { user: 'alice' }, 'kubernetes-admin@lab.kubeconfig'],
    [{}, { superAdmin: true }, 'kubernetes-admin@lab.kubeconfig'],
    [{ user: 'alice' }, {}, 'alice@lab.kubeconfig'],
  ])('the file of %j is set aside when %j gets one, and only then', async (first, second, aside) => {
    await write(first);
    const before = readFileSync('lab.kubeconfig', 'utf8');
    const said: string[] = [];
    for (const _time of [1, 2])
      expect(await write({ ...second, warn: (text) => said.push(text) })).toBe('lab.kubeconfig');
    expect(said).toEqual([`lab.kubeconfig was another user’s kubeconfig. That one is now ${aside}.`]);
    expect([readFileSync(aside, 'utf8'), statSync(aside).mode & 0o777]).toEqual([before, 0o600]);
    expect(readFileSync('lab.kubeconfig', 'utf8')).not.toBe(before);
  });
});

describe('the context’s namespace', () => {
  const rights = {
    access: { admins: ['root'], viewers: ['audit'] },
    namespaces: [
      { name: 'shop', editors: ['root', 'audit'] },
      { name: 'no', viewers: ['alice'] },
      { name: 'web', editors: ['alice'] },
    ],
  };
  const namespaceIn = () => parse(read(), { version: '1.1' }).contexts[0].context.namespace;

  it.each([
    ['alice', true, 'no'],
    ['audit', true, undefined],
    ['root', undefined, undefined],
  ])('is one in which %s has permissions', async (user, restricted, namespace) => {
    for (const to of [{}, merge()]) {
      rmSync(file, { force: true });
      const report = await make({ ...to, user }, { rights });
      expect([report.restricted, report.namespace, namespaceIn()]).toEqual([restricted, namespace, namespace]);
    }
  });

  it('stays in a merge if the user has chosen it', async () => {
    await make({ user: 'alice' }, { rights });
    writeFileSync(file, read().replace(/namespace: .*/, 'namespace: web'));
    await make({ ...merge(), user: 'alice' }, { rights });
    expect(namespaceIn()).toBe('web');
  });
});

describe('once cluster.yaml defines the role bindings', () => {
  const login = { issuer: 'https://login.example.com/staff', client: 'kubernetes' };
  const rights = {
    access: { login, admins: ['group:platform'] },
    namespaces: [{ name: 'shop', editors: ['ci-shop'] }],
  };

  it('a user has no group, so that all permissions come from there', async () => {
    expect(await make({ user: 'ci-shop' }, { rights })).toMatchObject({ user: 'ci-shop', groups: [] });
    const { subject } = parseCertificate(certificateIn(read(), 'ci-shop@lab'));
    expect(JSON.stringify(subject)).toContain('ci-shop');
    expect(JSON.stringify(subject)).not.toContain('cluster-admins');
  });

  it('a name that it does not know gets nothing, and the administrator of the cluster stays', async () => {
    await expect(make({ user: 'ci-shpo' }, { rights })).rejects.toEqual(
      refusal('usage', 'gives ci-shpo no permissions'),
    );
    expect(await make({}, { rights })).toMatchObject({ groups: [GROUP] });
  });

  it('one file for everybody has no secret, and takes the place of an older one', async () => {
    for (const to of [{ is: 'file', path: file }, merge().to] as const) {
      const report = await make({ login: true, ...(to === undefined ? {} : { to }) }, { rights });
      expect(report).toMatchObject({
        context: 'lab',
        groups: [],
        expiresAt: parseCertificate(ours.certificate).notAfter,
      });
      const { users } = parse(read()) as { users: readonly { name: string; user: object }[] };
      expect(users).toMatchObject([{ name: 'lab', user: { exec: { command: 'kubectl' } } }]);
      expect(read()).toContain('--oidc-issuer-url=https://login.example.com/staff');
      expect(read()).not.toContain('client-key-data');
    }
  });

  it('takes the place of no other file and of nobody else’s login', async () => {
    const theirs = `kind: Config
users: [{ name: lab, user: { exec: { command: aws, args: [eks, get-token] } } }]
`;
    writeFileSync(file, theirs);
    await expect(make({ login: true, ...merge() }, { rights })).rejects.toEqual(
      refusal('kubeconfig.taken', 'its user lab belongs to another cluster'),
    );
    expect(read()).toBe(theirs);
  });

  it('needs a login for that file', async () => {
    await expect(make({ login: true })).rejects.toEqual(refusal('usage', 'cluster.yaml configures no OIDC login'));
    await expect(make({ login: true, user: 'auditor' }, { rights })).rejects.toEqual(
      refusal('usage', 'one file for everybody'),
    );
  });
});
