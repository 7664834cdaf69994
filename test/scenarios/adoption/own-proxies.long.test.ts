import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { inspectThrough } from '../../../src/operations/unmanaged/inspect.ts';
import { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { kubeletOf } from '../../../src/testing/sim/kubelet.ts';
import { installByHand } from '../../../src/testing/sim/machine-software.ts';
import { outlineOf } from '../../../src/testing/sim/outline.ts';
import { OTHER_PROXY } from '../../../src/testing/sim/own-proxy.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { LOCAL_CLIENTS } from '../../../src/testing/sim/traits.ts';
import { releaseOnce } from '../sim/release.ts';
import { fileOn, storeOf } from '../sim/tuned.ts';
import { adopted, applyIn, planIn, subjectIn } from './adopting.ts';
import { machineIn, putByHand, reachOf, restarted } from './by-hand.ts';
import { giveOwnProxies, type Installer, madeBy } from './installers.ts';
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
    expect(advice).toMatch(/^adopt.hold: .*loadBalancer: { kind: local }/);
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
    expect(await adviceIn(sim, file)).toContain('loadBalancer: { kind: local }');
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

describe('local load balancers', () => {
  const [OWN, PORT] = ['127.0.0.1:7445', '127.0.0.1:6443'];
  const local = (spec: Edited) =>
    Object.assign(spec.controlPlane, { endpoint: undefined, loadBalancer: { kind: 'local' } });
  const bindsOn = (sim: SimCluster, on = 'worker-0') => outlineOf(machineIn(sim, on)).local?.binds;
  const isServed = (sim: SimCluster, on = 'worker-0') => sim.kube.reach(machineIn(sim, on), 'localhost:6443') !== null;

  function setAgent(sim: SimCluster, host: string, port = '6443'): void {
    const env = Object.entries({ KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port });
    editObject(sim, 'DaemonSet', 'kube-flannel-ds', ({ spec }) => {
      spec.template.spec.containers[0].env = env.map(([name, value]) => ({ name, value }));
    });
  }

  /** Applies cluster.yaml on machines that have haproxy. */
  async function applied(sim: SimCluster, file: string, options?: Parameters<typeof applyIn>[2]): Promise<string> {
    await subjectIn(sim, file);
    for (const machine of sim.machines.values())
      if (!machine.files.has('/usr/sbin/haproxy')) installByHand(machine, 'haproxy', sim.clock.wallMs());
    return applyIn(sim, file, options);
  }

  async function arrives(sim: SimCluster, file: string): Promise<void> {
    expect(await applied(sim, file)).toBe('done');
    expect([await applyIn(sim, file), sim.violations]).toEqual(['nothing-to-do', []]);
  }

  /** Returns a cluster whose pod network names localhost, and whose cluster.yaml has just got `kind: local`. */
  async function edited(shape: string, installer?: Installer): Promise<[SimCluster, string]> {
    const [sim, file] = await withProxies(shape, installer);
    setAgent(sim, 'localhost');
    editSpec(file, local);
    return [sim, file];
  }

  it('take over the proxy’s port, and then workers and control planes join and leave', async () => {
    const [sim, file] = await edited('stacked-3+1');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '6443|calico-node\n');
    await arrives(sim, file);
    expect([serversOf(sim), hasProxy(sim), await holdsIn(sim, file)]).toEqual([[OWN, OWN], false, []]);
    expect([bindsOn(sim), bindsOn(sim, 'cp-0')]).toEqual([[OWN, PORT], [OWN]]);

    editSpec(file, (spec) => {
      spec.hosts = spec.hosts.filter(({ name }: Edited) => name !== 'cp-0');
      spec.hosts.push({ name: 'cp-3', address: '10.77.0.23', roles: ['control-plane'] });
      addWorker(spec);
    });
    await arrives(sim, file);
    expect([bindsOn(sim, 'worker-1'), bindsOn(sim, 'cp-3'), await holdsIn(sim, file)]).toEqual([
      [OWN, PORT],
      [OWN],
      [],
    ]);
    for (const on of ['worker-0', 'worker-1'])
      expect([outlineOf(machineIn(sim, on)).local?.servers, isServed(sim, on)]).toEqual([
        ['10.77.0.21', '10.77.0.22', '10.77.0.23'],
        true,
      ]);
  });

  it('come with the conversion of Kubespray’s layout, and serve IPv6 if nginx did', async () => {
    const sim = await madeBy('Kubespray');
    const config = '/etc/nginx/nginx.conf';
    putByHand(sim, 'worker-0', config, `${fileOn(sim, 'worker-0', config)}listen [::1]:6443;\n`);
    const file = await adopted(sim);
    editSpec(file, local);
    await arrives(sim, file);
    expect([bindsOn(sim), hasProxy(sim)]).toEqual([[OWN, PORT, '[::1]:6443'], false]);
  });

  it('replace KubeKey’s haproxy, while a worker joins', async () => {
    const [sim, file] = await edited('stacked-3+1', 'KubeKey');
    editSpec(file, addWorker);
    expect(await adviceIn(sim, file)).toContain('Add lb.kubesphere.local to spec.controlPlane.apiServer.certSANs.');
    editSpec(file, (spec) => spec.controlPlane.apiServer.certSANs.push('lb.kubesphere.local'));
    await arrives(sim, file);
    expect([bindsOn(sim), bindsOn(sim, 'worker-1'), await holdsIn(sim, file)]).toEqual([[OWN, PORT], [OWN, PORT], []]);
  });

  it('give the first worker the port that the pod network names, and no other', async () => {
    const [sim, file] = await edited('stacked-1+0');
    await arrives(sim, file);
    editSpec(file, addWorker);
    setAgent(sim, 'localhost', '8383');
    expect(await refusalsOf(sim, file)).toContain(
      'adopt.hold: the hold node-load-balancer blocks joining a node (worker-1)',
    );
    setAgent(sim, 'localhost');
    await arrives(sim, file);
    expect(bindsOn(sim, 'worker-1')).toEqual([OWN, PORT]);
  });

  it('get the port after a kill at any moment of the takeover', async () => {
    const [start, file] = await edited('stacked-1+1');
    const moments: readonly ((sim: SimCluster) => boolean)[] = [
      (sim) => fileOn(sim, 'worker-0', paths.kubeletKubeconfig).includes(OWN),
      (sim) => machineIn(sim, 'worker-0').files.has('/etc/kubernetes/nginx-proxy.yml.set-aside'),
      (sim) => !hasProxy(sim),
      (sim) => fileOn(sim, 'worker-0', paths.localHaproxyConfig).includes(PORT),
      (sim) => bindsOn(sim)?.includes(PORT) === true,
    ];
    // Only the machine shows what is owed if no DaemonSet names the port.
    setAgent(start, '');
    for (const isThere of moments) {
      const sim = new SimCluster({ ...start.options, from: start });
      for (const machine of sim.machines.values()) installByHand(machine, 'haproxy', sim.clock.wallMs());
      const process = sim.process({ onCall: () => isThere(sim) && sim.killOperators() });
      expect(await applyIn(sim, file, {}, process)).toBe('died');
      await sim.clock.advance(120_000);
      await arrives(sim, file);
      expect([bindsOn(sim), hasProxy(sim)]).toEqual([[OWN, PORT], false]);
    }
  });

  it('leave all proxies alone while a worker is down, and a new worker gets the port meanwhile', async () => {
    const [sim, file] = await withProxies('stacked-3+1');
    expect(await applyIn(sim, file)).toBe('done');
    editSpec(file, (spec) => [local(spec), addWorker(spec)]);
    sim.powerOff(hostId('worker-0'));
    expect(await applied(sim, file)).toBe('host.unreachable: worker-0 does not answer');
    expect([hasProxy(sim), bindsOn(sim, 'worker-1')]).toEqual([true, [OWN, PORT]]);
    sim.powerOn(hostId('worker-0'));
    await restarted(sim);
    await arrives(sim, file);
    expect([hasProxy(sim), bindsOn(sim), await holdsIn(sim, file)]).toEqual([false, [OWN, PORT], []]);
  });

  it.each(['the old pod does not end', 'haproxy fails to reload'])('start the proxy again if %s', async (fault) => {
    const [sim, file] = await edited('stacked-1+1');
    const worker = machineIn(sim, 'worker-0');
    if (fault === 'the old pod does not end') putByHand(sim, 'worker-0', OTHER_PROXY, '');
    else
      worker.rejects.set('haproxy-local.service', {
        path: paths.localHaproxyConfig,
        text: /bind 127.0.0.1:6443/,
        logs: 'cannot bind',
      });
    expect(await applied(sim, file)).toMatch(/^service.ends: .*The manifest of the old proxy is back/);
    expect([hasProxy(sim), bindsOn(sim), isServed(sim)]).toEqual([true, [OWN], true]);
    worker.remove(OTHER_PROXY);
    worker.rejects.clear();
    await arrives(sim, file);
    expect(bindsOn(sim)).toEqual([OWN, PORT]);
  });

  it('leave the port to the owner’s own service, and take it when that has stopped', async () => {
    const [sim, file] = await edited('stacked-1+1');
    machineIn(sim, 'worker-0').remove(NGINX);
    putByHand(sim, 'worker-0', OTHER_PROXY, '');
    await arrives(sim, file);
    expect([bindsOn(sim), await holdsIn(sim, file)]).toMatchObject([
      [OWN],
      [{ hosts: ['worker-0'], lift: expect.stringContaining('stop the workers’ own load balancers') }],
    ]);
    machineIn(sim, 'worker-0').remove(OTHER_PROXY);
    await arrives(sim, file);
    expect([bindsOn(sim), await holdsIn(sim, file)]).toEqual([[OWN, PORT], []]);
  });

  it('stay during a change to a virtual IP, until the port has no client', async () => {
    const [sim, file] = await edited('stacked-3+1');
    await arrives(sim, file);
    editSpec(file, balanced('haproxy-keepalived'));
    expect(await applyIn(sim, file)).toMatch(/^change.endpoint: .*DaemonSet kube-flannel\/kube-flannel-ds/);
    setAgent(sim, VIRTUAL, '8443');
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '6443|calico-node\n');
    expect(await applyIn(sim, file)).toMatch(/^change.endpoint: .*calico-node on worker-0/);
    expect(isServed(sim)).toBe(true);
    putByHand(sim, 'worker-0', LOCAL_CLIENTS, '');
    await arrives(sim, file);
    expect([bindsOn(sim), await holdsIn(sim, file)]).toEqual([undefined, []]);
  });

  it('survive a release, and inspect and adopt know them', async () => {
    const [sim, file] = await edited('stacked-3+1');
    await arrives(sim, file);
    expect((await releaseOnce(sim, await subjectIn(sim, file))).end).toBe('done');
    const { topics } = await sim.clock.drive(inspectThrough(reachOf(sim), { hosts: [] }, new AbortController().signal));
    expect(topics.find(({ id }) => id === 'adoption')?.summary).toMatch(/^no obst/);
    const found = topics.filter(({ id }) => ['adoption', 'availability'].includes(id)).flatMap((one) => one.findings);
    expect(found.filter(({ severity }) => severity !== 'info')).toEqual([]);

    const again = await adopted(sim);
    const { endpoint, loadBalancer, apiServer } = parse(readFileSync(again, 'utf8')).spec.controlPlane;
    expect([endpoint, loadBalancer]).toEqual([undefined, { kind: 'local' }]);
    expect(apiServer.certSANs).toContain('127.0.0.1');
    await arrives(sim, again);
    expect([bindsOn(sim), await holdsIn(sim, again)]).toEqual([[OWN, PORT], []]);
  });
});
