import type { ClusterYaml } from '../e2e/harness.ts';
import { configureForUse, putToUse } from '../e2e/in-use/index.ts';
import { createNodes, withVirtualIp } from '../e2e/nodes.ts';
import { journey } from './journey.ts';
import { copyCases } from './keys/backup-copy.ts';
import { etcdCaCase } from './keys/etcd-ca.ts';
import { stolenCase, undoCase } from './keys/kubernetes-keys.ts';
import { expiryCase, lostCaCase } from './keys/lost-vault.ts';
import { JOINING, MEMBERS } from './keys/machines.ts';

// A control plane and a worker have an external etcd and encrypted Secrets. A second control plane and a second worker join during a rotation.

const create = () =>
  createNodes({
    name: 'keys',
    // Only with a bundle does the control plane lack etcd's image, which the copy of a backup needs.
    source: 'bundle',
    machines: [...MEMBERS, 'cp-0', 'worker-0', ...JOINING.map(({ name }) => name)].map((name) => ({ name })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
      configureForUse(file);
      file.spec.encryption = { resources: ['secrets'] };
      file.spec.hosts = file.spec.hosts.filter((host: ClusterYaml) => !JOINING.some(({ name }) => name === host.name));
    },
  });

// The copies come first, because their power cut is over sooner without workloads. The cases that lose the vault come last.
journey(create, [
  { name: 'the cluster is bootstrapped', needed: true, run: (cluster) => cluster.install() },
  ...copyCases,
  { name: 'the cluster is put to use', needed: true, run: putToUse },
  undoCase,
  stolenCase,
  etcdCaCase,
  lostCaCase,
  expiryCase,
]);
