import { mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { run } from '../../lab/command.ts';
import { createLab, type Lab } from '../../lab/index.ts';
import { downloadFromRelease } from '../../lab/release-packages.ts';
import { debian } from './shipped.ts';

const withoutComments = (text: string): string => text.replace(/^#.*\n/gm, '').trim();
const recorded = (name: string): string =>
  withoutComments(readFileSync(new URL(`../containerd/${name}`, import.meta.url), 'utf8'));

describe('what is recorded of Debian’s packages', () => {
  let lab: Lab;
  beforeAll(async () => {
    lab = await createLab({
      name: 'e2e-shipped',
      machines: [
        { name: 'debian-12', debian: 12 },
        { name: 'debian-13', debian: 13 },
      ],
    });
  });
  afterAll(() => lab?.down());

  it.each([12, 13] as const)('is what Debian %i has', async (release) => {
    const facts = debian[release];
    const machine = lab.machine(`debian-${release}`);
    // The machine sees this directory as /opt/packages.
    const folder = join(machine.rootDir, 'opt/packages');
    const inPackage = (path: string) => readFileSync(join(folder, 'tree', path), 'utf8');
    const says = async (...argv: readonly string[]) =>
      (await machine.exec(['env', 'PATH=/opt/packages/tree/usr/bin:/usr/sbin:/usr/bin', ...argv])).stdout;

    for (const name of ['containerd', 'runc']) {
      const download = join(folder, name);
      mkdirSync(download, { recursive: true });
      const archive = await downloadFromRelease(release, name, download);
      await run(['dpkg-deb', '--extract', archive, join(folder, 'tree')]);
      rmSync(download, { recursive: true });
    }
    const programs = ['containerd', 'runc'] as const;
    const versions = await Promise.all(
      programs.map(async (name) => {
        const { path } = facts[name];
        return (await says(`/opt/packages/tree${path}`, '--version')).split('\n')[0];
      }),
    );
    expect(versions).toEqual(programs.map((name) => facts[name].says));
    expect(inPackage(facts.unit)).toContain(`ExecStart=${facts.containerd.path}\n`);
    expect(withoutComments(inPackage('/etc/containerd/config.toml'))).toBe(recorded(facts.config ?? ''));
    expect(withoutComments(await says('containerd', 'config', 'default'))).toBe(recorded(facts.defaults));
  });
});
