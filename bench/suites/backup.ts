import { readFileSync, rmSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Machine } from '../../lab/index.ts';
import { ensureUnpacked } from '../../lab/unpacked-packages.ts';
import { hostId } from '../../src/model/ids.ts';
import { Secret } from '../../src/model/secret.ts';
import type { EtcdClientReport } from '../../src/operations/credentials/etcd-client.ts';
import { etcdPrograms } from '../../test/contract/etcd-admin-cluster.ts';
import { type BackedUp, type BackupContender, backupContenders } from '../contenders/backup.ts';
import { keelsonCommand, trustHosts, writeConfig } from '../contenders/keelson.ts';
import { cleanEnvironment } from '../contenders/types.ts';
import { fillDatabase } from '../lib/etcd-data.ts';
import { measure, mustSucceed } from '../lib/measured.ts';
import { createSite, type Site, settle } from '../lib/site.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Bench, Case, CaseResult, Suite } from './types.ts';

const MEGABYTE = 1_000_000;
/** The sizes of the databases, by their names in the results. */
const databases = { '100mb': 100 * MEGABYTE, '1gb': 1000 * MEGABYTE, '2gb': 2000 * MEGABYTE } as const;
const TIMEOUT_MS = 300_000;

/** Measures how a whole etcd is saved to an encrypted file. Each size has a machine with an etcd of one member, and all of them run all the time. */
export const backupSuite: Suite = {
  name: 'backup',
  run: async (bench) => {
    await using site = await createSite({
      ...bench,
      name: 'bench-backup',
      machines: Object.keys(databases).map((size) => `etcd-${size}`),
    });
    const programs = join(site.folder, 'programs');
    await mkdir(programs);
    await etcdPrograms(programs);
    const path = `${programs}:${join(await ensureUnpacked('age', ['age']), 'usr/bin')}`;
    const filled: { size: string; bytes: number; etcd: BackedUp }[] = [];
    for (const [index, [size, bytes]] of Object.entries(databases).entries()) {
      const etcd = await filledEtcd(site, site.machines[index] as Machine, { bytes, path }, bench);
      filled.push({ size, bytes, etcd });
    }
    // By contender, not by size: as the beginning moves on, each of the two comes first at every size.
    const cases = backupContenders(bench.keelsonVersion).flatMap((contender) =>
      filled.map(
        ({ size, bytes, etcd }): Case => ({
          name: `${contender.name}-${size}`,
          run: () => saved(contender, etcd, bytes, site, bench),
        }),
      ),
    );
    await runRounds('backup', cases, bench, Math.ceil(bench.rounds / 2));
  },
};

/** Makes an etcd of this machine alone, with a database of this size, and all that etcdctl needs to reach it. */
async function filledEtcd(
  site: Site,
  machine: Machine,
  { bytes, path }: { bytes: number; path: string },
  bench: Bench,
): Promise<BackedUp> {
  const started = performance.now();
  const own = { ...site, folder: join(site.folder, machine.name), machines: [machine] };
  await mkdir(own.folder);
  writeConfig(own, bench.kubernetesVersion, { quotaBackendBytes: '8Gi' });
  trustHosts(own);
  const made = await measure(keelsonCommand(own, ['apply', '--yes']), { name: machine.name, signal: bench.signal });
  mustSucceed(made, 'keelson apply');
  const issue = keelsonCommand(own, ['certificates', 'client', 'bench', '--out', 'client', '-o', 'json']);
  const issued = await measure(issue, { name: machine.name, signal: bench.signal });
  const client = JSON.parse(mustSucceed(issued, 'keelson certificates client').stdout) as EtcdClientReport;
  const [ca, cert, key] = [client.ca, client.certificate, client.key].map((file) => readFileSync(file, 'utf8')) as [
    string,
    string,
    string,
  ];
  const endpoint = { host: hostId(machine.name), address: machine.address, port: 2379 };
  const found = await fillDatabase(endpoint, { ca, cert, key: new Secret(key) }, bytes, bench.signal);
  const seconds = (performance.now() - started) / 1000;
  bench.say(`backup: an etcd with ${(found / MEGABYTE).toFixed(0)} MB after ${seconds.toFixed(0)} s`);
  const env = {
    ...cleanEnvironment(site, path),
    ETCDCTL_ENDPOINTS: client.endpoints.join(','),
    ETCDCTL_CACERT: client.ca,
    ETCDCTL_CERT: client.certificate,
    ETCDCTL_KEY: client.key,
  };
  return { folder: own.folder, home: own.home, env };
}

async function saved(
  contender: BackupContender,
  etcd: BackedUp,
  bytes: number,
  site: Site,
  bench: Bench,
): Promise<CaseResult> {
  const file = join(etcd.folder, 'saved');
  await settle(site.lab.name);
  try {
    const limits = { signal: bench.signal, timeoutMs: TIMEOUT_MS, resident: true };
    const result = await measured(contender.command(etcd, file), site, limits);
    const { size } = statSync(file);
    if (size < bytes) throw new Error(`${file} has ${size} bytes, and etcd's data has at least ${bytes}`);
    const { ms = 0, residentMiB = 0 } = result.metrics;
    return { ...result, summary: `${(ms / 1000).toFixed(2)} s, ${residentMiB.toFixed(0)} MiB` };
  } finally {
    for (const left of [file, `${file}.db`]) rmSync(left, { force: true });
  }
}
