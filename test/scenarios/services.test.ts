import { assert, describe, expect, it } from 'vitest';
import { paths } from '../../src/desired/paths.ts';
import type { Fields } from '../../src/model/fields.ts';
import { hostId } from '../../src/model/ids.ts';
import type { SimCluster } from '../../src/testing/sim/cluster.ts';
import { checkMade } from '../../src/testing/sim/invariants.ts';
import { control, unitOf } from '../../src/testing/sim/systemd.ts';
import { planOf } from './sim/apply.ts';
import { runningCluster } from './sim/founded.ts';
import { applyFile, type ClusterFile, clusterFile, editFile, editKubelet, fileOn, NEW } from './sim/tuned.ts';

function machineOf(sim: SimCluster, on: string) {
  const machine = sim.machines.get(hostId(on));
  assert(machine !== undefined);
  return machine;
}

describe('a service that fails with its new file', () => {
  it.each([
    ['containerd', paths.containerdConfig, 'containerd: bad value', 'does not stay up: bad value'],
    ['haproxy', paths.haproxyConfig, '[ALERT]    (7) : cannot bind socket', 'has failed to reload: cannot bind socket'],
    ['keepalived', paths.keepalivedConfig, 'Stopping\nCONFIG error', 'does not stay up: CONFIG error'],
  ])('gets its previous file back, and the run stops at the first machine: %s', async (name, path, logs, words) => {
    const file = clusterFile(
      NEW,
      name === 'containerd' ? { text: 'stacked-3' } : { text: 'stacked-3@services', source: 'packages' },
    );
    const sim = await runningCluster(file.shape, 1);
    const hosts = [...sim.machines.keys()];
    for (const on of hosts) {
      editFile(sim, on, path, (text) => `${text}# previous\n`);
      machineOf(sim, on).rejects.set(`${name}.service`, { path, text: /^(?![\s\S]*# previous)/, logs });
    }
    const units = () => hosts.map((on) => unitOf(machineOf(sim, on), `${name}.service`));
    const before = units();
    expect(await applyFile(sim, file)).toMatch(
      new RegExp(`^service.ends: ${name} on cp-\\d ${words}. It runs again with its previous configuration`),
    );
    for (const { state, readAtStart } of units()) expect([state, readAtStart.size]).toEqual(['active', 1]);
    for (const on of hosts) expect(fileOn(sim, on, path)).toContain('# previous');
    expect(units().filter(({ startedAt }, n) => startedAt !== before[n]?.startedAt)).toHaveLength(1);

    for (const on of hosts) machineOf(sim, on).rejects.clear();
    expect(await applyFile(sim, file)).toBe('done');
    expect([...sim.check(), ...checkMade(sim)]).toEqual([]);
  });

  it('does not keep a new proxy', async () => {
    const withProxy = (url: string) => clusterFile(NEW, { spec: { proxy: { url } } });
    const sim = await runningCluster(clusterFile(NEW).shape, 1);
    expect(await applyFile(sim, withProxy('http://old.example.com:3128'))).toBe('done');
    const files = () => [paths.proxyVariables, paths.proxyDropIn].map((path) => fileOn(sim, 'cp-0', path));
    const before = files();
    machineOf(sim, 'cp-0').rejects.set('containerd.service', { path: paths.proxyVariables, text: /new\./, logs: '' });
    expect(await applyFile(sim, withProxy('http://new.example.com:3128'))).toContain('It runs again');
    expect(files()).toEqual(before);
  });
});

describe('the checkpoints of the kubelet', () => {
  const STATIC = { cpuManagerPolicy: 'static', reservedSystemCPUs: '0' };
  const withKubelet = (kubelet: Fields, text = 'stacked-1+1') => clusterFile(NEW, { text, spec: { kubelet } });

  function changeByHand(sim: SimCluster, on: string, fields: Fields): void {
    sim.wipe(hostId(on), paths.cpuCheckpoint);
    editKubelet(sim, on, fields);
    control(machineOf(sim, on), 'restart', 'kubelet.service', sim.clock.now().getTime());
  }

  async function refusals(sim: SimCluster, { shape, subject }: ClusterFile): Promise<string> {
    const shown = await planOf(sim, shape, undefined, subject);
    return 'plan' in shown ? '' : JSON.stringify(shown.refusals);
  }

  async function drained(sim: SimCluster, { shape, subject }: ClusterFile): Promise<unknown> {
    const shown = await planOf(sim, shape, undefined, subject);
    if (!('plan' in shown)) return shown.refusals;
    const steps = shown.plan.steps.filter(({ changes }) => changes.some(({ summary }) => summary.startsWith('drain')));
    return steps.map(({ on }) => on);
  }

  it('make keelson drain each node that gets another policy', async () => {
    const file = withKubelet(STATIC);
    const sim = await runningCluster(file.shape, 1);
    expect(await drained(sim, file)).toEqual(['cp-0', 'worker-0']);
    changeByHand(sim, 'worker-0', STATIC);
    expect(await drained(sim, file)).toEqual(['cp-0']);
    expect(await applyFile(sim, file)).toBe('done');
    expect([...sim.check(), ...checkMade(sim)]).toEqual([]);

    expect(await drained(sim, withKubelet({}))).toEqual(['cp-0', 'worker-0']);
    const strict = { ...STATIC, cpuManagerPolicyOptions: { 'strict-cpu-reservation': 'true' } };
    expect(await drained(sim, withKubelet(strict))).toEqual(['cp-0', 'worker-0']);
    const moved = withKubelet({ ...STATIC, reservedSystemCPUs: '1' });
    expect(await drained(sim, moved)).toEqual([]);
    editFile(sim, 'worker-0', paths.cpuCheckpoint, () => '{"policyName":"static","entries":{"uid":{"app":"1"}}}');
    expect(await drained(sim, moved)).toEqual(['worker-0']);
  });

  it('allow other reserved CPUs that no pod has', async () => {
    const file = withKubelet(STATIC);
    const sim = await runningCluster(file.shape, 1);
    const state = '{"policyName":"static","defaultCpuSet":"0-2,5","entries":{"uid":{"app":"3-4"}}}';
    const drainedBy = (present: Fields, wanted: Fields) => {
      for (const on of ['cp-0', 'worker-0']) {
        editKubelet(sim, on, { cpuManagerPolicy: 'static', reservedSystemCPUs: undefined, ...present });
        editFile(sim, on, paths.cpuCheckpoint, () => state);
      }
      return drained(sim, withKubelet({ cpuManagerPolicy: 'static', ...wanted }));
    };
    expect(await drainedBy(STATIC, { reservedSystemCPUs: '0-1,5' })).toEqual([]);
    expect(await drainedBy(STATIC, { reservedSystemCPUs: '0-3' })).toEqual(['cp-0', 'worker-0']);
    const reserving = (cpu: string) => ({ kubeReserved: { cpu } });
    expect(await drainedBy(reserving('2'), reserving('1'))).toEqual([]);
    expect(await drainedBy(reserving('2'), reserving('4'))).toEqual(['cp-0', 'worker-0']);
  });

  it('refuse another policy on the machines of an external etcd', async () => {
    const file = withKubelet(STATIC, '3');
    const refused = await refusals(await runningCluster(file.shape, 1), file);
    expect(refused).toContain('the kubelet on etcd-0, etcd-1, etcd-2 would exit');
    expect(refused).not.toContain('drain');
  });

  it('do not keep apply from repairing a kubelet that exits because of them', async () => {
    const file = withKubelet({ cpuManagerPolicy: 'none' });
    const sim = await runningCluster(file.shape, 1);
    editKubelet(sim, 'worker-0', STATIC);
    control(machineOf(sim, 'worker-0'), 'restart', 'kubelet.service', sim.clock.now().getTime());
    expect(unitOf(machineOf(sim, 'worker-0'), 'kubelet.service').state).toBe('activating');
    expect(await applyFile(sim, file)).toBe('done');
  });
});
