import { createHaNodes } from '../e2e/ha-cluster.ts';
import { configureForUse, putToUse } from '../e2e/in-use/index.ts';
import { journey } from './journey.ts';
import { rebootCase } from './maintenance/reboot.ts';
import { restoreCases } from './maintenance/restores.ts';
import { rotationCase } from './maintenance/rotation.ts';

// Three control planes with a stacked etcd and a worker are in use. They reboot, get new keys, and are restored.

const create = () => createHaNodes('maintenance', { config: configureForUse });

// The backup follows the reboot and the rotation, so that it has the present pods and keys.
journey(create, [
  {
    name: 'the cluster is bootstrapped and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await putToUse(cluster);
    },
  },
  rebootCase,
  rotationCase,
  ...restoreCases,
]);
