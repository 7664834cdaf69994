import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  deadCopyIsReported,
  deletedNamespaceComesBack,
  killedCopyLeavesNothing,
  powerCutLeavesNoCopy,
} from './deleted-namespace.ts';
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
  it('says why its API server has ended', () => deadCopyIsReported(cluster));
  it('advises no restore when there is no latest backup', async () => {
    const { stderr } = await cluster.keelsonEnds(1, ['backup', 'export', 'latest', '-n', 'ledger']);
    expect(stderr).toContain('Name a backup’s file');
  });
  it('leaves nothing after a kill', () => killedCopyLeavesNothing(cluster));
  it('leaves nothing after a power cut', () => powerCutLeavesNoCopy(cluster));
});
