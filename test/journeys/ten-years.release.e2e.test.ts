import { LIMIT_MS } from './emulated/patience.ts';
import { journey } from './journey.ts';
import { cases } from './ten-years/cases.ts';
import { createServer } from './ten-years/fixture.ts';

// One server with its own kernel and clock keeps a cluster until its CAs expire. Time runs one way, so most cases need all those before them.
// The last two need only the first. A slow computer can run them alone, with CASE='day 3[67]00'.
// The runner builds olderKubernetesVersion ahead, because this file names it.

journey(
  createServer,
  cases.map((one) => ({ ...one, limitMs: LIMIT_MS })),
);
