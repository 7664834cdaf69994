import { mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { summaryLines } from '../../../src/cli/views/human/runs.ts';
import { plainStyle } from '../../../src/cli/views/human/style.ts';
import { asKeelsonError } from '../../../src/model/errors.ts';
import { hostId } from '../../../src/model/ids.ts';
import { type ApplyRequest, apply } from '../../../src/operations/apply.ts';
import { verifyBackup } from '../../../src/operations/backup/verify.ts';
import { machinesTarget } from '../../../src/operations/machines-target.ts';
import type { Context } from '../../../src/operations/open/context.ts';
import { systemClock } from '../../../src/operations/open/local.ts';
import type { RunReport } from '../../../src/operations/reports/run-report.ts';
import type { EtcdAdmin } from '../../../src/ports/etcd-admin.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { portWith } from '../../../src/testing/world.ts';
import { realFileSystem } from '../../../src/vault/files.ts';
import { makeIdentity } from '../../../src/vault/identity.ts';
import { planOf } from '../sim/apply.ts';
import { applyUntil, become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const HOURS = 6 * 3_600_000;
const FROM = 'v1.35.4';
const TO = 'v1.36.3';
const at = (version: string, text = 'stacked-1+1'): Shape => ({ ...shapeOf(text, 'bundle'), version });

let folder: string;
let identityFile: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'keelson-upgrade-'));
  identityFile = join(folder, 'identity.txt');
  await makeIdentity(realFileSystem, identityFile, systemClock);
});
afterEach(() => rm(folder, { recursive: true }));

const backups = async () => (await readdir(folder)).filter((name) => name.endsWith('.backup'));

/** Applies as the command does. Returns how it ended, and what it has said. */
async function upgrade(
  sim: SimCluster,
  shape: Shape,
  request: Partial<ApplyRequest> = {},
  etcd: Partial<EtcdAdmin> = {},
) {
  become(sim, shape);
  const process = sim.process();
  const context = portWith<Context>('context', {
    subject: subjectOf(shape),
    ports: { ...process.ports, etcd: { ...process.ports.etcd, ...etcd } },
    machines: portWith('machines', { asked: () => [] }),
    operator: async () => process,
    text: 'kind: Cluster\n',
    folder,
    identityFile,
  });
  const said: string[] = [];
  const note = (text: string): void => void said.push(text);
  const work = apply(machinesTarget(context), { confirm: async () => true, note, ...request });
  const ended = await sim.clock.drive(work, HOURS).then(
    (last) => last?.outcome,
    (error: unknown) => asKeelsonError(error).code,
  );
  process.exit();
  await sim.clock.advance(20_000);
  return { ended, said: said.join('\n') };
}

it('saves the data before the first control plane changes, and the way back names that backup', async () => {
  const sim = await runningCluster(at(FROM), 1);
  let begun: ReturnType<typeof backups> | undefined;
  const event: ApplyRequest['event'] = ({ type }) => {
    if (type === 'run.started') begun = backups();
  };
  const { ended, said } = await upgrade(sim, at(TO), { event });
  expect(ended).toBe('done');
  const [name = '', ...others] = await backups();
  expect([await begun, others]).toEqual([[name], []]);
  expect(name).toMatch(/^lab-before-v1\.36\.3-\d{14}\.backup$/);
  expect(said).toContain(join(folder, name));
  expect(await verifyBackup(join(folder, name), identityFile)).toMatchObject({ kubernetesVersion: FROM });
  become(sim, at(FROM));
  expect(await planOf(sim, at(FROM))).toMatchObject({
    refusals: [
      { code: 'change.kubernetes-version', action: expect.stringContaining('lab-before-v1.36.3-TIME.backup') },
    ],
  });
});

it('saves the data before members get another minor version of etcd, too', async () => {
  const from: Shape = { ...shapeOf('3', 'preinstalled'), version: FROM, etcdTag: '3.5.36-0' };
  const sim = await runningCluster(from, 1);
  const { etcdTag: _, ...to } = from;
  expect((await upgrade(sim, to)).ended).toBe('done');
  expect(await backups()).toEqual([expect.stringMatching(/^lab-before-etcd-3\.6-\d{14}\.backup$/)]);
});

it('reports the upgrade and the waits of clients during it, although a second plan follows it', async () => {
  const sim = await runningCluster(at(FROM), 1);
  const reports: RunReport[] = [];
  await upgrade(sim, at(TO), { skipBackup: true, report: async (one) => void reports.push(one) });
  expect(reports).toHaveLength(1);
  const summary = reports.flatMap((one) => summaryLines(one, { style: plainStyle, next: [] })).join('\n');
  expect(summary).toMatch(/^done in .*: \d+ steps changed something\.\n {2}changed: .*cp-0.*worker-0/);
  expect(summary.match(/keelson runs show/g)).toHaveLength(2);
  // The only API server was away while it was exchanged.
  expect(reports[0]?.writes?.api?.longestMs).toBeGreaterThan(1_000);
  expect(reports[0]?.writes?.dns?.lookups).toBeGreaterThan(0);
});

it('makes none when it is told so, or when no control plane changes', async () => {
  const sim = await runningCluster(at(FROM), 1);
  expect((await upgrade(sim, at(TO), { skipBackup: true })).ended).toBe('done');
  expect((await upgrade(sim, { ...at(TO), changed: ['an argument of the API server'] })).ended).toBe('done');
  expect(await backups()).toEqual([]);
});

it('changes nothing when the backup cannot be written', async () => {
  const sim = await runningCluster(at(FROM), 1);
  const own = folder;
  folder = join(own, 'gone');
  const { ended } = await upgrade(sim, at(TO));
  folder = own;
  expect(ended).toBe('backup.unwritten');
  expect(sim.kube.versionOn(hostId('cp-0'))).toBe(FROM);
});

it('goes on without one only in the middle of an upgrade', async () => {
  const text = 'stacked-3';
  const sim = await runningCluster(at(FROM, text), 1);
  const etcd: Partial<EtcdAdmin> = {
    snapshot: async () => ({ is: 'failed', reason: 'timeout', message: 'it gives no data' }) as const,
  };
  const servers = () => ['cp-0', 'cp-1', 'cp-2'].map((id) => sim.kube.versionOn(hostId(id)));
  expect((await upgrade(sim, at(TO, text), {}, etcd)).ended).toBe('backup.member');
  expect(servers()).toEqual([FROM, FROM, FROM]);
  expect(await applyUntil(sim, at(TO, text), () => servers().includes(TO))).toBe(true);
  const { ended, said } = await upgrade(sim, at(TO, text), {}, etcd);
  expect(ended).toBe('done');
  expect(said).toContain('No new backup was made');
});
