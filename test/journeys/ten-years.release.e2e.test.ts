import { LIMIT_MS, run } from './emulated/patience.ts';
import { journey } from './journey.ts';
import { cases } from './ten-years/cases.ts';
import { createServer } from './ten-years/fixture.ts';

// One server with its own kernel and clock keeps a cluster until its CAs expire. Time runs one way, so each case needs those before it.
// The runner builds olderKubernetesVersion ahead, because this file names it.

journey(
  createServer,
  cases.map((one) => ({ ...one, needed: true, limitMs: LIMIT_MS })),
  // The usual pod test and plan take minutes in emulation, so only the last case has them.
  async (cluster) => void (await run(cluster, 'status')),
);
