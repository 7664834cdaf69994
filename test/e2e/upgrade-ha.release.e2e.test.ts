import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { defaultEtcdVersion, olderKubernetesVersion } from '../../lab/bundle/versions.ts';
import { stopOnTheWayTo } from '../../src/desired/etcd-versions.ts';
import type { Gaps } from './api-load.ts';
import { testHighAvailability } from './ha-cases.ts';
import { CONTROL_PLANES, type HaCluster, seconds, tell } from './ha-cluster.ts';
import { configureForUse, putToUse, survives } from './in-use/index.ts';
import { OF_STACKED, sharedFiles } from './placed-keys.ts';
import { createOlderCluster, expectNewest, NEWEST, wantNewest } from './upgrade-cases.ts';

/** A fault that lasts for the whole upgrade of a machine. How short the gaps are, bench/ measures: a busy computer makes them longer. */
const OUTAGE_S = 60;

describe('three control planes and two workers of an older version, in use', () => {
  let ha: HaCluster;
  beforeAll(async () => {
    ha = await createOlderCluster('upgrade', olderKubernetesVersion, {
      machines: [...CONTROL_PLANES, 'worker-0', 'worker-1'].map((name) => ({ name })),
      config: (file) => {
        configureForUse(file);
        file.spec.controlPlane.certificates = 'manual';
      },
      // Ten writes a second would take a third of a slow computer from the upgrade.
      pauseMs: 400,
    });
    // The upgrade's plan has to show that this flag, which somebody has added by hand, is lost.
    const addFlag = 'umask 077; sed "/- kube-scheduler$/a\\    - --v=1" "$0" >/root/edited && mv /root/edited "$0"';
    await ha.machine('cp-1').exec(['sh', '-c', addFlag, '/etc/kubernetes/manifests/kube-scheduler.yaml']);
    await putToUse(ha.cluster);
    // The kubelet restarts the scheduler for that flag, and an upgrade is refused while it does not run.
    const hasFlag = () => ha.machine('cp-1').exec(['pgrep', '-f', 'kube-scheduler --v=1']);
    await vi.waitFor(hasFlag, { timeout: 300_000, interval: 500 });
  }, 1_200_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  it('share exactly the documented keys and certificates', async () => {
    expect(await sharedFiles(CONTROL_PLANES.map(ha.machine))).toEqual(OF_STACKED);
  });

  it('get the new one by a single apply, and clients and pods go on', async () => {
    await wantNewest(ha.cluster);
    ha.load.begin();
    // Lab machines share one disk, so clients also wait while images are imported. That time is measured separately.
    let imported: Gaps | undefined;
    const onLine = (line: string): void => {
      if (imported !== undefined || !line.includes('replacing all binaries at once')) return;
      imported = ha.load.longest();
      ha.load.begin();
    };
    const upgrade = () => ha.cluster.keelsonEnds(0, ['apply', '--yes', '-v'], { timeoutMs: 1_800_000, onLine });
    const { stdout, stderr } = await survives(ha.cluster, upgrade);
    expect(stderr).toMatch(new RegExp(`is saved in \\S+-before-${NEWEST}-\\d{14}\\.backup`));
    // All members have the patch version that etcd requires before the first one gets the next minor version.
    const stop = stopOnTheWayTo(NEWEST);
    const patched = stderr.split('replacing all binaries at once')[0] ?? '';
    for (const name of stop === null ? [] : CONTROL_PLANES)
      expect(patched).toContain(`upgrade etcd on ${name} to ${stop}`);
    for (const member of await ha.cluster.gateways(CONTROL_PLANES))
      expect((await member.status()).version).toBe(defaultEtcdVersion);
    expect(stdout).toMatch(/meanwhile DNS answered \d+ questions/);
    // containerd got the new sandbox image while its node was upgraded, and is not disturbed a second time.
    expect(stderr).not.toContain('run containerd on');
    tell(stdout);
    for (const [when, gaps] of Object.entries({
      'before the first stop': imported,
      'from then on': ha.load.longest(),
    })) {
      const { reads = Infinity, writes = Infinity } = gaps ?? {};
      tell(
        `clients, ${when}: longest time without an answer to a read ${seconds(reads)}, to a write ${seconds(writes)}`,
      );
      expect(Math.max(reads, writes)).toBeLessThan(OUTAGE_S * 1000);
    }
    await expectNewest(ha.cluster);
  }, 2_400_000);

  // Whatever a cluster bears, it has to bear after an upgrade too.
  testHighAvailability(() => ha);
});
