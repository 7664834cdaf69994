import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { condaReleases } from '../../lab/bundle/conda-program.ts';
import { adopt, configureAdopted, expectEmptyPlan, expectQuietFinish, keepsAll } from './adopt-cases.ts';
import { createByHand } from './by-hand.ts';
import type { TestCluster } from './harness.ts';
import { installNewer, offerNewerImages } from './plain-kubeadm.ts';
import { expectNewest } from './upgrade-cases.ts';

const [OLDEST = '', ...LATER] = condaReleases;
const PATIENT = { timeout: 1_500_000 };

// The cases follow one another on one cluster.
describe(`a cluster of Kubernetes ${OLDEST} that somebody has made by hand, in use`, () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createByHand('e2e-adopt-old', 'single', { kubernetesVersion: OLDEST });
  }, 3_000_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('is adopted without a restart, and keeps its edits through the first apply', PATIENT, async () => {
    expect(await adopt(cluster)).toMatchObject({ kubernetesVersion: OLDEST, holds: [{ name: 'old-kubernetes' }] });
    await expectQuietFinish(cluster);
    configureAdopted(cluster);
    await keepsAll(cluster, ['apply']);
    await expectEmptyPlan(cluster);
  });

  it.each(LATER)('keeps them through the upgrade to %s', { timeout: 3_000_000 }, async (version) => {
    const machines = cluster.machines();
    await offerNewerImages(machines, version);
    await installNewer(machines, ['kubeadm'], version);
    cluster.editConfig(({ spec }) => {
      spec.kubernetesVersion = version;
    });
    expect(await keepsAll(cluster, ['apply'], 5)).toContain('upgrade.programs-awaited');
    await installNewer(machines, ['kubelet'], version);
    await keepsAll(cluster, ['apply']);
    await expectNewest(cluster, version);
  });

  it('is then a supported cluster like any other', async () => {
    cluster.editConfig(({ spec }) => {
      delete spec.allowUntestedVersion;
    });
    expect(await cluster.document(0, ['status'])).toMatchObject({ healthy: true, holds: [] });
  });
});
