import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { createLab, type Lab } from '../../lab/index.ts';
import { becomeRedHat } from '../../lab/red-hat.ts';
import { absentPackages } from '../../src/diagnosis/dnf-output.ts';
import { inspectFiles } from '../../src/ports/commands/files/files.ts';
import { DNF_REPOSITORY } from '../../src/ports/commands/software/dnf.ts';
import { packageTrial } from '../../src/ports/commands/software/package-trial.ts';
import { dnfSource } from '../../src/render/dnf.ts';
import { newCluster } from '../scenarios/sim/world.ts';
import { playedCases } from './handler-cases.ts';
import { type ContractSubject, realSubject, simulatedSubject } from './handler-subject.ts';

// Compares each handler of the simulation with a real machine: the same is done to both, and keelson must know the same of both afterwards.
const DEBIANS_OWN = new Set(['apt', 'machine', 'package-lock', 'package-trial']);
const shape = { members: 1, source: 'preinstalled', version: defaultKubernetesVersion } as const;

describe('the simulation answers as a machine does', () => {
  let lab: Lab;
  beforeAll(async () => {
    const { dir } = await ensureBundle();
    lab = await createLab({
      name: 'e2e-contract',
      machines: [{ name: 'etcd-0' }, { name: 'red-hat' }],
      software: 'preinstalled',
      bundle: dir,
    });
    await becomeRedHat(lab.machine('red-hat'));
  });
  afterAll(() => lab?.down());

  it.each(playedCases)('%s', async (_name, { play }) => {
    const sim = newCluster(shape, 1);
    const real = await play(realSubject(lab.machine('etcd-0')));
    expect(await play(simulatedSubject(sim, 'etcd-0'))).toEqual(real);
  });

  // What its shell, awk and missing dpkg change. `dnf` has a test of its own.
  it.each(playedCases.filter(([name]) => !DEBIANS_OWN.has(name)))(
    '%s, with the tools of Red Hat’s family',
    async (_name, { play }) => {
      const real = await play(realSubject(lab.machine('red-hat')));
      expect(await play(simulatedSubject(newCluster(shape, 1), 'etcd-0'))).toEqual(real);
    },
  );

  it('package-trial, with dnf', async () => {
    const [source, key] = ['/etc/yum.repos.d/keelson.repo', '/etc/pki/rpm-gpg/keelson.asc'];
    const own = {
      source: { path: source, text: dnfSource(DNF_REPOSITORY, 'file:///no-such-repository/', key) },
      key: { path: key, text: '' },
    };
    const play = async ({ run }: ContractSubject) => {
      const { stdout } = await run(packageTrial({ manager: 'dnf', names: ['no-such-package'], proxy: '', own }));
      return [absentPackages(stdout), stdout.match(/^== .*/gm), (await run(inspectFiles([source, key]))).stdout];
    };
    const sim = newCluster(shape, 1);
    for (const machine of sim.machines.values()) machine.unoffered = ['no-such-package'];
    expect(await play(simulatedSubject(sim, 'etcd-0'))).toEqual(await play(realSubject(lab.machine('red-hat'))));
  });
});
