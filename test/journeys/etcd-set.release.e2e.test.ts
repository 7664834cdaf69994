import { backupCases } from './etcd-set/backups.ts';
import { bootstrapCases, firstCase } from './etcd-set/bootstrap.ts';
import { certificateCases, vaultCase } from './etcd-set/certificates.ts';
import { createSite, setSettled } from './etcd-set/fixture.ts';
import { memberCases } from './etcd-set/members.ts';
import { nodeCases } from './etcd-set/nodes.ts';
import { s3Case } from './etcd-set/s3.ts';
import { versionCase } from './etcd-set/version.ts';
import { journey } from './journey.ts';

// One EtcdCluster, `etcd`, lives through the whole journey. A case that needs another bootstrap makes a second one, and removes it.
// Those cases come first, because they cannot harm `etcd`. Backups come late, because each change of TLS would start one.

journey(
  createSite,
  [
    firstCase,
    ...bootstrapCases,
    vaultCase,
    versionCase,
    s3Case,
    ...memberCases,
    ...certificateCases,
    ...backupCases,
    ...nodeCases,
  ],
  setSettled,
);
