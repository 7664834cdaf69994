import { afterAll, beforeAll, describe, it } from 'vitest';
import { deletedNamespaceComesBack, killedCopyLeavesNothing, powerCutLeavesNoCopy } from './deleted-namespace.ts';
import type { TestCluster } from './harness.ts';
import { createNodes } from './nodes.ts';

describe('a backup with encrypted Secrets, on a control plane without etcd’s image', { timeout: 600_000 }, () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-copy',
      source: 'bundle',
      machines: [{ name: 'cp-0' }, { name: 'etcd-0' }],
      config: (file) => {
        file.spec.encryption = { resources: ['secrets'] };
      },
    });
    await cluster.install();
  }, 900_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  it('brings a deleted namespace back', () => deletedNamespaceComesBack(cluster));
  it('leaves nothing after a kill', () => killedCopyLeavesNothing(cluster));
  it('leaves nothing after a power cut', () => powerCutLeavesNoCopy(cluster));
});
