import { spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { versionText } from '../src/cli/version.ts';

const root = join(import.meta.dirname, '..');
const env = { ...process.env, PATH: `${dirname(process.execPath)}:${process.env.PATH}` };

let prefix: string;
let installed: string;

function run(argv: readonly [string, ...string[]], cwd = prefix): string {
  const [program, ...args] = argv;
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, env, encoding: 'utf8' });
  if (status !== 0) throw new Error(`${argv.join(' ')} ended with ${status}:\n${stdout}${stderr}`);
  return stdout.trim();
}

// npm gets no network, cache or scripts: the archive has to hold everything that it needs.
beforeAll(() => {
  prefix = mkdtempSync(join(tmpdir(), 'keelson-package-'));
  const archive = run([process.execPath, 'tools/pack.ts', '--package-only', '--out', join(prefix, 'made')], root);
  run([
    'npm',
    'install',
    '--global',
    '--prefix',
    prefix,
    '--offline',
    '--cache',
    join(prefix, 'cache'),
    '--ignore-scripts',
    '--no-audit',
    '--no-fund',
    archive,
  ]);
  installed = join(prefix, 'lib/node_modules/keelson');
});
afterAll(() => {
  rmSync(prefix, { recursive: true });
});

it('says how it is packed', () => {
  expect(run([process.execPath, 'tools/pack.ts', '--help'], root)).toMatch(/^npm run pack -- \[--out FOLDER\]/);
  const { status, stderr } = spawnSync(process.execPath, ['tools/pack.ts', '--to', 'x'], {
    cwd: root,
    encoding: 'utf8',
  });
  expect([status, stderr]).toEqual([1, expect.stringMatching(/^Unknown option '--to'.*\nnpm run pack/)]);
});

describe('the published package', () => {
  it('starts as a command', () => {
    expect(run([join(prefix, 'bin/keelson'), 'version'])).toContain(versionText());
    expect(run([join(prefix, 'bin/keelson'), '--help'])).toContain('apply');
    expect(run([join(prefix, 'bin/keelson'), 'version', '--output', 'yaml'])).toContain('kind: Version\n');
  });

  it('needs nothing else: no dependencies, no scripts, and a Node only where npm reaches its registry', () => {
    const manifest = JSON.parse(readFileSync(join(installed, 'package.json'), 'utf8')) as object;
    expect(Object.keys(manifest).sort()).toEqual([
      'bin',
      'description',
      'engines',
      'exports',
      'files',
      'license',
      'name',
      'optionalDependencies',
      'type',
      'version',
    ]);
    expect(readdirSync(join(prefix, 'lib/node_modules')).filter((name) => !name.startsWith('.'))).toEqual(['keelson']);
  });

  it('carries the licences of what is bundled, and no tests or sources', () => {
    const notices = readFileSync(join(installed, 'dist/THIRD-PARTY-NOTICES.txt'), 'utf8');
    expect(notices).toContain('==== zod ');
    expect(notices).toContain('==== commander ');
    expect(readdirSync(installed)).toEqual(expect.arrayContaining(['CHANGELOG.md', 'LICENSE']));
    const files = readdirSync(installed, { recursive: true, encoding: 'utf8' });
    expect(files.filter((file) => /\.test\.|^src|(?<!\.d)\.ts$/.test(file))).toEqual([]);
  });

  it('has the guides, and the schema that the file of init names', () => {
    expect(readdirSync(join(installed, 'docs/guides'))).toContain('a-machine-is-lost.md');
    const file = run([join(prefix, 'bin/keelson'), 'init', '-f', '-', '--name', 'lab', '--host', 'etcd-0=10.77.0.10']);
    const schema = /^# yaml-language-server: \$schema=(.*)$/m.exec(file)?.[1] ?? '';
    expect(JSON.parse(readFileSync(schema, 'utf8'))).toMatchObject({ type: 'object' });
  });

  it('is a library whose types are known to whoever has no packages of ours', () => {
    const file = join(prefix, 'lib/consumer.mts');
    writeFileSync(
      file,
      `import { type ClusterConfig, KeelsonError, readConfig } from 'keelson';
const error = await readConfig({ file: 'cluster.yaml', text: '' }).catch((reason) => reason);
export const right = (config: ClusterConfig): string => config.metadata.name;
// @ts-expect-error A type that is not found would be any, and fit.
export const wrong = (config: ClusterConfig): number => config.metadata;
if (!(error instanceof KeelsonError)) throw new Error('an empty file is no configuration');
`,
    );
    const flags = ['--noEmit', '--strict', '--module', 'nodenext', '--target', 'es2024', '--types', 'node'];
    const types = ['--typeRoots', join(root, 'node_modules/@types')];
    expect(run([join(root, 'node_modules/.bin/tsc'), ...flags, ...types, file])).toBe('');
    expect(run([process.execPath, '--disable-warning=ExperimentalWarning', file])).toBe('');
  });
});

describe('the examples of the library', () => {
  it.each([
    ['apply.mjs', 1, /^host\.unreachable: /m],
    ['status.mjs', 3, /^error host\./m],
  ])('%s stands in the page, and ends by itself on a cluster that cannot be reached', (name, code, says) => {
    const example = readFileSync(join(root, 'examples', name), 'utf8');
    expect(readFileSync(join(root, 'docs/guides/installing.md'), 'utf8')).toContain(`\`\`\`js\n${example}\`\`\``);
    const folder = join(prefix, 'lib');
    writeFileSync(join(folder, name), example);
    const cluster = readFileSync(join(root, 'examples/lab-etcd.yaml'), 'utf8');
    writeFileSync(join(folder, 'cluster.yaml'), cluster.replace(/source: bundle\n.*\n/, 'source: preinstalled\n'));
    // This ssh reaches no machine.
    mkdirSync(join(folder, 'bin'), { recursive: true });
    writeFileSync(join(folder, 'bin/ssh'), '#!/bin/sh\n[ "$1" = -V ] || exit 255\necho OpenSSH_9.2p1 >&2\n', {
      mode: 0o755,
    });
    const { status, stdout, stderr } = spawnSync(process.execPath, [name], {
      cwd: folder,
      env: { ...env, PATH: `${join(folder, 'bin')}:${env.PATH}`, HOME: folder },
      encoding: 'utf8',
      timeout: 600_000,
    });
    expect([status, stdout, stderr]).toEqual([code, expect.stringMatching(says), '']);
  });

  it('one begins the types, for whoever reads them first', () => {
    const example = readFileSync(join(root, 'examples/apply.mjs'), 'utf8');
    const inDoc = example
      .slice(example.indexOf('const cluster'))
      .replace(/^(.*)\n/gm, (_, line: string) => ` * ${line}`.trimEnd().concat('\n'));
    expect(readFileSync(join(root, 'src/index.ts'), 'utf8')).toContain(` * \`\`\`js\n${inDoc} * \`\`\`\n`);
  });

  it('has the JSON Schema beside it', () => {
    const schema =
      "const s = await import('keelson/schema/cluster.schema.json', { with: { type: 'json' } }); console.log(s.default.type)";
    expect(run([process.execPath, '--input-type=module', '-e', schema], join(prefix, 'lib'))).toBe('object');
  });
});

describe('the checkout as a package', () => {
  it('has no script for which npm installs all tools whenever somebody installs it from a git address', () => {
    const { scripts } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { scripts: object };
    const preparing = ['preinstall', 'install', 'postinstall', 'prepare', 'prepack', 'build'];
    expect(Object.keys(scripts).filter((name) => preparing.includes(name))).toEqual([]);
  });
});
