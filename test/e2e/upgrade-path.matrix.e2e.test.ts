import { mkdirSync, readdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { oldestKubernetesVersions } from '../../lab/bundle/versions.ts';
import { ownEtcd } from '../../src/desired/etcd-versions.ts';
import { parseEvent } from './events.ts';
import { testRarerFaults } from './ha-cases.ts';
import { type HaCluster, seconds, tell } from './ha-cluster.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { createOlderCluster, expectNewest, wantNewest } from './upgrade-cases.ts';

const FROM = oldestKubernetesVersions[0] ?? '';
const BETWEEN = oldestKubernetesVersions.slice(1, -1);
const TO = oldestKubernetesVersions.at(-1) ?? '';

/** Makes a directory as `keelson bundle create --from` leaves it: the last bundle, with the others below `way`. */
async function bundleOfPath(folder: string): Promise<string> {
  const { dir } = await ensureBundle({ content: 'cluster', kubernetesVersion: TO });
  mkdirSync(join(folder, 'way'), { recursive: true });
  for (const name of readdirSync(dir)) symlinkSync(join(dir, name), join(folder, name));
  for (const kubernetesVersion of BETWEEN)
    symlinkSync(
      (await ensureBundle({ content: 'cluster', kubernetesVersion })).dir,
      join(folder, 'way', kubernetesVersion),
    );
  return folder;
}

describe('three control planes and a worker in use with the oldest version', () => {
  let ha: HaCluster;
  beforeAll(async () => {
    ha = await createOlderCluster('upgrade-path', FROM, { config: configureForUse, pauseMs: 400 });
    await putToUse(ha.cluster);
  }, 1_200_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  it('get three minor versions in one plan: control planes pass through each, and the worker changes once', async () => {
    await wantNewest(ha.cluster, await bundleOfPath(join(ha.cluster.folder, 'bundle')), TO);
    ha.load.begin();
    const ran = await survives(ha.cluster, () =>
      ha.cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json'], { timeoutMs: 2_100_000 }),
    );
    const { reads, writes } = ha.load.longest();
    tell(`apply took ${seconds(ran.ms)}; no answer to a read for ${seconds(reads)}, to a write for ${seconds(writes)}`);
    const [plan] = ran.stderr.split('\n').flatMap((line) => parseEvent(line)?.plan ?? []);
    const count = (wanted: string) => plan?.steps.filter(({ kind }) => kind === wanted).length;
    expect([count('control-plane-upgraded'), count('worker-upgraded')]).toEqual([9, 1]);
    await expectNewest(ha.cluster, TO);
    const members = await ha.cluster.gateways(['cp-0', 'cp-1', 'cp-2']);
    for (const member of members) expect((await member.status()).version).toBe(ownEtcd(TO));
  }, 2_400_000);

  testRarerFaults(() => ha);

  it('have lost no write that was acknowledged', () => ha.expectNothingLost());
});
