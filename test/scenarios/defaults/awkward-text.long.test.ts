import { copyFileSync, cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { serveReleases } from '../../releases/server.ts';
import { publishSmall } from '../../releases/small.ts';
import { awkward, commandsIn, type Input, inputs, watchFiles } from './awkward-text.ts';
import { adding, cluster, README } from './cluster.ts';

/** How a path is tried. */
interface PathCase {
  /** The rest of the command line; by default the command alone. */
  line?: string;
  /** The file that is copied to the path first. */
  reads?: string;
  /** Whether the command writes the path, or files below it. No other file may change. */
  writes?: true;
  /** Whether a printed command has the path. */
  advises?: true;
  /** Matches the output of a command that cannot succeed here. */
  ends?: RegExp;
}

const FORGED = /^\s*next: made up|\u202e/m;
const BUNDLE = 'bundle create --kubernetes v1.36.3';
const NOBODY = 'root@127.0.0.1:1';
const UNREACHABLE = /Connection refused|does not answer|unreachable/;
/** The simulated machines cannot serve a backup, so these commands get another file, and must say that they have read it. */
const NO_BACKUP = { reads: 'cluster.yaml', ends: /it is not a backup/ };

const PATHS: Readonly<Record<string, PathCase>> = {
  '--file': { line: 'backup create --force --out ../spare', reads: 'cluster.yaml', advises: true },
  '--vault': { line: 'backup create --force --out ../spare', advises: true },
  '--identity': { line: 'backup create --force --out ../spare', reads: '../identity.txt', advises: true },
  '--kubeconfig': { line: 'backup create --force --out ../spare', advises: true },
  'init --from': { line: 'init -f -', reads: '../inventory.ini' },
  'init --bundle': { line: 'init -f - --name lab --control-plane cp=10.77.0.20', ends: /is not a plain path/ },
  'apply PLANFILE': { line: 'apply --yes', reads: '../a.plan' },
  'kubeconfig --out': { writes: true, advises: true },
  'plan --out': { writes: true, advises: true },
  'plan --html': { writes: true },
  'status --html': { writes: true },
  'production --html': { writes: true, ends: /not met/ },
  'backup create --out': { writes: true, advises: true },
  'backup create --ssh-key': { line: `backup create --host ${NOBODY}`, ends: /cannot use the key file/ },
  'backup fetch --out': { writes: true, advises: true },
  'backup verify FILE': { reads: '../a.backup' },
  'backup drill BACKUP': NO_BACKUP,
  'backup open FILE': { line: 'backup open --to ../spare-directory', reads: '../a.backup' },
  'backup open --to': { line: 'backup open ../a.backup', writes: true },
  'backup kubectl BACKUP': NO_BACKUP,
  'backup export BACKUP': { line: 'backup export -n default', ...NO_BACKUP },
  'restore FILE': { reads: '../a.backup', ends: /--confirm|--yes/ },
  'certificates client --out': { line: 'certificates client app', writes: true, advises: true },
  'inspect --ssh-key': { line: `inspect ${NOBODY}`, ends: /cannot use the key file/ },
  'inspect --html': { line: `inspect ${NOBODY}`, ends: UNREACHABLE },
  'adopt --ssh-key': { line: `adopt -f new.yaml ${NOBODY}`, ends: /cannot use the key file/ },
  'bundle create --out': { line: BUNDLE, writes: true, advises: true },
  'render DIR': { writes: true },
  'runs show --html': { line: 'runs show last --vault ../old-vault', writes: true },
};

/** The command lines on which names are tried, where the command alone would not get as far. */
const LINES: Readonly<Record<string, string>> = {
  '': 'backup create --force --out ../spare',
  init: 'init -f - --name lab --control-plane cp=10.77.0.20',
  'backup create': `backup create --host ${NOBODY}`,
  inspect: `inspect ${NOBODY}`,
  adopt: `adopt -f new.yaml ${NOBODY}`,
  'bundle create': `${BUNDLE} --out ../spare-bundle`,
};

/** Like sftp, this splits its command at blanks. */
const SFTP = `#!/bin/sh
read -r verb first second _
case $verb in ls) ls -ln "$second" ;; get) cp "$first" "$second" ;; *) exit 1 ;; esac
`;

/** Makes a cluster in an awkward directory. No program that it starts reaches a network. */
async function awkwardCluster() {
  const made = await cluster(README, awkward(0, true));
  const { top, keelson, edit } = made;
  for (const name of ['bin', 'srv', 'releases']) mkdirSync(join(top, name));
  const program = (name: string, text: string) => writeFileSync(join(top, 'bin', name), text, { mode: 0o755 });
  program('ssh', '#!/bin/sh\n[ "$1" = -V ] && exec echo OpenSSH_9.2p1 >&2\necho Connection refused >&2\nexit 255\n');
  program('sftp', SFTP);
  program('kubectl', '#!/bin/sh\n');
  vi.stubEnv('PATH', `${top}/bin:${process.env.PATH}`);
  // A path that is split at its first space would end here.
  writeFileSync(join(top, awkward(0, true).split(/\s/)[0] ?? ''), 'precious');
  writeFileSync(
    '../inventory.ini',
    '[kube_control_plane]\ncp-0 ansible_host=10.77.0.20\n[etcd]\ncp-0\n[kube_node]\ncp-0\n',
  );
  cpSync(join(import.meta.dirname, '../../released/0.3.0/kept/vault'), '../old-vault', { recursive: true });
  await publishSmall({ folder: join(top, 'releases'), published: join(top, 'releases/published') });
  const served = await serveReleases(join(top, 'releases/published'));
  onTestFinished(() => served.close());
  const mirrors = ['dl.k8s.io', 'github.com', 'registry.k8s.io'].map((host) => `--mirror=${host}=${served.url}`);

  expect(await keelson('backup create --out ../a.backup')).toMatchObject({ code: 0 });
  edit(adding('kubelet: { maxPods: 50 }'));
  expect(await keelson('plan --out ../a.plan')).toMatchObject({ code: 0 });

  /** Gives the text to the command, and checks what holds for every command. */
  async function give({ name, command, flag, after }: Input, text: string, line: string | undefined) {
    const before = line === undefined ? Array<string>(after).fill('last') : [];
    const given = flag === undefined ? ['--', ...before, text] : [...before, `${flag}=${text}`];
    const rest = name === 'backup kubectl BACKUP' ? ['get', 'pods'] : [];
    const changed = watchFiles(top);
    const ran = await keelson(line ?? command, ...(command === 'bundle create' ? mirrors : []), ...given, ...rest);
    const why = `${name}\n${ran.said}`;
    expect.soft(ran.said, why).not.toMatch(FORGED);
    expect.soft(ran.said, why).not.toContain('error[internal]');
    const advised = commandsIn(ran.said);
    const mangled = advised.flat().filter((word) => word.includes(text.slice(0, 10)) && !word.includes(text));
    expect.soft(mangled, why).toEqual([]);
    return { ...ran, why, advised, changed: changed().filter((path) => !path.startsWith(join(top, 'spare'))) };
  }
  return { ...made, give };
}

it('every path that a command takes has a case', () => {
  expect(Object.keys(PATHS).toSorted()).toEqual(inputs.flatMap(({ isPath, name }) => (isPath ? name : [])).toSorted());
});

it('paths and names from the command line stay text', async () => {
  const { give, top } = await awkwardCluster();
  for (const [n, input] of inputs.entries()) {
    if (!input.isPath) {
      const { changed, why } = await give(input, awkward(100 + n, true), LINES[input.command]);
      expect.soft(changed, why).toEqual([]);
      continue;
    }
    const { line, reads, writes = false, advises = false, ends } = PATHS[input.name] ?? {};
    for (const path of [awkward(1000 + n, true), awkward(2000 + n, false)]) {
      if (reads !== undefined) copyFileSync(reads, path);
      const { code, said, why, advised, changed } = await give(input, path, line);
      if (ends === undefined) expect.soft(code, why).toBe(0);
      else expect.soft(said, why).toMatch(ends);
      const isAsked = (file: string) => writes && `${file}/`.startsWith(`${resolve(path)}/`);
      expect.soft(changed.some(isAsked), why).toBe(writes);
      expect
        .soft(
          changed.filter((file) => !isAsked(file)),
          why,
        )
        .toEqual([]);
      if (advises) expect.soft(advised.flat().join(' '), why).toContain(`/${path}`);
      for (const left of [path, join(top, 'spare-directory')]) rmSync(left, { recursive: true, force: true });
    }
  }
});

it('a backup from an SSH target arrives in the working directory, and overwrites no other file', async () => {
  const { sim, top, edit, keelson } = await awkwardCluster();
  edit(adding(`backup: { to: [{ kind: ssh, url: "backup@nas.example.com:${top}/srv" }] }`));
  expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
  // The target's backup is newer than those on the machines.
  await sim.clock.advance(60_000);
  const name = `lab-${sim.clock
    .now()
    .toISOString()
    .replace(/[-:]|\.\d+/g, '')}.backup`;
  copyFileSync('../a.backup', join(top, 'srv', name));
  const changed = watchFiles(top);

  const fetched = await keelson('backup fetch');
  expect(fetched).toMatchObject({ code: 0 });
  expect(changed()).toEqual([resolve(name)]);
  expect(readFileSync(name)).toEqual(readFileSync('../a.backup'));
  expect(commandsIn(fetched.said)).toEqual([['keelson', 'backup', 'verify', resolve(name)]]);

  rmSync(name);
  const restored = await keelson('restore latest --yes --confirm lab');
  expect(restored).toMatchObject({ code: 0 });
  expect(restored.said).not.toMatch(FORGED);
  expect(changed()).toContain(resolve(name));
  expect(changed().filter((file) => !file.startsWith(`${process.cwd()}/`))).toEqual([]);
});

it('names from the cluster stay text', async () => {
  const { keelson, put } = await cluster();
  const [apiGroup, role] = ['rbac.authorization.k8s.io', 'cluster-admin'];
  const apiVersion = `${apiGroup}/v1`;
  const rules = [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }];
  put({ apiVersion, kind: 'ClusterRole', metadata: { name: role }, rules });
  const roleRef = { apiGroup, kind: 'ClusterRole', name: role };
  const groups = ['system:anonymous', 'system:authenticated'];
  // Kubernetes forbids only / and % in these names.
  const names = groups.map((_, n) => awkward(n + 1, n === 0).replace('%', ''));
  for (const [n, name] of names.entries()) {
    const subjects = [
      { kind: 'Group', name: groups[n] },
      { kind: 'User', name: awkward(n + 3, true) },
    ];
    put({ apiVersion, kind: 'ClusterRoleBinding', metadata: { name }, roleRef, subjects });
    put({ apiVersion, kind: 'RoleBinding', metadata: { name, namespace: 'default' }, roleRef, subjects });
  }
  const [status, production] = [await keelson('status'), await keelson('production')];
  const advised = new Set(commandsIn(status.said).map((words) => JSON.stringify(words)));
  expect([...advised]).toEqual(
    names.map((name) => JSON.stringify(['kubectl', 'edit', 'clusterrolebinding', '--', name])),
  );
  expect(production.said).toContain('-awkward3');
  expect(status.said + production.said).not.toMatch(FORGED);
});
