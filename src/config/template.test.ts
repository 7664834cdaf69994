import { describe, expect, it } from 'vitest';
import { parseConfig } from './parse.ts';
import { type ClusterAnswers, clusterTemplate } from './template.ts';
import { formatProblem } from './yaml/problem.ts';

const answers: ClusterAnswers = {
  full: true,
  name: 'prod',
  kubernetesVersion: 'v1.36.3',
  user: 'root',
  source: 'packages',
  topology: 'external',
  hosts: [1, 2, 3].map((n) => ({ name: `etcd-${n}`, address: `10.0.0.1${n}`, role: 'etcd' })),
};

const cluster: ClusterAnswers = {
  ...answers,
  source: 'bundle',
  topology: 'stacked',
  hosts: [
    { name: 'cp-0', address: '10.0.0.20', role: 'control-plane' },
    { name: 'worker-0', address: '10.0.0.30', role: 'worker' },
    { name: 'worker-1', address: '10.0.0.31', role: 'worker' },
  ],
};

const available: ClusterAnswers = {
  ...cluster,
  hosts: [
    ...[1, 2].map((n) => ({ name: `cp-${n}`, address: `10.0.0.2${n}`, role: 'control-plane' as const })),
    ...cluster.hosts,
  ],
  virtualIp: '10.0.0.100',
};

const ipv6: ClusterAnswers = {
  ...cluster,
  hosts: cluster.hosts.map((host, n) => ({ ...host, address: `fd00::${n + 1}` })),
  virtualIp: 'fd00::100',
};

function problemsOf(text: string): string[] {
  const parsed = parseConfig(text, 'cluster.yaml');
  return parsed.ok ? [] : parsed.problems.map(formatProblem);
}

interface CommentedField {
  line: number;
  indent: number;
  key: string;
  isSection: boolean;
}

/** A commented field has no blank after the `#`, or, inside a commented section, an even number of them. */
function commentedFields(lines: readonly string[]): CommentedField[] {
  return lines.flatMap((text, line) => {
    const match = /^( *)#((?: {2})*)([A-Za-z]+):( .+)?$/.exec(text);
    const [, before = '', after = '', key = '', value] = match ?? [];
    return match === null ? [] : [{ line, indent: before.length + after.length, key, isSection: value === undefined }];
  });
}

/** Takes the `#` away from one field and from the sections that it is in. */
function uncommented(lines: readonly string[], fields: readonly CommentedField[], field: CommentedField): string {
  const live = new Set([field.line]);
  let { indent } = field;
  const block = fields.filter(({ line }) => line < field.line).toReversed();
  for (const above of block) {
    if (!lines.slice(above.line, field.line).every((text) => /^ *#/.test(text))) break;
    if (above.indent >= indent || !above.isSection) continue;
    live.add(above.line);
    indent = above.indent;
    // `loadBalancer` needs its kind, which needs an address, and the endpoint. All of its fields with a single # are therefore set together.
    if (above.key !== 'loadBalancer') continue;
    for (const { key, line } of fields) if (key === 'endpoint') live.add(line);
    const inside = fields.filter(({ line }) => line > above.line);
    const end = inside.findIndex((other) => other.indent <= above.indent);
    for (const { line } of inside.slice(0, end)) live.add(line);
  }
  return lines.map((text, line) => (live.has(line) ? text.replace('#', '') : text)).join('\n');
}

function faultsOf(text: string): string[] {
  const parsed = parseConfig(text, 'cluster.yaml');
  return parsed.ok ? [] : parsed.problems.map(formatProblem);
}

describe.each([
  { what: 'etcd with source packages', given: { ...answers, source: 'packages' } },
  { what: 'etcd with source bundle', given: { ...answers, source: 'bundle' } },
  { what: 'etcd with source preinstalled', given: { ...answers, source: 'preinstalled' } },
  { what: 'a cluster with source bundle', given: cluster },
  {
    what: 'a cluster with an endpoint',
    given: { ...cluster, endpoint: 'api.example.com:8443', source: 'preinstalled' },
  },
  { what: 'a cluster with a virtual IP', given: { ...available, source: 'packages' } },
  { what: 'a cluster with a haproxy on each node', given: { ...cluster, hosts: available.hosts, source: 'packages' } },
  { what: 'a cluster with IPv6 addresses', given: ipv6 },
  {
    what: 'etcd with an IPv6 address',
    given: { ...answers, hosts: [{ name: 'a', address: 'fd00::1', role: 'etcd' }] },
  },
] satisfies { what: string; given: ClusterAnswers }[])('the template for $what', ({ given }) => {
  const text = clusterTemplate(given);
  const lines = text.split('\n');
  const fields = commentedFields(lines);

  it('means the same in its short form, which fits on a screen, and takes the fields that it suggests', () => {
    const short = clusterTemplate({ ...given, full: false });
    const [one, other] = [short, text].map((form) => parseConfig(form, 'cluster.yaml'));
    expect(one?.ok && one.config).toEqual(other?.ok && other.config);
    expect(short.split('\n').length).toBeLessThan(40);
    expect(problemsOf(short.replace(/^ {2}#(?=\w)/gm, '  '))).toEqual([]);
  });

  it('is a configuration with the answers', () => {
    const parsed = parseConfig(text, 'cluster.yaml');
    expect(problemsOf(text)).toEqual([]);
    expect(parsed.ok && parsed.config).toMatchObject({
      metadata: { name: 'prod' },
      spec: {
        kubernetesVersion: 'v1.36.3',
        software: { source: given.source },
        ssh: { user: 'root' },
        etcd: { topology: given.topology },
        hosts: given.hosts.map(({ name, address, role }) => ({ name, address, roles: [role] })),
      },
    });
  });

  it.each(fields.filter(({ isSection }) => !isSection))('takes $key in line $line without its #', (field) => {
    const changed = uncommented(lines, fields, field);
    expect(changed).not.toBe(text);
    expect(faultsOf(changed)).toEqual([]);
    expect(changed.split('\n')[field.line]).toMatch(/^ +[A-Za-z]+: /);
  });
});

describe('clusterTemplate', () => {
  it('shows every field that there is', () => {
    const text = clusterTemplate(answers);
    for (const key of ['proxyJump', 'repository', 'allowEvenMembers', 'ca', 'recipients', 'memberHealthy', 'hostKey']) {
      expect(text).toMatch(new RegExp(`^ *# *${key}: *`, 'm'));
    }
  });

  it('shows what a cluster has', () => {
    const text = clusterTemplate(cluster);
    for (const key of ['endpoint', 'loadBalancer', 'certSANs', 'podSubnet', 'labels', 'taints', 'zone']) {
      expect(text).toMatch(new RegExp(`^ *# *${key}: *`, 'm'));
      expect(clusterTemplate(answers)).not.toMatch(new RegExp(`^ *# *${key}: *`, 'm'));
    }
    expect(text).toMatch(/drain:[\s\S]*joins:/);
  });

  it('gives the load balancer what it needs when its comment is taken away, and nothing that machines may not have', () => {
    const lines = clusterTemplate({ ...cluster, endpoint: '10.77.0.100:8443' }).split('\n');
    const from = lines.findIndex((line) => line.endsWith('#loadBalancer:'));
    const end = lines.findIndex((line, n) => n > from && !/^ {4}#(?:loadBalancer:| {2})/.test(line));
    const live = lines.map((line, n) => (n >= from && n < end ? line.replace('#', '') : line)).join('\n');
    const parsed = parseConfig(live.replaceAll(' 10.0.0.', ' 10.77.0.'), 'cluster.yaml');
    const loadBalancer = parsed.ok ? parsed.config.spec.controlPlane?.loadBalancer : faultsOf(live);
    expect(loadBalancer).toMatchObject({ kind: 'haproxy-keepalived', virtualIP: '10.77.0.100' });
    expect(loadBalancer).not.toHaveProperty('interface');
  });

  it('takes an endpoint', () => {
    const parsed = parseConfig(clusterTemplate({ ...cluster, endpoint: 'api.example.com:8443' }), 'cluster.yaml');
    expect(parsed.ok && parsed.config.spec.controlPlane?.endpoint).toBe('api.example.com:8443');
  });

  it.each<[string, Partial<ClusterAnswers>, object]>([
    ['on the control planes', {}, { endpoint: '10.0.0.100:8443', loadBalancer: { hosts: 'control-plane' } }],
    [
      'on machines of their own',
      { hosts: [...available.hosts, { name: 'lb-0', address: '10.0.0.40', role: 'load-balancer' }] },
      { endpoint: '10.0.0.100:6443', loadBalancer: { hosts: 'load-balancer' } },
    ],
    ['behind a name', { endpoint: 'api.example.com:8443' }, { endpoint: 'api.example.com:8443' }],
  ])('puts haproxy and keepalived %s before the virtual IP', (_where, more, expected) => {
    const parsed = parseConfig(clusterTemplate({ ...available, ...more }), 'cluster.yaml');
    const loadBalancer = { kind: 'haproxy-keepalived', virtualIP: '10.0.0.100' };
    expect(parsed.ok && parsed.config.spec.controlPlane).toMatchObject({ loadBalancer });
    expect(parsed.ok && parsed.config.spec.controlPlane).toMatchObject(expected);
  });

  it('takes all that can be answered', () => {
    const full = {
      ...answers,
      user: 'admin',
      sshPort: 2222,
      identityFile: '~/.ssh/id',
      proxyJump: 'jump.example.com',
      source: 'bundle',
      bundle: '../bundle',
    } as const;
    const parsed = parseConfig(clusterTemplate(full), 'cluster.yaml');
    expect(parsed.ok && parsed.config.spec).toMatchObject({
      ssh: { user: 'admin', port: 2222, identityFile: '~/.ssh/id', proxyJump: 'jump.example.com' },
      software: { source: 'bundle', bundle: '../bundle' },
      hosts: [{ ssh: { user: 'admin', port: 2222, become: 'sudo' } }, {}, {}],
    });
  });

  it.each([true, false])('carries an answer as data, whatever it holds; full: %s', (full) => {
    const hostile = 'x }\n  pki: { caKeyPlacement: first-host }\n#';
    const text = clusterTemplate({
      ...answers,
      full,
      user: hostile,
      name: hostile,
      hosts: [{ name: hostile, address: hostile, role: 'etcd' }],
    });
    expect(problemsOf(text)).toHaveLength(4);
    expect(problemsOf(clusterTemplate({ ...answers, full, name: '1e3', user: 'null' }))).toEqual([]);
  });

  it.each(['no', 'y', '0o17', '2026-12-20'])(
    'has quotes around %s, which other programs would take for no text',
    (name) => {
      expect(clusterTemplate({ ...answers, name })).toContain(`\n  name: "${name}"\n`);
    },
  );

  it('says by itself when there are no hosts yet', () => {
    expect(problemsOf(clusterTemplate({ ...answers, hosts: [] }))).toEqual([
      expect.stringMatching(/spec\.hosts: has no machine with the role etcd; list three or five machines$/),
    ]);
  });
});
