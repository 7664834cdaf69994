import { LIMIT_MS } from './emulated/patience.ts';
import { journey } from './journey.ts';
import { cases } from './ten-years/cases.ts';
import { createServer } from './ten-years/fixture.ts';

// One server with its own kernel and clock keeps a cluster until its CAs expire. Time runs one way, so each case needs those before it.
// The runner builds olderKubernetesVersion ahead, because this file names it.

journey(
  createServer,
  cases.map((one) => ({ ...one, needed: true, limitMs: LIMIT_MS })),
);
