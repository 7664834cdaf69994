import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parseConfig } from '../../src/config/parse.ts';
import { clusterTemplate } from '../../src/config/template.ts';
import { readArguments } from './arguments.ts';
import { prove } from './proof.ts';

const MACHINE = ['--control-plane', 'cp-0=10.0.0.11'];
const VERSIONS = ['--kubernetes-version', 'v1.35.1', '--upgrade-to=v1.36.2'];
const CHECKED = {
  hosts: [{ host: 'cp-0', address: '10.0.0.11', about: 'Rocky 9.6, x86_64, systemd 252' }],
  findings: [{ severity: 'warning', code: 'check.swap', host: 'cp-0', message: '10.0.0.11 swaps', action: 'Stop it.' }],
};

/** Returns a proof whose keelson only notes its commands, each with the configuration that it has found. */
function setUp() {
  const folder = mkdtempSync(join(tmpdir(), 'keelson-proof-test-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const directory = join(folder, 'proof');
  const file = join(directory, 'cluster.yaml');
  const calls: { command: string; config: ReturnType<typeof parseConfig> }[] = [];
  const run = (args: readonly string[], { fails = '', answer = true } = {}) =>
    prove(
      readArguments(args.includes('--resume') ? args : [...MACHINE, ...VERSIONS, '--directory', directory, ...args]),
      {
        keelson: async (_directory, [command = '', ...flags], into) => {
          const hosts = [{ name: 'cp-0', address: '10.0.0.11', role: 'control-plane' }] as const;
          const answers = { name: 'proof', kubernetesVersion: 'v1.35.1', hosts, user: 'root' };
          if (flags.includes('calico')) Object.assign(answers, { podNetwork: 'calico' });
          if (command === 'init')
            writeFileSync(file, clusterTemplate({ ...answers, topology: 'stacked', source: 'packages' }));
          if (into !== undefined) writeFileSync(into, JSON.stringify(CHECKED));
          calls.push({ command, config: parseConfig(readFileSync(file, 'utf8'), file) });
          return command === fails ? 1 : 0;
        },
        confirm: async () => answer,
        say: () => undefined,
        origin: 'keelson 1.0.0',
      },
    );
  return {
    folder,
    directory,
    run,
    commands: () => calls.map(({ command }) => command),
    specsAt: (wanted: string) =>
      calls.flatMap(({ command, config }) => (command === wanted && config.ok ? [config.config.spec] : [])),
    report: () => readFileSync(join(directory, 'report.md'), 'utf8'),
  };
}

it('touches no machine without a yes', async () => {
  const { run, commands } = setUp();
  await expect(run([], { answer: false })).rejects.toThrow('No machine was touched');
  expect(commands()).toEqual(['init', 'validate', 'validate']);
});

it('applies both versions with the suggested lines and the settings, and reports no name, address or value', async () => {
  const { folder, run, specsAt, commands, report } = setUp();
  const settings = join(folder, 'settings.yaml');
  writeFileSync(settings, 'spec: { software: { repository: { url: "https://secret.example.com/v{minor}/deb/" } } }');
  expect(await run(['--yes', '--suggested', '--settings', settings], { answer: false })).toBe(true);
  expect(specsAt('apply')).toMatchObject(
    ['v1.35.1', 'v1.36.2'].map((kubernetesVersion) => ({
      kubernetesVersion,
      software: {
        source: 'packages',
        repository: { url: `https://secret.example.com/${kubernetesVersion.slice(0, 5)}/deb/` },
      },
      backup: { to: [{ kind: 'folder' }] },
    })),
  );
  expect(commands().at(-1)).toBe('reset');
  expect(report()).toMatch(/has passed.*control-plane: Rocky 9\.6.*own settings: software\n.*check\.swap/s);
  expect(report()).not.toMatch(/secret|10\.0\.0|cp-0/);
});

it('passes the pod network to init, and names it in the report', async () => {
  const { run, specsAt, report } = setUp();
  expect(await run(['--yes', '--pod-network', 'calico'])).toBe(true);
  expect(specsAt('apply').map(({ network }) => network.cni.name)).toEqual(['calico', 'calico']);
  expect(report()).toMatch(/pod network: Calico v3\./);
});

it('stops at a failure, leaves the machines alone, and resumes with that stage', async () => {
  const { directory, run, commands, report } = setUp();
  expect(await run([], { fails: 'prepare' })).toBe(false);
  expect(commands().at(-1)).toBe('prepare');
  expect(report()).toMatch(/has failed at "prepare".*\| reset \| not run/s);
  await expect(run([])).rejects.toThrow('is not empty');
  const before = commands().length;
  expect(await run(['--resume', directory])).toBe(true);
  expect(commands()[before]).toBe('prepare');
  expect(report()).toMatch(/has passed.*prepare` ended with 1.*\| prepare \| passed/s);
});

it.each([
  [[], 'needs a machine'],
  [[...MACHINE, '--upgrade-to', 'v1.33.0'], 'cannot be upgraded'],
  [[...MACHINE, '--upgrade-to', 'latest'], 'is no version'],
  [[...MACHINE, '--settings', '--yes'], 'needs a value'],
  [[...MACHINE, '--file=prod.yaml'], 'not possible'],
  [[...MACHINE, '--resume', 'proof'], 'does not go together'],
])('refuses %j', (args, why) => {
  expect(() => readArguments(args)).toThrow(why);
});
