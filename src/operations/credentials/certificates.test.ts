import { expect, it } from 'vitest';
import { runningCluster } from '../../../test/scenarios/sim/founded.ts';
import { shapeOf, subjectOf } from '../../../test/scenarios/sim/world.ts';
import { hostId } from '../../model/ids.ts';
import { readCertificates } from './certificates.ts';

it('lists the certificates of machines that answer, and names those that do not', async () => {
  const shape = shapeOf('3', 'preinstalled');
  const sim = await runningCluster(shape, 1);
  const read = async () => {
    const { ports } = sim.process();
    const reading = readCertificates({ subject: subjectOf(shape), ports }, new AbortController().signal);
    const { certificates, unread } = await sim.clock.drive(reading);
    return { hosts: [...new Set(certificates.map(({ host }) => host))].toSorted(), unread };
  };
  expect(await read()).toEqual({ hosts: ['etcd-0', 'etcd-1', 'etcd-2'], unread: undefined });
  sim.powerOff(hostId('etcd-1'));
  expect(await read()).toMatchObject({
    hosts: ['etcd-0', 'etcd-2'],
    unread: [{ code: 'host.unreachable', host: 'etcd-1' }],
  });
});
