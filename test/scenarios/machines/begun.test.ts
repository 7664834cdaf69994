import { expect, it } from 'vitest';
import { configDigest } from '../../../src/config/digest.ts';
import { parseConfig } from '../../../src/config/parse.ts';
import { noFiles } from '../../../src/desired/operator-files.ts';
import { type ClusterAnswers, clusterFile } from '../../../src/operations/init.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { createIssuer } from '../../../src/pki/issuer.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';

const hosts: ClusterAnswers['hosts'] = [
  ...[0, 1, 2].map((n) => ({ name: `cp-${n}`, address: `10.77.0.2${n}`, role: 'control-plane' as const })),
  { name: 'worker-0', address: '10.77.0.30', role: 'worker' },
];
const own = [0, 1].map((n) => ({ name: `lb-${n}`, address: `10.77.0.4${n}`, role: 'load-balancer' as const }));

it.each([
  ['the control planes', hosts],
  ['machines of their own', [...hosts, ...own]],
])('what keelson init writes for a virtual IP on %s is planned as it is', async (_where, machines) => {
  const answers = { name: 'lab', kubernetesVersion: 'v1.36.3', user: 'root', topology: 'stacked' } as const;
  const text = clusterFile(
    { ...answers, source: 'preinstalled', virtualIp: '10.77.0.100', hosts: machines },
    'cluster.yaml',
  );
  const parsed = parseConfig(text, 'cluster.yaml');
  if (!parsed.ok) throw new Error('it is no configuration');
  const { config } = parsed;
  const software = { source: 'preinstalled' } as const;
  const clock = { now: () => new Date(0), monotonicMs: () => 0, sleep: () => Promise.resolve() };
  const sim = new SimCluster({ config, software, seed: 1, issuer: createIssuer({ clock }) });
  const { ports, exit } = sim.process();
  const subject = { config, configDigest: configDigest(config), software, configuredCa: null, files: noFiles };
  const { result } = await sim.clock.drive(makePlan(subject, ports, { kind: 'apply' }, new AbortController().signal));
  exit();
  const balancing = result.ok ? result.plan.steps.filter(({ kind }) => kind === 'load-balancer') : result.refusals;
  expect(balancing).toMatchObject(
    machines
      .filter(({ role }) => role === (machines === hosts ? 'control-plane' : 'load-balancer'))
      .map(({ name }) => ({ on: name })),
  );
});
