import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { BundleManifest } from '../../src/desired/bundle.ts';
import { hostId } from '../../src/model/ids.ts';
import type { Artefact } from '../../src/ports/host.ts';
import { cleanEnvironment } from '../contenders/types.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import { createSite, type Site } from '../lib/site.ts';
import { SLOW_PORT, slowLink } from '../lib/slow-link.ts';
import type { TransferJob } from '../transfer-alone.ts';
import { asLaunched } from './library-plan.ts';
import { measured } from './measuring.ts';
import { runRounds } from './rounds.ts';
import type { Suite } from './types.ts';

const WORKERS = Array.from({ length: 12 }, (_, n) => `worker-${n}`);
const FOLDER = '/var/lib/bench';
const OF_WORKERS = /\/(?:pause|kube-proxy|coredns|flannel|flannel-cni-plugin):/;

type Argv = (site: Site, files: readonly Artefact[]) => MeasuredCommand['argv'];

export const transferContenders: readonly { name: string; description: string; argv: Argv }[] = [
  {
    name: 'scp-parallel',
    description: 'one `scp` for each machine, all at the same time',
    argv: (site, files) => {
      const scp = ['scp', '-F', site.sshConfig, '-P', String(SLOW_PORT), ...files.map(({ source }) => source)];
      return ['sh', '-c', `printf '%s\\n' ${WORKERS.join(' ')} | xargs -P 0 -I % "$@" %:${FOLDER}`, 'sh', ...scp];
    },
  },
  {
    name: 'keelson-transfer',
    description: 'the transfer of keelson’s `apply`, with a checksum and a sync of each file',
    argv: ({ machines, lab, knownHosts, folder }, files) => {
      const login = { user: 'root', port: SLOW_PORT, identityFile: lab.identityFile };
      const hosts = machines.map(({ name, address }) => ({ id: hostId(name), address, ...login }));
      const job: TransferJob = { hosts, knownHostsFile: knownHosts, files };
      writeFileSync(join(folder, 'job.json'), JSON.stringify(job));
      return [process.execPath, ...asLaunched, join(import.meta.dirname, '../transfer-alone.ts'), 'job.json'];
    },
  },
];

/** Measures how twelve bare machines get the binaries and images of a worker over a slow link. */
export const transferSuite: Suite = {
  name: 'transfer',
  content: 'cluster',
  run: async (bench) => {
    const files = filesOfWorker(bench.bundle);
    const compressed = files.reduce((bytes, { source }) => bytes + gzipSync(readFileSync(source)).length, 0);
    const cases = transferContenders.map(({ name, argv }) => ({
      name,
      run: async () => {
        await using site = await createSite({ ...bench, name: 'bench', machines: WORKERS, bare: true });
        await using _link = await slowLink(site);
        const begin = `mkdir -p ${FOLDER} /var/lib/keelson; echo 1 >/var/lib/keelson/fence`;
        for (const machine of site.machines) await machine.exec(['sh', '-ec', begin]);
        const command = { argv: argv(site, files), cwd: site.folder, env: cleanEnvironment(site) };
        const limits = { signal: bench.signal, timeoutMs: 1_800_000, resident: true };
        const result = await measured(command, site, limits);
        const sums = files.map(({ sha256, path }) => `${sha256}  ${path}\n`).join('');
        for (const machine of site.machines) await machine.exec(['sha256sum', '--check'], { stdin: sums });
        const sentPerCompressed = ((result.metrics.sentKiB ?? 0) * 1024) / compressed;
        return { ...result, metrics: { ...result.metrics, sentPerCompressed } };
      },
    }));
    // scp takes ten minutes, and the link alone decides that.
    await runRounds('transfer', cases, bench, 1, 1);
  },
};

function filesOfWorker(bundle: string): readonly Artefact[] {
  const { files, images } = BundleManifest.parse(JSON.parse(readFileSync(join(bundle, 'bundle.json'), 'utf8')));
  return [...files, ...images.filter(({ name }) => OF_WORKERS.test(name))].map(({ path, sha256, sizeBytes }) => ({
    source: join(bundle, path),
    path: `${FOLDER}/${basename(path)}`,
    mode: '644',
    sha256,
    sizeBytes,
  }));
}
