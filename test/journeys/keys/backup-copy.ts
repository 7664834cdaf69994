import { expect } from 'vitest';
import {
  deadCopyIsReported,
  deletedNamespaceComesBack,
  killedCopyLeavesNothing,
  powerCutLeavesNoCopy,
} from '../../e2e/deleted-namespace.ts';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy, proxiesCatchUp } from '../settled.ts';

export const copyCases: readonly Case[] = [
  {
    name: 'a deleted namespace comes back from a backup with encrypted Secrets, on a control plane without etcd’s image',
    run: async (cluster) => {
      const machine = cluster.machine('cp-0');
      expect((await machine.exec(['ctr', '-n', 'k8s.io', 'images', 'ls', '-q'])).stdout).not.toMatch(/\/etcd[:@]/);
      await deletedNamespaceComesBack(cluster);
      // No later case waits for this namespace's pod after a reboot, so its start could count as a new restart.
      await kubectl(machine, 'delete', 'namespace', 'ledger');

      // The advice must not be a restore.
      const { stderr } = await cluster.keelsonEnds(1, ['backup', 'export', 'latest', '-n', 'ledger']);
      expect(stderr).toContain('Name a backup’s file');
    },
  },
  {
    name: 'the copy of a backup leaves nothing after a kill or a power cut, and says why its API server has ended',
    run: async (cluster) => {
      await killedCopyLeavesNothing(cluster);
      await powerCutLeavesNoCopy(cluster);
      await becomesHealthy(cluster);
      await proxiesCatchUp(cluster);
      await deadCopyIsReported(cluster);
    },
  },
];
