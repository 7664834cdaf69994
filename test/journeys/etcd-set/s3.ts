import { expect } from 'vitest';
import { BACKUP_TOOLS } from '../../../lab/backup-tools-image.ts';
import type { ClusterYaml } from '../../e2e/harness.ts';
import { compileS3, serveS3 } from '../../e2e/s3-server.ts';
import { ctl } from '../commands.ts';
import type { Case } from '../journey.ts';
import { apply, NO_TLS, statusOf, withSet } from './fixture.ts';

// The build must not run beside the cluster.
await compileS3();

export const s3Case: Case = {
  name: 'backups reach an S3 storage as soon as the pods have its credentials',
  run: async (cluster) => {
    const account = { id: 'keeper', secret: 'a secret+of/S3' };
    const server = cluster.machine('worker-0');
    const to = [{ kind: 's3', endpoint: await serveS3(server, 'etcd', account), bucket: 'etcd', prefix: 'pods' }];
    try {
      await withSet(
        cluster,
        'stored',
        { ...NO_TLS, backup: { image: BACKUP_TOOLS, schedule: '6h', to } },
        async (set) => {
          // Each `apply` that changes the backups starts one.
          await apply(set);
          const told = async () => JSON.stringify(await statusOf(set));
          await expect.poll(told, { timeout: 120_000, interval: 1_000 }).toContain('there are no credentials');
          const env = { AWS_ACCESS_KEY_ID: account.id, AWS_SECRET_ACCESS_KEY: account.secret };
          await cluster.keelsonEnds(0, ['backup', 'access', '-f', set.file], { env });
          await apply(set);
          const jobs = ['jobs', '-l', 'app.kubernetes.io/instance=stored'];
          const conditions = () => ctl(cluster, 'get', ...jobs, '-o', 'jsonpath={.items[*].status.conditions[*].type}');
          await expect.poll(conditions, { timeout: 180_000, interval: 1_000 }).toContain('Complete');
          const { backup } = await set.document(0, ['status']);
          const { backups } = await set.document(0, ['backup', 'list']);
          expect(backups.map(({ name }: ClusterYaml) => name)).toEqual([backup.name]);
        },
      );
    } finally {
      await server.exec(['systemctl', 'stop', 's3'], { allowFailure: true });
    }
  },
};
