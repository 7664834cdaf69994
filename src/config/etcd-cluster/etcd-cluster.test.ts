import { describe, expect, it } from 'vitest';
import { isEtcdCluster, parseEtcdCluster } from '../parse.ts';
import { formatProblem } from '../yaml/problem.ts';
import { etcdClusterTemplate } from './template.ts';

const small = `apiVersion: keelson.dev/v1alpha1
kind: EtcdCluster
metadata: { name: etcd, namespace: default }
spec:
  replicas: 3
  version: v3.6.8
  tls: { clients: true, peers: true, issuer: certManager }
  storage: { size: 8Gi }
`;

function problemsOf(text: string): string[] {
  const parsed = parseEtcdCluster(text, 'etcd.yaml');
  return parsed.ok ? [] : parsed.problems.map(formatProblem);
}

describe('an EtcdCluster', () => {
  it('needs no more than a name, a version and a size', () => {
    expect(problemsOf(small)).toEqual([]);
    const parsed = parseEtcdCluster(small, 'etcd.yaml');
    expect(parsed).toMatchObject({ ok: true, config: { spec: { storage: { size: 8 * 2 ** 30 }, extraArgs: [] } } });
  });

  it('is told from a Cluster by its kind', () => {
    expect(isEtcdCluster(small)).toBe(true);
    expect(isEtcdCluster(small.replace('EtcdCluster', 'Cluster'))).toBe(false);
    expect(isEtcdCluster(': : :')).toBe(false);
    expect(isEtcdCluster('')).toBe(false);
  });

  it.each([
    ['replicas: 3', 'replicas: 4', /:5:13: spec\.replicas: 4 is not an allowed number of members; choose 1, 3, 5 or 7/],
    ['name: etcd', 'name: 3etcd', /:3:19: metadata\.name: "3etcd" begins with a digit/],
    ['v3.6.8', 'v3.5.11', /:6:12: spec\.version: .* choose one of v3\.5\.12 and later/],
    ['certManager', 'vault', /:7:46: spec\.tls\.issuer: "vault" is not a valid issuer/],
    ['size: 8Gi', 'size: 4Gi', /:8:20: spec\.storage\.size: 4Gi are not enough .* write 5Gi or more/],
    ['size: 8Gi', 'size: 4Gi, wal: { size: 2Gi }', null],
    [
      'size: 8Gi',
      'size: 8Gi, wal: { size: 512Mi }',
      /spec\.storage\.wal\.size: 0\.5Gi are not enough for the log; write 1Gi/,
    ],
    [
      'storage:',
      'quotaBackendBytes: 8Gi\n  storage:',
      /spec\.storage\.size: 8Gi are not enough for a database of 8Gi.*17Gi/,
    ],
    ['storage:', 'heartbeatIntervalMs: 500\n  storage:', /spec\.heartbeatIntervalMs: the election timeout of 1000 ms/],
    ['clients: true, peers: true', 'clients: false, peers: false', /spec\.tls\.issuer: has no effect/],
    [
      'storage:',
      'compaction: { mode: revision, retention: 10m }\n  storage:',
      /retention: "10m" is not a number of revisions, so etcd would never compact; write a number/,
    ],
    ['storage:', 'compaction: { mode: revision, retention: "5000" }\n  storage:', null],
    ['storage:', 'replica: 3\n  storage:', /spec\.replica: is not a field/],
  ])('with %s as %s', (right, wrong, problem) => {
    const found = problemsOf(small.replace(right, wrong));
    if (problem === null) expect(found).toEqual([]);
    else expect(found.join('\n')).toMatch(problem);
  });

  const backup = (to: string, more = '') =>
    `${small}  backup: { image: "tools:1", schedule: ${more === '' ? '6h' : more}, to: [${to}] }\n`;
  const ssh = '{ kind: ssh, url: "backup@10.0.0.9:/srv" }';

  it.each([
    [ssh, '', null],
    ['{ kind: folder }', '', /kind: "folder" is not a target to which pods can send backups; choose ssh or s3/],
    ['{ kind: s3, endpoint: "https://s3.example.com" }', '', /has no bucket; kind: s3 needs it/],
    ['{ kind: ssh, bucket: etcd, url: "b@c:/d" }', '', /bucket: does not belong to kind: ssh/],
    [ssh, '"0 0 1 * sun"', null],
    [ssh, '"0 0 */2 * sun"', /schedule: restricts both the day of the month and the day of the week/],
  ])('with backups to %s %s', (to, schedule, problem) => {
    const found = problemsOf(backup(to, schedule));
    if (problem === null) expect(found).toEqual([]);
    else expect(found.join('\n')).toMatch(problem);
  });

  it('has no backups with a name that is too long for a CronJob', () => {
    const named = (length: number) => backup(ssh).replace('name: etcd', `name: ${'e'.repeat(length)}`);
    expect(problemsOf(named(45))).toEqual([]);
    expect(problemsOf(named(46)).join()).toMatch(/metadata\.name: is longer than 45 characters/);
  });

  it.each(['tools', 'tools:1', 'registry.example.com:5000/a/tools:1.2', `tools@sha256:${'0'.repeat(64)}`])(
    'takes the image %s for backups',
    (image) => expect(problemsOf(backup(ssh).replace('tools:1', image))).toEqual([]),
  );

  it.each(['', 'Tools:1', 'tools:', 'tools:1:2', 'https://tools', 'tools 1'])(
    'does not take the image "%s"',
    (image) => {
      expect(problemsOf(backup(ssh).replace('tools:1', image)).join()).toMatch(/spec\.backup\.image/);
    },
  );

  it.each([
    ['data-dir', /use the volume|volume of spec\.storage/],
    ['wal-dir', /use spec\.storage\.wal/],
    ['listen-client-urls', /reached by their names/],
    ['cert-file', /use spec\.tls/],
    ['initial-cluster-state', /keelson decides this at each start of a member/],
    ['force-new-cluster', /can lose acknowledged writes/],
    ['auto-compaction-retention', /already set by spec\.compaction\.retention/],
  ])('does not take the flag %s', (name, problem) => {
    const args = `  extraArgs: [{ name: ${name}, value: "1" }]\n`;
    expect(problemsOf(small + args).join('\n')).toMatch(problem);
  });
});

describe('the template of an EtcdCluster', () => {
  const text = etcdClusterTemplate({ full: true, name: 'etcd', version: 'v3.6.8' });
  const lines = text.split('\n');

  it('is a configuration', () => expect(problemsOf(text)).toEqual([]));

  /** Fields in comments that stand directly in a section that is set. */
  const fields = lines.flatMap((line, at) => (/^ +#[A-Za-z]+:/.test(line) ? [at] : []));

  it('has fields in comments', () => expect(fields.length).toBeGreaterThan(10));

  it.each(fields.map((at) => [lines[at]?.trim(), at] as const))('takes %s without its #', (_line, at) => {
    // A section gets all lines below it that belong to it.
    const section = /^ +#[A-Za-z]+:$/.test(lines[at] ?? '');
    const indent = (lines[at] ?? '').indexOf('#');
    const end = section ? lines.findIndex((line, n) => n > at && !/^ *# {2}/.test(line.slice(indent))) : at + 1;
    const changed = lines.map((line, n) => (n >= at && n < end ? line.replace('#', '') : line)).join('\n');
    expect(problemsOf(changed)).toEqual([]);
  });
});
