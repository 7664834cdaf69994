import { changeToCompanyCas } from '../e2e/company-ca.ts';
import { deletedNamespaceComesBack } from '../e2e/deleted-namespace.ts';
import { changeToLocalAndBack, changeVirtualIp } from '../e2e/endpoint-change.ts';
import { configureForUse, putToUse, survives, survivesOutage } from '../e2e/in-use/index.ts';
import { createNodes, withVirtualIp } from '../e2e/nodes.ts';
import { expectMoveToAnotherNetwork } from '../e2e/relocation-cases.ts';
import { journey } from './journey.ts';

// A control plane and a worker are in use, and get other CAs and other addresses. The journey `stacked` moves three members of etcd.

const create = () =>
  createNodes({
    name: 'relocation',
    machines: ['cp-0', 'worker-0'].map((name) => ({ name })),
    config: (file, lab) => {
      withVirtualIp(file, lab);
      configureForUse(file);
    },
  });

journey(create, [
  {
    name: 'the cluster is installed and put to use',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await putToUse(cluster);
    },
  },
  {
    name: 'it changes to the company’s CAs, and refuses the company’s other certificates',
    run: (cluster) => survives(cluster, () => changeToCompanyCas(cluster)),
  },
  {
    name: 'all machines move to another network, with a new endpoint',
    run: (cluster) => survivesOutage(cluster, () => expectMoveToAnotherNetwork(cluster)),
  },
  { name: 'a deleted namespace comes back from a backup, with its volume’s data', run: deletedNamespaceComesBack },
  {
    name: 'the virtual IP changes, and pods go on',
    run: (cluster) => survives(cluster, () => changeVirtualIp(cluster)),
  },
  {
    name: 'local load balancers replace the virtual IP, which then comes back, and pods go on',
    run: (cluster) => survives(cluster, () => changeToLocalAndBack(cluster)),
  },
]);
