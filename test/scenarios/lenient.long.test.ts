import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../src/cli/testing/run.ts';
import { componentFile, POLICY_FILE } from '../../src/desired/component-files.ts';
import { hostId } from '../../src/model/ids.ts';
import type { SimProcess } from '../../src/testing/sim/process.ts';
import { runningCluster } from './sim/founded.ts';
import { applied, having } from './sim/having.ts';
import { backUp, backups, meanwhile } from './sim/restore.ts';
import { contextOf } from './sim/target.ts';
import { shapeOf, subjectOf } from './sim/world.ts';

// The real commands read a real cluster.yaml here. Only the adapters are those of the simulation.

const shape = shapeOf('stacked-1+1', 'preinstalled');
let current: SimProcess;

vi.mock('../../src/operations/open/ports.ts', async (original) => ({
  ...(await original()),
  openPorts: async () => ({ ports: current.ports, close: () => {} }),
}));
vi.mock('../../src/host/machines.ts', () => ({
  openMachines: async () => {
    const { get, asked } = contextOf(current, subjectOf(shape)).machines;
    return { get, asked, connect: async () => {}, close: async () => {} };
  },
}));
vi.mock('../../src/operations/backup/unpack.ts', () => ({ unpackBackup: async () => ({ files: [] }) }));
vi.mock('../../src/operations/machines/trust.ts', () => ({ scanCluster: async () => ({ scanned: [] }) }));

const policy = (field: string): string =>
  `apiVersion: audit.k8s.io/v1\nkind: Policy\nrules:\n  - { level: None, ${field}: [probe] }\n  - { level: Metadata }\n`;

it('a mistake that an older keelson has applied stops plans, is a warning in status, and stops no restore', async () => {
  const own = await backups();
  onTestFinished(() => own[Symbol.asyncDispose]());
  const sim = await runningCluster(shape, 1);
  const old = having(shape, { audit: { space: '1Gi', policy: './audit.yaml' } });
  const files = { ...old.files, forComponents: [componentFile(POLICY_FILE, policy('user'))] };
  expect(await applied(sim, shape, { ...old, files })).toBe('done');
  const backup = await backUp(sim, shape, own);
  const cp = hostId('cp-0');
  expect(sim.etcd.clientPut(cp, 'later', 'there')).toBe(true);

  const file = join(own.folder, 'cluster.yaml');
  const spec = {
    ...old.config.spec,
    software: { source: 'preinstalled' },
    audit: { space: '1Gi', policy: './audit.yaml' },
  };
  writeFileSync(file, JSON.stringify({ ...old.config, spec }));
  writeFileSync(join(own.folder, 'audit.yaml'), policy('user'));
  const keelson = async (...args: string[]) => {
    current = sim.process();
    const ran = await meanwhile(sim, run([...args, '-f', file, '--identity', own.identityFile]));
    current.exit();
    return { ...ran, said: `${ran.out}${ran.err}`.replace(/\s+/g, ' ') };
  };

  const MISTAKE = './audit.yaml:4: rules[0].user: is not a field; did you mean users?';
  expect(await keelson('plan')).toMatchObject({ code: 1, said: expect.stringContaining(MISTAKE) });
  const warnings = async () => {
    const { findings } = JSON.parse((await keelson('status', '-o', 'json')).out);
    return findings.filter(({ code }: { code: string }) => code.startsWith('config.'));
  };
  expect(await warnings()).toMatchObject([{ severity: 'warning', message: expect.stringContaining(MISTAKE) }]);

  sim.ending = true;
  const restored = await keelson('restore', backup, '--yes', '--skip-backup', '--confirm', old.config.metadata.name);
  expect(restored.code, restored.said).toBe(0);
  expect(sim.etcd.data(cp)?.log.map(({ key }) => key)).not.toContain('later');

  writeFileSync(join(own.folder, 'audit.yaml'), policy('users'));
  const corrected = await keelson('apply', '--yes');
  expect(corrected.code, corrected.said).toBe(0);
  expect(await warnings()).toEqual([]);
});
