import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { oldestKubernetesVersions } from '../../lab/bundle/versions.ts';
import { addEtcdImage } from '../../lab/extra-images.ts';
import type { EtcdGateway } from './etcd-gateway.ts';
import { seconds, tell } from './ha-cluster.ts';
import { createTestCluster, type TestCluster } from './harness.ts';
import { expectNothingLost, watchCluster } from './watched-cluster.ts';

const OLD = '3.5.35';
/** The etcd that this Kubernetes brings in the lab. */
const NEW = '3.6.5';
/** The last stop of 3.6 before 3.7, and 3.7. */
const LATER = ['3.6.16', '3.7.3'] as const;
/** Members look at the version of their data every 4 s. */
const LOOK_MS = 10_000;

describe('three members of etcd 3.5', () => {
  let cluster: TestCluster;
  let members: readonly EtcdGateway[];
  beforeAll(async () => {
    cluster = await createTestCluster({
      name: 'etcd-version',
      content: 'cluster',
      // The last version whose kubeadm writes arguments that etcd 3.5 accepts.
      kubernetesVersion: oldestKubernetesVersions[2] ?? '',
      config: (file) => {
        file.spec.etcd = { imageTag: `${OLD}-0` };
      },
    });
    await addEtcdImage(cluster.machines(), `v${OLD}`);
    await cluster.install();
    members = await cluster.gateways();
  }, 1_200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const versions = async () => [
    ...new Set(await Promise.all(members.map(async (one) => (await one.status()).version))),
  ];
  const want = (tag: string | undefined): void =>
    cluster.editConfig((file) => {
      if (tag === undefined) delete file.spec.etcd.imageTag;
      else file.spec.etcd.imageTag = tag;
    });
  /** Applies cluster.yaml, while a client writes and every member is watched. */
  const changed = async (what: string): Promise<void> => {
    const watched = watchCluster(members, what);
    const { ms } = await cluster.keelsonEnds(0, ['apply', '--yes']);
    const { load, quorum } = await watched.stop();
    const away = quorum.outages.map(({ member, from, to }) => `${member} ${seconds(to - from)}`).join(', ');
    tell(`${what} took ${seconds(ms)}; away: ${away}; no write for ${seconds(load.longestSilenceMs)}`);
    expect(quorum.overlaps).toEqual([]);
    await expectNothingLost(members, load);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  };

  it('become 3.6 one after the other when their tag leaves cluster.yaml', async () => {
    expect(await versions()).toEqual([OLD]);
    want(undefined);
    await changed('up');
    expect(await versions()).toEqual([NEW]);
  });

  it('go back only after etcd has let them', async () => {
    await sleep(LOOK_MS);
    want(`${OLD}-0`);
    const refused = await cluster.keelsonEnds(5, ['apply', '--yes']);
    expect(refused.stderr).toContain('error[upgrade.etcd]');
    tell(refused.stderr);
    expect(await versions()).toEqual([NEW]);
    await members[0]?.letGoBack('3.5');
    await sleep(LOOK_MS);
    await changed('back');
    expect(await versions()).toEqual([OLD]);
  });

  it('come to 3.7 only by way of a late 3.6', async () => {
    for (const version of LATER) await addEtcdImage(cluster.machines(), `v${version}`);
    want(`${LATER[1]}-0`);
    const { stderr } = await cluster.keelsonEnds(5, ['apply', '--yes']);
    expect(stderr.replace(/\s+/g, ' ')).toContain('spec.etcd.imageTag: v3.6.11');
    want(`${LATER[0]}-0`);
    await changed('late');
    expect(await versions()).toEqual([LATER[0]]);
  }, 1_200_000);

  it('become 3.7 only when they no longer replay the requests of 3.5', async () => {
    const withArguments = (extraArgs: readonly object[]): void =>
      cluster.editConfig(({ spec }) => {
        spec.etcd.extraArgs = extraArgs;
      });
    want(`${LATER[1]}-0`);
    const { stderr } = await cluster.keelson(['apply', '--yes']);
    expect(stderr.replace(/\s+/g, ' ')).toMatch(/error\[upgrade\.etcd\].*would crash.*snapshot-count/);
    expect(await versions()).toEqual([LATER[0]]);
    want(`${LATER[0]}-0`);
    withArguments([{ name: 'snapshot-count', value: '10' }]);
    await changed('snapshots');
    want(`${LATER[1]}-0`);
    withArguments([]);
    await changed('newest');
    expect(await versions()).toEqual([LATER[1]]);
  });

  it('stay when cluster.yaml names an etcd that no machine can get', async () => {
    want('3.7.99-0');
    const { stderr } = await cluster.keelsonEnds(1, ['apply', '--yes']);
    expect(stderr.replace(/\s+/g, ' ')).toMatch(/cannot get the image registry\.k8s\.io\/etcd:3\.7\.99-0: /);
    tell(stderr);
    const status = JSON.parse((await cluster.keelson(['status', '-o', 'json'])).stdout);
    expect(status.etcd.quorum).toMatchObject({ voters: 3, healthy: 3 });
  });
});
