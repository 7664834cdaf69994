import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { describe, expect, it } from 'vitest';
import { desire } from '../../src/desired/desire.ts';
import { paths } from '../../src/desired/paths.ts';
import { CONTAINERD, KUBELET } from '../../src/desired/units.ts';
import { toolsProbe } from '../../src/facts/software.ts';
import { errorCodes } from '../../src/model/codes.ts';
import { explanations } from '../../src/model/explanations.ts';
import { hostId } from '../../src/model/ids.ts';
import { nodeFitness } from '../../src/ports/commands/preflight/preflight.ts';
import { kubeadmDropIn } from '../../src/render/systemd.ts';
import { isSomebodysConfig } from '../../src/state/software/containerd-owner.ts';
import { configOf } from '../scenarios/sim/world.ts';
import { kubernetes, runtimes } from './shipped.ts';

describe.each(runtimes)('containerd and runc of $system', ({ containerd, runc, unit, config }) => {
  it('tell their versions in a form that is read', () => {
    const desired = desire(configOf({ members: 1, source: 'packages' }), { is: 'absent' }, { source: 'preinstalled' });
    const stdout = `containerd|${containerd.path}|1|${containerd.says}\nrunc|${runc.path}|2|${runc.says}\n`;
    const found = toolsProbe.parse([{ exitCode: 0, stdout, stderr: '' }], desired, hostId('etcd-0'), {
      sentAt: 0,
      receivedAt: 0,
    });
    expect([found.get('containerd')?.version, found.get('runc')?.version]).toEqual([containerd.version, runc.version]);
  });

  it('run as the service that keelson looks for', () => {
    expect(basename(unit)).toBe(CONTAINERD);
  });

  it('bring no configuration that counts as somebody’s own', () => {
    const text =
      config === null ? undefined : readFileSync(new URL(`../containerd/${config}`, import.meta.url), 'utf8');
    expect(isSomebodysConfig(text)).toBe(false);
  });
});

describe('the packages of Kubernetes', () => {
  it('have unit, drop-in and directory of plug-ins where keelson expects them', () => {
    expect(basename(kubernetes.unit)).toBe(KUBELET);
    expect(kubernetes.cniPlugins).toBe(paths.cniPlugins);
    // A file of the same name in /etc takes the place of the package's; one that sorts after it has the last word.
    expect(basename(paths.kubeadmDropIn)).toBe(basename(kubernetes.dropIn));
    expect(basename(paths.kubeletDropIn) > basename(kubernetes.dropIn)).toBe(true);
  });

  it('take the user’s arguments from files that are looked into', () => {
    const command = nodeFitness().argv.join(' ');
    for (const file of kubernetes.environment) expect(command).toContain(file);
    expect(kubeadmDropIn('/usr/bin/kubelet')).toContain(`EnvironmentFile=-${kubernetes.environment[0]}\n`);
  });

  it('bring all programs that messages tell the user to run', () => {
    expect(JSON.stringify([errorCodes, explanations])).not.toContain(kubernetes.absent);
  });
});
