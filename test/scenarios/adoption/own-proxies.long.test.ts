import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { kubeletOf } from '../../../src/testing/sim/kubelet.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { LOCAL_CLIENTS } from '../../../src/testing/sim/traits.ts';
import { fileOn, storeOf } from '../sim/tuned.ts';
import { adopted, applyIn, planIn } from './adopting.ts';
import { machineIn, putByHand, restarted } from './by-hand.ts';
import { giveOwnProxies, type Installer } from './installers.ts';
import { byHand, type Edited, editObject, editSpec, refusalsOf, statusOf } from './owner.ts';

const VIRTUAL = '10.77.0.100';
const NGINX = `${paths.manifestDirectory}/nginx-proxy.yml`;
const LOCAL = ['localhost:6443', '127.0.0.1:6443'];

const addWorker = (spec: Edited) => spec.hosts.push({ name: 'worker-1', address: '10.77.0.31', roles: ['worker'] });
const balanced = (kind: string) => (spec: Edited) =>
  Object.assign(spec.controlPlane, {
    endpoint: `${VIRTUAL}:${kind === 'haproxy-keepalived' ? 8443 : 6443}`,
    loadBalancer:
      kind === 'external'
        ? { kind }
        : { kind, virtualIP: VIRTUAL, runAs: kind === 'kube-vip' ? undefined : 'static-pod' },
  });

async function withProxies(shape: string, installer: Installer = 'Kubespray'): Promise<[SimCluster, string]> {
  const sim = await byHand(shape);
  await giveOwnProxies(sim, installer);
  return [sim, await adopted(sim)];
}

/** Returns the servers of a worker's kubelet and of kube-proxy. */
function serversOf(sim: SimCluster, worker = 'worker-0'): string[] {
  const map: Edited = storeOf(sim)
    .all('ConfigMap')
    .find(({ metadata }) => metadata.name === 'kube-proxy');
  return [fileOn(sim, worker, paths.kubeletKubeconfig), map.data['kubeconfig.conf']].map(
    (text) => /server: https:\/\/(\S+)/.exec(text)?.[1] ?? '',
  );
}

const hasProxy = (sim: SimCluster) => machineIn(sim, 'worker-0').files.has(NGINX);
const holdsIn = async (sim: SimCluster, file: string) => (await statusOf(sim, file)).holds;

async function adviceIn(sim: SimCluster, file: string): Promise<string> {
  const result = await planIn(sim, file);
  return result.ok ? '' : result.refusals.map(({ code, action }) => `${code}: ${action}`).join('\n');
}

describe('workers with proxies for three control planes', () => {
  it('keep them until there is a load balancer, and never depend on one control plane', async () => {
    const [sim, file] = await withProxies('stacked-3+1');
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, addWorker);
    const advice = await adviceIn(sim, file);
    expect(advice).toMatch(/^adopt.hold: .*loadBalancer: { kind: haproxy-keepalived, virtualIP: ADDRESS }/);
    expect(advice).not.toContain('10.77.0.20');
    editSpec(file, (spec) => Object.assign(spec.controlPlane, { loadBalancer: { kind: 'external' } }));
    expect(await adviceIn(sim, file)).toBe(advice);
    expect(serversOf(sim)).toEqual(LOCAL);

    editSpec(file, balanced('haproxy-keepalived'));
    const seen = new Set<string>();
    const event = () => seen.add([...serversOf(sim), hasProxy(sim)].join(' '));
    expect(await applyIn(sim, file, { request: { event } })).toBe('done');
    const endpoint = `${VIRTUAL}:8443`;
    expect([...seen]).toEqual([
      'localhost:6443 127.0.0.1:6443 true',
      `${endpoint} 127.0.0.1:6443 true`,
      `${endpoint} ${endpoint} true`,
      `${endpoint} ${endpoint} false`,
    ]);
    expect(fileOn(sim, 'worker-0', '/etc/kubernetes/nginx-proxy.yml.set-aside')).toContain('kind: Pod');
    expect(await applyIn(sim, file)).toBe('nothing-to-do');
    expect(await holdsIn(sim, file)).toEqual([]);
    expect(sim.violations).toEqual([]);

    sim.powerOff(hostId('cp-0'));
    await restarted(sim);
    for (const worker of ['worker-0', 'worker-1'].map((name) => machineIn(sim, name)))
      expect(sim.kube.reach(worker, kubeletOf(worker)?.server ?? '10.77.0.20'), worker.id).not.toBeNull();
  });

  it('move after all control planes run kube-vip and all nodes have reached it, and before a worker joins', async () => {
    const [sim, file] = await withProxies('stacked-3+1');
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, (spec) => [balanced('kube-vip')(spec), addWorker(spec)]);
    const result = await planIn(sim, file);
    const steps = result.ok ? result.plan.steps : [];
    const needsOf = (id: string): readonly string[] => steps.find((step) => step.id === id)?.needs ?? [];
    const awaitedBy = (kind: string): readonly string[] => {
      const ids = new Set(needsOf(steps.findLast((step) => step.kind === kind)?.id ?? ''));
      for (const id of ids) for (const earlier of needsOf(id)) ids.add(earlier);
      return steps.filter(({ id }) => ids.has(id)).map((step) => `${step.kind} ${step.on}`);
    };
    const onServers = ['cp-0', 'cp-1', 'cp-2'].flatMap((on) => [`kube-vip ${on}`, `endpoint-reached ${on}`]);
    expect(awaitedBy('endpoint-used')).toEqual(expect.arrayContaining([...onServers, 'endpoint-reached worker-0']));
    expect(awaitedBy('worker-join').join()).toContain('kube-proxy-config');
  });

  it('keep them while a worker is down or cannot reach the endpoint', async () => {
    const [sim, file] = await withProxies('stacked-3+1');
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, balanced('external'));
    sim.powerOff(hostId('worker-0'));
    expect(await applyIn(sim, file)).toBe('host.unreachable: worker-0 does not answer');
    sim.powerOn(hostId('worker-0'));
    await restarted(sim);
    for (const on of ['cp-0', 'cp-1', 'cp-2']) sim.part(hostId('worker-0'), hostId(on));
    expect(await applyIn(sim, file)).toMatch(/^endpoint\.no-api-server: .* as seen from worker-0/);
    expect([serversOf(sim), hasProxy(sim)]).toEqual([LOCAL, true]);
  });

  it('leave KubeKey’s name for localhost, which stays in the certificates', async () => {
    const [sim, file] = await withProxies('stacked-3+1', 'KubeKey');
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversOf(sim)).toEqual(LOCAL);
    editSpec(file, balanced('external'));
    expect(await adviceIn(sim, file)).toBe(
      'change.endpoint: Add lb.kubesphere.local to spec.controlPlane.apiServer.certSANs.',
    );
    editSpec(file, (spec) => spec.controlPlane.apiServer.certSANs.push('lb.kubesphere.local'));
    expect(await applyIn(sim, file)).toBe('done');
    expect(serversOf(sim)).toEqual([`${VIRTUAL}:6443`, `${VIRTUAL}:6443`]);
    expect(await holdsIn(sim, file)).toEqual([]);
  });
});

describe('a worker with a proxy for one control plane', () => {
  const DIRECT = ['10.77.0.20:6443', '10.77.0.20:6443'];

  it('moves to its address, also if the run is cancelled after any of these steps', async () => {
    const [start, file] = await withProxies('stacked-1+1');
    const pidIn = (sim: SimCluster) => unitOf(machineIn(sim, 'worker-0'), 'kubelet.service').pid;
    for (const moved of [1, 2]) {
      const [sim, cancel] = [new SimCluster({ ...start.options, from: start }), new AbortController()];
      const event = () => serversOf(sim).filter((one) => DIRECT.includes(one)).length === moved && cancel.abort();
      await applyIn(sim, file, { cancel: cancel.signal, request: { event } });
      expect(hasProxy(sim)).toBe(true);
      expect(await applyIn(sim, file)).toBe('done');
      expect([serversOf(sim), hasProxy(sim), pidIn(sim) === pidIn(start)]).toEqual([DIRECT, false, false]);
      expect(sim.violations).toEqual([]);
    }
  });

  it('loses it in the same run in which kube-proxy closes its connection', async () => {
    const [sim, file] = await withProxies('stacked-1+1');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '6443|kubelet\n6443|kube-proxy\n');
    const event = () => serversOf(sim)[1] === DIRECT[1] && putByHand(sim, 'worker-0', LOCAL_CLIENTS, '');
    expect(await applyIn(sim, file, { request: { event } })).toBe('done');
    expect(hasProxy(sim)).toBe(false);
  });

  it('keeps it if somebody has edited kube-proxy’s ConfigMap, and has not restarted the pods', async () => {
    const [sim, file] = await withProxies('stacked-1+1');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '6443|kube-proxy\n');
    editObject(sim, 'ConfigMap', 'kube-proxy', ({ data }) => {
      data['kubeconfig.conf'] = data['kubeconfig.conf'].replace('127.0.0.1', '10.77.0.20');
    });
    expect(await applyIn(sim, file)).toBe('done');
    expect([serversOf(sim), hasProxy(sim)]).toEqual([DIRECT, true]);
    expect((await holdsIn(sim, file))?.[0]?.lift).toContain('The proxies stay for kube-proxy on worker-0:');
  });

  it('keeps it, and no worker joins, while the pod network uses localhost', async () => {
    const [sim, file] = await withProxies('stacked-1+1');
    const name = 'kubernetes-services-endpoint';
    const setHost = (KUBERNETES_SERVICE_HOST: string) =>
      storeOf(sim).put(
        {
          apiVersion: 'v1',
          kind: 'ConfigMap',
          metadata: { name, namespace: 'kube-flannel' },
          data: { KUBERNETES_SERVICE_HOST },
        },
        'kubectl',
      );
    const setContainer = (fields: object) =>
      editObject(sim, 'DaemonSet', 'kube-flannel-ds', ({ spec }) =>
        Object.assign(spec.template.spec.containers[0], fields),
      );
    const staysFor = async (user: string) => {
      expect([serversOf(sim), hasProxy(sim)]).toEqual([DIRECT, true]);
      expect((await holdsIn(sim, file))?.[0]?.lift).toContain(`The proxies stay for ${user}:`);
      expect(await planIn(sim, file)).toMatchObject({ plan: { steps: [] } });
    };
    setContainer({ env: [{ name: 'KUBERNETES_SERVICE_HOST', value: 'localhost' }] });
    expect(await applyIn(sim, file)).toBe('done');
    await staysFor('DaemonSet kube-flannel/kube-flannel-ds');

    setHost('localhost');
    setContainer({ env: [], envFrom: [{ configMapRef: { name } }] });
    await staysFor(`ConfigMap kube-flannel/${name}`);
    const undo = editSpec(file, addWorker);
    expect(await refusalsOf(sim, file)).toEqual([
      'adopt.hold: the hold node-load-balancer blocks joining a node (worker-1)',
    ]);
    const commands = [
      `patch configmap ${name} -p '{"data":{"KUBERNETES_SERVICE_HOST":"10.77.0.20","KUBERNETES_SERVICE_PORT":"6443"}}'`,
      'rollout restart daemonset/kube-flannel-ds',
      'rollout status daemonset/kube-flannel-ds',
    ].map((words) => `kubectl -n kube-flannel ${words}`);
    expect(await planIn(sim, file)).toMatchObject({
      refusals: [{ action: expect.stringContaining(commands.join(' && ')) }],
    });
    undo();

    setHost('10.77.0.20');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '6443|calico-node\n9099|curl\n');
    await staysFor('calico-node on worker-0');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '9099|curl\n');
    editSpec(file, addWorker);
    expect(await applyIn(sim, file)).toBe('done');
    expect([serversOf(sim, 'worker-1'), hasProxy(sim)]).toEqual([DIRECT, false]);
  });
});
