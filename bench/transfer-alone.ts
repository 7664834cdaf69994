import { readFileSync } from 'node:fs';
import { openMachines } from '../src/host/machines.ts';
import type { SshTarget } from '../src/host/ssh-target.ts';
import type { RunId, StepId } from '../src/model/ids.ts';
import { systemClock } from '../src/operations/open/local.ts';
import type { Artefact } from '../src/ports/host.ts';

// `node bench/transfer-alone.ts FILE`: sends files to machines as `apply` does, one file after the other on each machine. suites/transfer.ts writes FILE, and
// has given the machines the fencing number 1.

export interface TransferJob {
  hosts: readonly SshTarget[];
  knownHostsFile: string;
  files: readonly Artefact[];
}

const { hosts, knownHostsFile, files } = JSON.parse(readFileSync(process.argv[2] ?? '', 'utf8')) as TransferJob;
const machines = await openMachines({ hosts, knownHostsFile, clock: systemClock });
const binding = { run: '20270101t000000z-000000' as RunId, step: '0000000000000000' as StepId, fence: 1 };
try {
  await Promise.all(
    hosts.map(async ({ id, address }) => {
      const host = machines.get(id).bind(binding);
      for (const file of files) await host.putArtefact({ ...file, peerAddress: address }, new AbortController().signal);
    }),
  );
} finally {
  await machines.close();
}
