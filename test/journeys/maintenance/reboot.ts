import { expect } from 'vitest';
import { tell } from '../../e2e/ha-cluster.ts';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import { survives } from '../../e2e/in-use/index.ts';
import { bootIdsOf, cordonedIn, holderOf, virtualIpOf } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { proxiesCatchUp } from '../settled.ts';

export const rebootCase: Case = {
  name: 'status says why a worker and the holder of the virtual IP need a reboot; they reboot, and pods go on',
  run: async (cluster) => {
    const [holder = '', ...others] = await holderOf(cluster, virtualIpOf(cluster.lab));
    expect(others).toEqual([]);
    await askForReboots(cluster, holder);
    const named = [holder, 'worker-0'];
    const before = await bootIdsOf(cluster);
    const { stdout } = await survives(cluster, () =>
      cluster.keelsonEnds(0, ['reboot', ...named, '--yes'], { timeoutMs: 900_000 }),
    );
    tell(stdout);
    await proxiesCatchUp(cluster);

    const after = await bootIdsOf(cluster);
    expect(cluster.machines().flatMap(({ name }, n) => (after[n] === before[n] ? [] : [name]))).toEqual(named);
    expect(await cordonedIn(cluster)).toBe('');
    // The new kernel is still there, but it is now older than the boot.
    expect(await rebootFindings(cluster)).toEqual([]);
    expect(await cluster.document(0, ['reboot', '--yes'])).toMatchObject({ outcome: 'nothing-to-do' });
  },
};

/** The worker gets the files that unattended-upgrades writes, and the control plane only a new kernel. */
async function askForReboots(cluster: TestCluster, controlPlane: string): Promise<void> {
  expect(await rebootFindings(cluster)).toEqual([]);
  await cluster.machine('worker-0').writeFile('/run/reboot-required', '*** System restart required ***\n');
  await cluster.machine('worker-0').writeFile('/run/reboot-required.pkgs', 'linux-image-amd64\nlibc6\nlibc6\n');
  await cluster.machine(controlPlane).writeFile('/boot/vmlinuz-99.1.0-1-amd64', '');
  const code = 'status.reboot-asked';
  expect(await rebootFindings(cluster)).toMatchObject([
    { code, host: controlPlane, message: `${controlPlane} asks for a reboot for linux-image-99.1.0-1-amd64` },
    { code, host: 'worker-0', message: 'worker-0 asks for a reboot for libc6 and linux-image-amd64' },
  ]);
}

async function rebootFindings(cluster: TestCluster): Promise<ClusterYaml[]> {
  const { findings } = await cluster.document(0, ['status']);
  return findings.filter(({ code }: ClusterYaml) => code.startsWith('status.reboot-'));
}
