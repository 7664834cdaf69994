import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Command } from 'commander';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { foreignCommands, foreignOptions } from './command-hints.ts';
import { examplesOf } from './define.ts';
import { recorder } from './io.ts';
import { buildProgram } from './program.ts';
import type { Prompter } from './prompter.ts';
import { noQuestion, run } from './testing/run.ts';

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'keelson-cli-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

function everyCommand(): Command[] {
  const below = (command: Command): Command[] => [command, ...command.commands.flatMap(below)];
  return below(buildProgram(async () => undefined, { out: () => undefined, err: () => undefined, columns: 80 })).slice(
    1,
  );
}

describe('help', () => {
  it('stands on standard output, and is no error', async () => {
    const { code, out, err } = await run(['--help']);
    expect({ code, err }).toEqual({ code: 0, err: '' });
    expect(out).toContain('Exit codes:');
  });
  it('lists each command once, under a task, and begins its examples with a Kubernetes cluster', async () => {
    const { out } = await run(['--help']);
    const [, listed = '', examples = ''] = out.split(/^(?:Create a cluster|Examples):$/m);
    const names = everyCommand().flatMap((command) => (command.parent?.parent === null ? [command.name()] : []));
    const [tasks = ''] = listed.split(/^Options:$/m);
    expect(tasks.match(/(?<=^ {2})[a-z]+/gm)?.sort()).toEqual([...names, 'help'].sort());
    expect(out).not.toContain('Commands:');
    expect(examples).toMatch(/^\n {2}# .*Kubernetes.*\n {2}keelson init .*--control-plane/);
  });
  it('is that of the command which it names, also below another one', async () => {
    for (const argv of [
      ['help', 'backup', 'create'],
      ['backup', 'create', '--help'],
    ])
      expect(await run(argv)).toMatchObject({ code: 0, out: expect.stringMatching(/^Usage: keelson backup create /) });
  });
  it('lists the global options once, and not for each command', async () => {
    expect((await run(['--help'])).out).toContain('--no-color');
    const { out } = await run(['backup', 'create', '--help']);
    expect(out).not.toContain('--no-color');
    expect(out).toContain('keelson --help lists');
  });
  it('names only commands that there are to whoever comes from another tool', () => {
    const names = everyCommand().flatMap((command) => (command.parent?.parent === null ? [command.name()] : []));
    expect(names.filter((name) => foreignCommands.has(name))).toEqual([]);
    const answers = [...foreignCommands.values(), ...foreignOptions.values()].join(' ');
    const named = [...answers.matchAll(/keelson ([a-z]+)/g)].flatMap(([, name = '']) =>
      name === 'does' ? [] : [name],
    );
    expect(named.length).toBeGreaterThan(foreignCommands.size);
    expect(named.filter((name) => !names.includes(name))).toEqual([]);
  });
  it('has examples on every command that does something', () => {
    const without = everyCommand().filter((c) => c.commands.length === 0 && examplesOf(c).length === 0);
    expect(without.map((c) => c.name())).toEqual([]);
  });
  it('gives examples that the command line itself takes', async () => {
    for (const command of everyCommand()) {
      for (const { line } of examplesOf(command)) {
        for (const words of line.split(/&&|\|/).map((part) => part.trim().split(/\s+/))) {
          if (words[0] !== 'keelson') continue;
          const given = words.slice(1).filter((word, n, all) => word !== '>' && all[n - 1] !== '>');
          const parsed: string[] = [];
          const program = buildProgram(async (_load, _args, ran) => void parsed.push(ran.name()), {
            out: () => undefined,
            err: () => undefined,
            columns: 80,
          });
          await program.parseAsync(given, { from: 'user' });
          expect(parsed, line).toHaveLength(1);
        }
      }
    }
  });
  it('without a command is an error', async () => {
    const { code, out, err } = await run([]);
    expect(code).toBe(1);
    expect(out).toBe('');
    expect(err).toContain('Usage: keelson');
  });
});

describe('bad usage', () => {
  const cases: [what: string, argv: string[], says: RegExp][] = [
    ['an unknown command', ['plna'], /unknown command 'plna'[\s\S]*Did you mean plan/],
    ['an unknown flag', ['plan', '--nope'], /unknown option '--nope'/],
    ['a missing argument', ['unlock'], /missing required argument 'ID'/],
    ['an argument too many', ['version', 'x'], /too many arguments/],
    ['a format that is none', ['plan', '-o', 'xml'], /Allowed choices are human, json, yaml/],
    ['a time that is none', ['plan', '--timeout', 'soon'], /90s, 10m or 1h30m/],
    ['a command of another tool', ['destroy'], /next: keelson reset removes the whole cluster/],
    ['an upgrade', ['upgrade'], /change spec\.kubernetesVersion/],
    ['an option of another tool', ['apply', '--dry-run=server'], /keelson plan shows what keelson apply would change/],
    ['an option with one dash', ['apply', '-auto-approve'], /With --yes nothing is asked\. See keelson apply --help\./],
    ['an argument that is missing', ['backup', 'verify'], /next: See keelson backup verify --help\./],
    ['a flag of kubectl', ['backup', 'kubectl', 'latest', 'get', 'pods', '-n', 'shop'], /Put -- before/],
    ['--host with targets', ['backup', 'create', '--host', 'a b', '--to-targets'], /--to-targets does not apply with/],
    ['--host with a file', ['backup', 'create', '--host', 'a b', '-f', 'x.yaml'], /--file does not apply with --host/],
    ['a host that is none', ['backup', 'create', '--host', 'a b'], /does not have the form \[USER@\]ADDRESS/],
    ['a login without --host', ['backup', 'create', '--ssh-key', 'key'], /--ssh-key applies only with --host/],
    ['help for an unknown command', ['help', 'aply'], /unknown command 'aply'\n {2}next: Did you mean apply\?/],
    ['help for another one', ['backup', 'crate', '--help'], /unknown command 'crate'\n {2}next: Did you mean create\?/],
    [
      'a command below one that does something',
      ['runs', 'shw'],
      /unknown command 'shw'\n {2}next: Did you mean show\?/,
    ],
    ['an unknown shell', ['completion', 'tcsh'], /Allowed choices are bash, zsh, fish/],
  ];
  it.each(cases)('%s', async (_what, argv, says) => {
    const { code, out, err } = await run(argv);
    expect({ code, out }).toEqual({ code: 1, out: '' });
    expect(err).toMatch(/^error\[usage\]: /);
    expect(err).toMatch(says);
  });
});

it.each(['version', '--version', 'plan --version'])('%s begins with the version and the commit', async (words) => {
  const { version, commit } = JSON.parse((await run(['version', '-o', 'json'])).out);
  expect(commit).toMatch(/^[0-9a-f]{40}(-dirty)?$/);
  const { code, out, err } = await run(words.split(' '));
  expect([code, out.split('\n')[0], err]).toEqual([
    0,
    `keelson ${version} (${commit.slice(0, 8)}${commit.slice(40)})`,
    '',
  ]);
});

describe('-o json', () => {
  it('makes a document of the result', async () => {
    const { code, out } = await run(['version', '-o', 'json']);
    expect(code).toBe(0);
    expect(JSON.parse(out)).toMatchObject({
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'Version',
      version: expect.stringMatching(/^\d+\.\d+\.\d+/),
    });
  });
  it.each([
    ['of usage', ['-o', 'json', 'plna'], 'usage'],
    ['of usage, written otherwise', ['plna', '--output=json'], 'usage'],
    ['of the configuration', ['plan', '-ojson', '-f', '/nonexistent/cluster.yaml'], 'config.unreadable'],
  ])('makes a document of errors %s, and leaves standard output empty', async (_what, argv, code) => {
    const ran = await run(argv);
    expect({ code: ran.code, out: ran.out }).toEqual({ code: 1, out: '' });
    expect(ran.err.trimEnd().split('\n')).toHaveLength(1);
    expect(JSON.parse(ran.err)).toMatchObject({
      apiVersion: 'keelson.dev/v1alpha1',
      kind: 'Error',
      exitCode: 1,
      error: { code },
    });
  });
  it('says the same as yaml', async () => {
    const [json, yaml] = await Promise.all([run(['version', '-o', 'json']), run(['version', '-o', 'yaml'])]);
    const { parse } = await import('yaml');
    expect(parse(yaml.out)).toEqual(JSON.parse(json.out));
  });
});

describe('questions', () => {
  it('are never asked off a terminal: the flags are named', async () => {
    const { code, err } = await run(['init', '-f', join(folder, 'asked.yaml')]);
    expect(code).toBe(1);
    expect(err).toContain('--name NAME and --control-plane ADDRESS');
  });
  it('are asked at a terminal, for what no flag has said', async () => {
    const asked: string[] = [];
    const prompter: Prompter = {
      ...noQuestion,
      text: async (question, initial) => {
        asked.push(question);
        return question.startsWith('Machines') ? 'a=10.0.0.1 b=10.0.0.2, c=10.0.0.3' : initial;
      },
    };
    const file = join(folder, 'answered.yaml');
    const { code } = await run(
      ['init', '-f', file, '--name', 'lab', '--user', 'admin'],
      { interactive: true },
      prompter,
    );
    expect(code).toBe(0);
    expect(asked.map((q) => q.split(' ')[0])).toEqual(['Version', 'Control', 'Machines', 'Where']);
    expect(readFileSync(file, 'utf8')).toMatch(/name: c, address: 10\.0\.0\.3/);
  });
  it('lead to a cluster', async () => {
    const answers: Readonly<Record<string, string>> = {
      Control: 'cp-0=10.0.0.1',
      'Workers:': 'worker-0=10.0.0.2 worker-1=10.0.0.3',
      Name: 'api.example.com:6443',
    };
    const asked: string[] = [];
    const text: Prompter['text'] = async (question, initial) => {
      const [word = ''] = question.split(' ');
      asked.push(word);
      return answers[word] ?? initial;
    };
    const file = join(folder, 'cluster.yaml');
    const flags = ['--name', 'lab', '--user', 'admin', '--kubernetes-version', 'v1.36.3'];
    const { code } = await run(['init', '-f', file, ...flags], { interactive: true }, { ...noQuestion, text });
    expect(code).toBe(0);
    expect(asked).toEqual(['Control', 'Workers:', 'Virtual', 'Name', 'Pod', 'Where']);
    const written = readFileSync(file, 'utf8');
    expect(written).toMatch(/topology: stacked/);
    expect(written).toMatch(/^ {4}endpoint: api\.example\.com:6443/m);
    expect(written).toMatch(/name: worker-1, address: 10\.0\.0\.3, roles: \[worker\]/);
  });
  it('lead to a highly available one', async () => {
    const offered: string[] = [];
    const text: Prompter['text'] = async (question, initial) => {
      if (question.startsWith('Control')) return 'cp-0=10.0.0.1 cp-1=10.0.0.2 cp-2=10.0.0.3';
      if (question.startsWith('Virtual')) return '10.0.0.100';
      offered.push(initial);
      return initial;
    };
    const flags = ['--name', 'lab', '--user', 'admin', '--kubernetes-version', 'v1.36.3', '--source', 'packages'];
    const ran = await run(['init', '-f', '-', ...flags], { interactive: true }, { ...noQuestion, text });
    expect(ran.code).toBe(0);
    expect(offered).toEqual(['', '10.0.0.100:8443', 'flannel']);
    expect(ran.out).toMatch(/^ {4}endpoint: 10\.0\.0\.100:8443$/m);
    expect(ran.out).toMatch(/^ {6}virtualIP: 10\.0\.0\.100$/m);
  });
  it('refuse a wrong answer at once', async () => {
    const answers: Readonly<Record<string, readonly string[]>> = {
      Name: ['UPPER', '', 'lab'],
      Version: ['1.36', 'v1.36.3'],
      Control: ['cp-0=', 'cp-0=10.0.0.1 cp-1=10.0.0.2', 'cp-0=10.0.0.1 cp-1=10.0.0.2 cp-2=10.0.0.3'],
      'Workers:': ['cp-0=10.0.0.4', 'worker-0=10.0.0.3', 'worker-0=10.0.0.4'],
      Virtual: ['10.0.0', '10.0.0.2', ''],
      'Name and port': ['not an endpoint', '10.0.0.1:6443', 'api.example.com:6443'],
      Pod: ['weave', 'cilium'],
      SSH: ['-x', 'root'],
      Where: ['floppy', 'packages'],
    };
    const taken: Record<string, string[]> = {};
    const text: Prompter['text'] = async (question, _initial, check) => {
      const key = question.startsWith('Name and port') ? 'Name and port' : (question.split(' ')[0] ?? '');
      const good = (answers[key] ?? []).filter((answer) => check?.(answer) === undefined);
      taken[key] = good;
      return good[0] ?? '';
    };
    const { code } = await run(['init', '-f', '-'], { interactive: true }, { ...noQuestion, text });
    expect(taken).toEqual(Object.fromEntries(Object.entries(answers).map(([key, all]) => [key, [all.at(-1)]])));
    expect(code).toBe(0);
  });
  it('choose a haproxy on each node if the virtual IP and the endpoint stay empty', async () => {
    const text: Prompter['text'] = async (question, initial, check) => {
      const answer = question.startsWith('Control') ? 'cp-0=10.0.0.1 cp-1=10.0.1.1 cp-2=10.0.2.1' : (initial ?? '');
      expect(check?.(answer)).toBeUndefined();
      return answer;
    };
    const { out } = await run(['init', '-f', '-'], { interactive: true }, { ...noQuestion, text });
    expect(out).toMatch(/^ +kind: local$/m);
  });
  it('are not asked with -o json, not even at a terminal', async () => {
    const { code, err } = await run(['init', '-o', 'json', '-f', join(folder, 'json.yaml')], { interactive: true });
    expect(code).toBe(1);
    expect(JSON.parse(err).error.action).toContain('--name');
  });
});

describe('init', () => {
  const machines = ['--name', 'lab', '--host', 'a=10.0.0.1', '--host', 'b=10.0.0.2', '--host', 'c=10.0.0.3'];
  it('writes a file once', async () => {
    const file = join(folder, 'once.yaml');
    expect((await run(['init', '-f', file, ...machines])).code).toBe(0);
    const before = readFileSync(file, 'utf8');
    const again = await run(['init', '-f', file, '--name', 'other', '--host', 'a=10.0.0.1']);
    expect(again.code).toBe(1);
    expect(again.err).toContain('--force');
    expect(readFileSync(file, 'utf8')).toBe(before);
  });
  it('writes to standard output with -f -', async () => {
    const { code, out } = await run(['init', '-f', '-', ...machines]);
    expect(code).toBe(0);
    expect(out).toContain('kind: Cluster');
  });
  it('refuses answers that make no cluster, with the flag', async () => {
    const { code, err } = await run([
      'init',
      '-f',
      join(folder, 'bad.yaml'),
      '--name',
      'UPPER',
      '--host',
      'a=10.0.0.1',
    ]);
    expect(code).toBe(1);
    expect(err).toContain('--name: ');
    // bad.yaml was never written.
    expect(err).not.toContain('bad.yaml');
  });
  it.each([
    [['--source', 'bundle'], '--source bundle needs --bundle DIR'],
    [['--source', 'packages', '--bundle', './b'], '--bundle goes with --source bundle, not with --source packages'],
    [['--source', 'floppy'], "'--source <SOURCE>' argument 'floppy' is invalid"],
    [['--kubernetes-version', '1.36'], '--kubernetes-version: '],
    [['--user', '-x'], '--user: '],
    [['--host', 'd=10.0.0'], '--host, machine 4, its address: '],
    [['--host', 'D=10.0.0.4'], '--host, machine 4, its name: '],
    [['--host', 'd=10.0.0.4'], '--host: '],
    [['--host', 'd=10.0.0.4'], 'make the file with one machine less'],
    [
      ['--host', 'a=10.0.0.4', '--host', 'e=10.0.0.5'],
      '--host, machine 4, its name: "a" is also the name of machine 1',
    ],
    [['--host', 'd=10.0.0.1', '--host', 'e=10.0.0.5'], '"10.0.0.1" is also the address of machine 1'],
    [['--host', 'd='], '--host "d=" is not [NAME=][USER@]ADDRESS[:PORT]'],
  ])('names the flag of %j', async (flags, says) => {
    const { code, err } = await run(['init', '-f', join(folder, 'flags.yaml'), ...machines, ...flags]);
    expect(code).toBe(1);
    expect(err).toContain(says);
  });
  const cluster = [
    '--name',
    'lab',
    '--control-plane',
    'cp-0=10.0.0.1',
    '--worker',
    'worker-0=10.0.0.2',
    '--bundle',
    'b',
  ];
  it('says that flannel is hard to replace, and writes Cilium’s values beside the file', async () => {
    const own = mkdtempSync(join(folder, 'network-'));
    expect((await run(['init', '-f', join(own, 'flannel.yaml'), ...cluster])).out).toContain('means an outage');
    for (const form of [[], ['--full', '--force']]) {
      expect(
        await run(['init', '-f', join(own, 'cluster.yaml'), ...cluster, '--pod-network', 'cilium', ...form]),
      ).toMatchObject({ code: 0 });
      expect(readFileSync(join(own, 'cluster.yaml'), 'utf8')).toMatch(/^ +values: \.\/cilium\.yaml$/m);
      expect(readFileSync(join(own, 'cilium.yaml'), 'utf8')).toContain(
        'k8sServiceHost: "10.0.0.1"\nk8sServicePort: 6443',
      );
    }
  });
  it.each([
    ['v1.35.2', 'crd.projectcalico.org.v1'],
    ['v1.36.3', 'projectcalico.org.v3'],
  ])('writes Calico’s chart with the CRDs that work on %s, and its values', async (version, crds) => {
    const own = mkdtempSync(join(folder, 'network-'));
    const flags = [...cluster, '--pod-network', 'calico', '--kubernetes-version', version];
    for (const form of [[], ['--full', '--force']]) {
      const { out } = await run(['init', '-f', join(own, 'cluster.yaml'), ...flags, ...form]);
      expect(out).toMatch(/Calico needs helm.*to the bundle with --image/s);
      const text = readFileSync(join(own, 'cluster.yaml'), 'utf8');
      expect(text).toMatch(new RegExp(`^ +crds: ${crds}$`, 'm'));
      expect(text).not.toMatch(/^ +withoutKubeProxy/m);
      expect(readFileSync(join(own, 'calico.yaml'), 'utf8')).toContain('{cidr: 10.244.0.0/16, encapsulation: VXLAN');
    }
  });
  it.each([
    ['cilium', 'k8sServiceHost: "127.0.0.1"\nk8sServicePort: 7445'],
    ['calico', 'kubernetesServiceEndpoint: { host: "127.0.0.1", port: "7445" }'],
  ])('gives several control planes without an endpoint a haproxy on each node, and tells %s', async (name, lines) => {
    const own = mkdtempSync(join(folder, 'local-'));
    const more = ['--control-plane', 'cp-1=10.0.1.1', '--control-plane', 'cp-2=10.0.2.1', '--pod-network', name];
    expect(await run(['init', '-f', join(own, 'cluster.yaml'), ...cluster, ...more])).toMatchObject({ code: 0 });
    expect(readFileSync(join(own, 'cluster.yaml'), 'utf8')).toMatch(
      /controlPlane:\n +loadBalancer:\n +# .*loopback.*\n +# .*--virtual-ip.*\n +kind: local\n/,
    );
    expect(readFileSync(join(own, `${name}.yaml`), 'utf8')).toContain(lines);
  });
  it('makes a file for a cluster', async () => {
    const { code, out } = await run(['init', '-f', '-', ...cluster]);
    expect(code).toBe(0);
    expect(out).toContain('topology: stacked');
    expect(out).toMatch(/roles: \[control-plane\][\s\S]*roles: \[worker\]/);
  });
  it.each([
    [['--control-plane', 'cp-1=10.0.0.3'], '--control-plane: has 2 machines with the role control-plane'],
    [['--endpoint', 'not an endpoint'], '--endpoint: "not an endpoint" is not an endpoint'],
    [['--endpoint', '10.0.0.1:8443'], '--endpoint: has port 8443'],
    [
      ['--worker', 'worker-0=10.0.0.9'],
      '--worker, machine 2, its name: "worker-0" is also the name of machine 1 of --worker',
    ],
    [['--topology', 'external'], '--host: has no machine with the role etcd'],
    [['--host', 'etcd-0=10.0.0.9', '--topology', 'stacked'], '--host, machine 1, its roles: '],
    [['--worker', '=x'], '--worker "=x" is not [NAME=][USER@]ADDRESS[:PORT]'],
    [['--load-balancer', 'lb-0=10.0.0.7'], '--load-balancer needs --virtual-ip ADDRESS'],
    [['--virtual-ip', '10.0.0.2'], '--virtual-ip: "10.0.0.2" is the address of worker-0'],
    [['--virtual-ip', '10.0.0'], 'error[config.invalid]: --virtual-ip: "10.0.0" is not an IPv4 or IPv6 address'],
    [['--virtual-ip', '10.0.0.9', '--endpoint', 'api.example.com:6443'], '--endpoint: has port 6443'],
    [['--virtual-ip', '10.0.0.9', '--endpoint', 'api.example.com:6443'], 'machines of its own with --load-balancer'],
    [
      ['--virtual-ip', '10.0.0.9', '--load-balancer', 'lb-0=10.0.0.2'],
      '--load-balancer, machine 1, its address: "10.0.0.2" is also the address of machine 1 of --worker',
    ],
  ])('names the flag of %j for a cluster', async (flags, says) => {
    const { code, err } = await run(['init', '-f', join(folder, 'flags.yaml'), ...cluster, ...flags]);
    expect(code).toBe(1);
    expect(err).toContain(says);
  });
  it('takes several control planes behind a load balancer that the user keeps', async () => {
    const several = ['cp-1=10.0.0.3', 'cp-2=10.0.0.4'].flatMap((one) => ['--control-plane', one]);
    const { code, out } = await run(['init', '-f', '-', ...cluster, ...several, '--endpoint', '10.0.0.9:443']);
    expect(code).toBe(0);
    expect(out).toContain('endpoint: 10.0.0.9:443');
  });
  it('takes a bundle by its directory alone', async () => {
    const { out } = await run(['init', '-f', '-', ...machines, '--bundle', './b']);
    expect(out).toContain('source: bundle');
    expect(out).toContain('bundle: ./b');
  });
});

describe('colour', () => {
  const err = () => recorder(100, true);
  it.each([
    ['on a terminal', {}, [], true],
    ['not with NO_COLOR', { NO_COLOR: '1' }, [], false],
    ['with an empty NO_COLOR', { NO_COLOR: '' }, [], true],
    ['not with --no-color', {}, ['--no-color'], false],
    ['not on a dumb terminal', { TERM: 'dumb' }, [], false],
  ])('%s', async (_when, env, flags, coloured) => {
    const stderr = err();
    await run(['plan', '-f', '/nonexistent/cluster.yaml', ...flags], { stderr, env });
    expect(stderr.text().includes('\u001b[')).toBe(coloured);
  });
  it('off a terminal with FORCE_COLOR alone', async () => {
    for (const [env, coloured] of [
      [{ FORCE_COLOR: '1' }, true],
      [{ FORCE_COLOR: '0' }, false],
      [{}, false],
    ] as const) {
      const ran = await run(['plan', '-f', '/nonexistent/cluster.yaml'], { env });
      expect(ran.err.includes('\u001b[')).toBe(coloured);
    }
  });
});

describe('the journal', () => {
  it('says that there are no runs', async () => {
    const file = join(folder, 'runs.yaml');
    await run([
      'init',
      '-f',
      file,
      '--name',
      'lab',
      '--host',
      'a=10.0.0.1',
      '--host',
      'b=10.0.0.2',
      '--host',
      'c=10.0.0.3',
    ]);
    expect(JSON.parse((await run(['runs', '-f', file, '-o', 'json'])).out)).toMatchObject({
      kind: 'RunList',
      runs: [],
    });
    expect((await run(['runs', 'show', '../../etc/passwd', '-f', file])).err).toMatch(/^error\[vault\.run-unknown\]/);
  });
});
