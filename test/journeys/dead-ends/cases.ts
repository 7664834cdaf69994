import { CONTROL_PLANES, createHaNodes } from '../../e2e/ha-cluster.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { configureForUse, putToUse } from '../../e2e/in-use/index.ts';
import type { Case } from '../journey.ts';
import { addDisks, diskCases } from './disks.ts';
import { moveCases } from './move.ts';
import { SPARE, workerCases } from './workers.ts';

export function createDeadEnds(): Promise<TestCluster> {
  return createHaNodes('dead-ends', {
    machines: [...CONTROL_PLANES, 'worker-0', SPARE].map((name) => ({ name })),
    config: (file) => {
      configureForUse(file);
      file.spec.access = { admins: ['dora', 'erik', 'finn'] };
    },
  });
}

export const deadEndCases: readonly Case[] = [
  {
    name: 'the cluster is bootstrapped and put to use',
    needed: true,
    run: async (cluster) => {
      await addDisks(cluster);
      await cluster.install();
      await putToUse(cluster);
    },
  },
  ...moveCases,
  ...workerCases,
  ...diskCases,
];
