import { afterAll, beforeAll, describe } from 'vitest';
import { testHighAvailability } from './ha-cases.ts';
import { createHaCluster, type HaCluster } from './ha-cluster.ts';

describe('three control planes and a worker', () => {
  let ha: HaCluster;
  beforeAll(async () => {
    ha = await createHaCluster('ha', { pauseMs: 200 });
  }, 1_200_000);
  afterAll(() => ha?.[Symbol.asyncDispose]());

  testHighAvailability(() => ha);
});
