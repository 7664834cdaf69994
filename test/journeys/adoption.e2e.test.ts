import { expect } from 'vitest';
import { adopt, configureAdopted, expectOnlyReads, expectQuietFinish } from '../e2e/adopt-cases.ts';
import { createByHand, expectEdits } from '../e2e/by-hand.ts';
import { clientCredentials, etcdGateway } from '../e2e/etcd-gateway.ts';
import { journey } from './journey.ts';

// Somebody has made a control plane and a worker with plain kubeadm, and has edited them by hand.

const create = () => createByHand('adoption', 'single', { inUse: false });

journey(create, [
  {
    name: 'the adoption restarts nothing, and the first apply keeps the edits',
    needed: true,
    run: async (cluster) => {
      await expectOnlyReads(cluster, async () => {
        await adopt(cluster);
        expect((await cluster.keelsonEnds(5, ['apply', '--yes'])).stderr).toContain('adopt.unfinished');
      });
      await expectQuietFinish(cluster);
      configureAdopted(cluster);
      await cluster.keelsonEnds(0, ['apply', '--yes']);
      await expectEdits(cluster.lab);
    },
  },
  {
    name: 'a rotation replaces etcd’s CA, and the old certificates are refused',
    run: async (cluster) => {
      const machine = cluster.machine('cp-0');
      const former = await clientCredentials(machine);
      await cluster.keelsonEnds(0, ['rotate', 'etcd-ca', '--yes']);
      expect((await cluster.document(0, ['rotate', '--status'])).rotation).toBeUndefined();
      const { ca } = await clientCredentials(machine);
      expect(ca).not.toContain(former.ca);
      const late = etcdGateway(machine.name, machine.address, { ...former, ca });
      await expect(late.status().finally(late.close)).rejects.toThrow(/alert|certificate|socket|ECONNRESET|EPIPE/i);
      await expectEdits(cluster.lab);
    },
  },
]);
