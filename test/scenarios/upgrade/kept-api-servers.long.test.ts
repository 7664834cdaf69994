import { expect, it } from 'vitest';
import { componentManifests } from '../../../src/desired/components.ts';
import { paths } from '../../../src/desired/paths.ts';
import { type HostId, hostId } from '../../../src/model/ids.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { applyUntil } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applyFile, type ClusterFile, clusterFile, editFile, fileOn, NEW, OLD, planFile } from '../sim/tuned.ts';
import { otherVersions } from '../sim/versions.ts';

const SERVER = componentManifests['kube-apiserver'];
const THREE = 'stacked-3+1';
const SERVERS = ['cp-0', 'cp-1', 'cp-2'].map(hostId);

it('the plan of an upgrade shows what the manifests lose and get', async () => {
  const sim = await runningCluster(clusterFile(OLD).shape, 1);
  editFile(sim, 'cp-0', SERVER, (text) => text.replace(/^( *- )kube-apiserver\n/m, '$&$1--event-ttl=7h\n'));
  editFile(sim, 'cp-0', paths.manifest, (text) => text.replace(/^( *- )etcd\n/m, '$&$1--log-level=warn\n'));
  await sim.clock.advance(60_000);
  const { lines } = await planFile(sim, clusterFile(NEW, { changed: ['an argument of the API server'] }));
  expect(lines).toEqual(expect.arrayContaining([`replace ${SERVER}`, `replace ${paths.manifest}`]));
  const changed = lines.filter((line) => /^[-+]/.test(line)).map((line) => line.replace(/ +- /, ' '));
  expect(changed.toSorted()).toEqual(['+ --profiling=false', '- --event-ttl=7h', '- --log-level=warn']);
});

it('an API server keeps the etcd members that exist when etcd is moved during an upgrade', async () => {
  const [before, after] = ['external-1+1+1', 'external-2+1+1-etcd-0'];
  const sim = await runningCluster(clusterFile(OLD, { text: before }).shape, 1);
  const isPrepared = () => fileOn(sim, 'cp-0', paths.upgradePrepared).includes(NEW);
  expect(await applyUntil(sim, clusterFile(NEW, { text: before }).shape, isPrepared)).toBe(true);
  expect(await applyFile(sim, clusterFile(NEW, { text: after }))).toBe('done');
  expect(otherVersions(sim)).toEqual([]);
});

/** Applies the file. Returns, for each API server in turn, when it was told to stop and when it was ready again. */
async function restarts(sim: SimCluster, next: ClusterFile): Promise<{ stopped: number; back: number }[]> {
  const seen = new Map<HostId, { stopped: number; back: number }>();
  const look = (): void => {
    for (const on of SERVERS) {
      const [now, known] = [sim.clock.monotonicMs(), seen.get(on)];
      const isStopping = fileOn(sim, on, SERVER) === '';
      if (known === undefined && isStopping) seen.set(on, { stopped: now, back: 0 });
      if (known?.back === 0 && !isStopping && sim.kube.server(on).is === 'ready') known.back = now;
    }
  };
  expect(await applyFile(sim, next, look)).toBe('done');
  return [...seen.values()];
}

const delayed = (...more: readonly object[]) => ({
  controlPlane: { apiServer: { extraArgs: [{ name: 'shutdown-delay-duration', value: '30s' }, ...more] } },
});

it.each([
  ['an upgrade', clusterFile(NEW, { text: THREE, spec: delayed() })],
  ['a new argument', clusterFile(OLD, { text: THREE, spec: delayed({ name: 'profiling', value: 'false' }) })],
])('in %s each API server gets its whole shutdown delay, and as long to be noticed again', async (_what, next) => {
  const sim = await runningCluster(clusterFile(OLD, { text: THREE }).shape, 1);
  expect(await applyFile(sim, clusterFile(OLD, { text: THREE, spec: delayed() }))).toBe('done');
  const times = await restarts(sim, next);
  expect(times).toHaveLength(3);
  for (const [n, { stopped, back }] of times.entries()) {
    expect(back - stopped).toBeGreaterThan(30_000);
    expect((times[n + 1]?.stopped ?? Number.POSITIVE_INFINITY) - back).toBeGreaterThan(29_000);
  }
});

it('one apply restarts all stacked members, although their API servers need two minutes to start', async () => {
  const sim = await runningCluster(clusterFile(OLD, { text: THREE }).shape, 1);
  await sim.clock.advance(120_000);
  sim.kube.serverStartMs = 120_000;
  const next = clusterFile(OLD, { text: THREE, spec: { etcd: { heartbeatIntervalMs: 150 } } });
  expect(await applyFile(sim, next)).toBe('done');
  for (const on of SERVERS) expect(fileOn(sim, on, paths.manifest)).toContain('--heartbeat-interval=150');
});
