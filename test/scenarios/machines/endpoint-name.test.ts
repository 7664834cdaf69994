import { expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { age } from '../sim/ageing.ts';
import { runningCluster } from '../sim/founded.ts';
import { applied, asked, having } from '../sim/having.ts';
import { named, watchBoots } from '../sim/reboot.ts';
import { newCluster, shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const TEMPLATE = '/etc/cloud/templates/hosts.debian.tmpl';
const LINE = '10.77.0.100 api.test';

it('a node whose boot drops the endpoint’s name is not rebooted, and one that has lost the name is told where to add it', async () => {
  const subject = having(shape, { controlPlane: { endpoint: 'api.test:6443', loadBalancer: { kind: 'external' } } });
  const sim = newCluster(shape, 1);
  sim.kube.dnsRecords.set('api.test', '10.77.0.100');
  expect(await applied(sim, shape, subject)).toBe('done');
  const worker = sim.machines.get(hostId('worker-0')) ?? expect.fail();
  const put = (path: string, text: string) => worker.putFile(path, `${text}\n`, '644', 0);
  const ofCheck = () => asked(sim, subject, ({ ports }, signal) => checkCluster(subject, ports, signal));
  const told = async () =>
    [await ofCheck(), await asked(sim, subject, readStatus)].map(({ findings }) =>
      findings
        .filter(({ message }) => message.includes('endpoint’s name'))
        .map(({ severity, code, host, action }) => [severity, code, host, action.split('. ')[0]]),
    );
  const reboot = () => applied(sim, shape, subject, { intent: named('worker-0') });
  const boots = watchBoots(sim);

  worker.lacksDns = true;
  put('/etc/hosts', LINE);
  put('/etc/cloud/cloud.cfg', 'manage_etc_hosts: true');
  const warned = [['warning', 'check.next-boot', 'worker-0', `Run echo '${LINE}' | tee -a ${TEMPLATE} on worker-0`]];
  expect(await told()).toEqual([warned, warned]);
  expect(await reboot()).toMatch(
    /^check\.next-boot: only \/etc\/hosts on worker-0 knows the endpoint’s name api\.test/,
  );

  put('/etc/hosts', '');
  const lost = [
    ['error', 'endpoint.name', 'worker-0', `Run echo '${LINE}' | tee -a /etc/hosts ${TEMPLATE} on worker-0`],
  ];
  expect(await told()).toEqual([lost, lost]);
  expect(boots()).toEqual([]);

  for (const path of ['/etc/hosts', TEMPLATE]) put(path, LINE);
  expect([await told(), await reboot(), boots()]).toEqual([[[], []], 'done', ['worker-0']]);
});

it('the simulated endpoint does not answer a probe once the API server’s certificate has expired', async () => {
  const sim = await runningCluster(shape, 1);
  const answers = async () => (await asked(sim, subjectOf(shape), readStatus)).kubernetes?.reached?.answers;
  expect(await answers()).toBe(true);
  await age(sim, 370);
  expect(await answers()).toBe(false);
});
