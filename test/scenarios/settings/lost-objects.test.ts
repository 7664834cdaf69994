import { expect, it } from 'vitest';
import { PROXY_DAEMON_SET, PROXY_MAP } from '../../../src/facts/kube.ts';
import { DNS } from '../../../src/facts/kube-dns.ts';
import { INSTALLED } from '../../../src/facts/kube-installed.ts';
import { refOf } from '../../../src/facts/kube-refs.ts';
import { hostId } from '../../../src/model/ids.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import { readStatus } from '../../../src/operations/status/status.ts';
import { ADMINS, bindsKubeletClient, JOIN_RBAC, KUBELET_CLIENT } from '../../../src/render/kubeadm-rbac.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { adopted, subjectIn } from '../adoption/adopting.ts';
import { madeByHand, restarted } from '../adoption/by-hand.ts';
import { planOf } from '../sim/apply.ts';
import { founded, runningCluster } from '../sim/founded.ts';
import { applied, asked, byHand, having } from '../sim/having.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const shape = shapeOf('stacked-1+1', 'preinstalled');
const COREFILE = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'coredns' };
const FOR_JOINS = JOIN_RBAC.map(refOf);
const bindingRef = (name: string) => ({ apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRoleBinding', name });

async function errors(sim: SimCluster, subject: Subject, wanted = 'error'): Promise<readonly string[]> {
  const { findings } = await asked(sim, subject, readStatus);
  return findings.filter(({ severity }) => severity === wanted).map(({ message }) => message);
}

async function planned(sim: SimCluster, of: Shape, subject = subjectOf(of)) {
  sim.reconfigure(subject.config, subject.software);
  const made = await planOf(sim, of, undefined, subject);
  if ('refusals' in made) throw new Error(JSON.stringify(made.refusals));
  return made.plan.steps.find(({ kind }) => kind === 'objects-put-back');
}

/** Puts a ready pod behind the Service kube-dns. */
function serveDns(sim: SimCluster, pod: string): void {
  const metadata = { namespace: 'kube-system', name: 'own', labels: { 'kubernetes.io/service-name': 'kube-dns' } };
  const endpoints = [{ conditions: { ready: true }, targetRef: { name: pod } }];
  byHand(sim, { apiVersion: 'discovery.k8s.io/v1', kind: 'EndpointSlice', metadata, endpoints });
}

it('one apply puts back all objects of kubeadm init, with their settings', async () => {
  const sim = await runningCluster(shape, 1);
  const [store] = sim.kube.stores();
  const subject = having(shape, { kubeProxy: { mode: 'nftables' } });
  expect(await applied(sim, shape, subject)).toBe('done');
  const all = Object.values(INSTALLED)
    .flat()
    .filter((ref) => !FOR_JOINS.some(({ name }) => name === ref.name));
  for (const ref of all) store?.remove(ref);
  expect(await errors(sim, subject)).toEqual([
    expect.stringMatching(/^ClusterRoleBinding kubeadm:cluster-admins, .* no permissions$/),
    expect.stringMatching(/^kube-proxy is missing/),
    expect.stringMatching(/^CoreDNS is missing/),
  ]);
  expect(await applied(sim, shape, subject)).toBe('done');
  expect(all.filter((ref) => store?.find(ref) === undefined)).toEqual([]);
  expect(JSON.stringify(store?.find(PROXY_MAP)?.data)).toContain('nftables');
  expect([await applied(sim, shape, subject), await errors(sim, subject)]).toEqual(['nothing-to-do', []]);
});

it('a CoreDNS without replicas runs again, and surviving objects stay as they are', async () => {
  const [sim, subject] = [await runningCluster(shape, 1), subjectOf(shape)];
  const [store] = sim.kube.stores();
  store?.mergePatch(COREFILE, { data: { Corefile: 'our own' } });
  store?.mergePatch(DNS, { spec: { replicas: 0 } });
  store?.remove(PROXY_DAEMON_SET);
  const before = [store?.find(COREFILE), store?.find(PROXY_MAP)];
  expect(await errors(sim, subject)).toContainEqual(expect.stringMatching(/^CoreDNS is scaled to 0/));
  expect([await applied(sim, shape, subject), await applied(sim, shape, subject)]).toEqual(['done', 'nothing-to-do']);
  expect(store?.find(DNS)?.spec).toMatchObject({ replicas: 2 });
  expect([store?.find(COREFILE), store?.find(PROXY_MAP)]).toEqual(before);
});

it('CoreDNS stays away if somebody else provides DNS', async () => {
  const sim = await runningCluster(shape, 1);
  const [store] = sim.kube.stores();
  store?.remove(DNS);
  const told = having(shape, { upgrade: { skipCoreDNS: true } });
  await applied(sim, shape, told);
  expect([store?.find(DNS), await errors(sim, told)]).toEqual([undefined, []]);
  const metadata = { namespace: 'kube-system', name: 'kube-dns' };
  byHand(sim, { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: { app: 'unbound' } } });
  serveDns(sim, 'unbound-0');
  await applied(sim, shape, subjectOf(shape));
  expect([store?.find(DNS), await errors(sim, subjectOf(shape))]).toEqual([undefined, []]);
});

it.each(['coredns-x2k4p', 'coredns-custom-7d764666f9-x2k4p'])(
  '%s serves DNS in place of kubeadm’s pods',
  async (pod) => {
    const sim = await runningCluster(shape, 1);
    const [store] = sim.kube.stores();
    serveDns(sim, pod);
    for (const lose of [() => store?.mergePatch(DNS, { spec: { replicas: 0 } }), () => store?.remove(DNS)]) {
      lose();
      expect([await planned(sim, shape), await errors(sim, subjectOf(shape))]).toEqual([undefined, []]);
    }
  },
);

it('a CoreDNS that Argo CD manages stays away, and status says that DNS fails', async () => {
  const sim = await runningCluster(shape, 1);
  const [store] = sim.kube.stores();
  const metadata = {
    namespace: 'kube-system',
    name: 'coredns',
    annotations: { 'argocd.argoproj.io/tracking-id': 'dns' },
  };
  store?.put({ apiVersion: 'v1', kind: 'ServiceAccount', metadata }, 'argocd-controller');
  store?.remove(DNS);
  expect([await planned(sim, shape), await errors(sim, subjectOf(shape))]).toEqual([
    undefined,
    ['the Service kube-dns has no ready endpoints, so DNS lookups in pods fail'],
  ]);
});

it('the RBAC for joins comes back only when a machine joins', async () => {
  const [before, after] = [shapeOf('stacked-1+2-worker-1', 'preinstalled'), shapeOf('stacked-1+2', 'preinstalled')];
  const sim = await founded(before, 1);
  const [store] = sim.kube.stores();
  for (const ref of FOR_JOINS) store?.remove(ref);
  expect([await planned(sim, before), await errors(sim, subjectOf(before))]).toEqual([undefined, []]);
  expect(await planned(sim, after)).toMatchObject({ risk: 'disruptive', effect: expect.stringContaining('anonymous') });
  expect(await applied(sim, after, subjectOf(after))).toBe('done');
  expect(FOR_JOINS.filter((ref) => store?.find(ref) === undefined)).toEqual([]);
});

it('the plan says that admin.conf gets its permissions back, also while a control plane is down', async () => {
  const three = shapeOf('stacked-3+1', 'preinstalled');
  const sim = await founded(three, 1);
  const [store] = sim.kube.stores();
  store?.remove(bindingRef(ADMINS));
  sim.powerOff(hostId('cp-2'));
  await sim.clock.advance(60_000);
  expect(await planned(sim, three)).toMatchObject({
    risk: 'disruptive',
    effect: expect.stringContaining('admin.conf'),
  });
  await applied(sim, three, subjectOf(three));
  expect(store?.find(bindingRef(ADMINS))).toBeDefined();
});

it('an adopted cluster stays without kubeadm:cluster-admins, and status warns', async () => {
  const sim = await madeByHand(shape);
  const subject = await subjectIn(sim, await adopted(sim));
  sim.kube.stores()[0]?.remove(bindingRef(ADMINS));
  expect([await planned(sim, shape, subject), await errors(sim, subject)]).toEqual([undefined, []]);
  expect(await errors(sim, subject, 'warning')).toContainEqual(expect.stringContaining(`${ADMINS} is missing`));
});

it('kube-proxy returns beside another pod network only if cluster.yaml asks for it', async () => {
  const own = shapeOf('stacked-1+1', 'preinstalled');
  const [unset, wanted] = [{}, { withoutKubeProxy: false }].map((more) =>
    having(own, { network: { cni: { kind: 'none' }, ...more } }),
  ) as [Subject, Subject];
  const sim = newCluster(own, 1);
  expect(await applied(sim, own, unset)).toBe('done');
  const [store] = sim.kube.stores();
  // Nobody has installed the pod network, so the nodes are not Ready.
  const before = await errors(sim, unset);
  for (const ref of [PROXY_DAEMON_SET, PROXY_MAP]) store?.remove(ref);
  expect([await applied(sim, own, unset), await errors(sim, unset)]).toEqual(['nothing-to-do', before]);
  expect(await errors(sim, unset, 'warning')).toContainEqual(expect.stringMatching(/^kube-proxy is missing/));
  expect(await planned(sim, own, wanted)).toMatchObject({ risk: 'disruptive' });
  expect([await applied(sim, own, wanted), store?.find(PROXY_DAEMON_SET)?.kind]).toEqual(['done', 'DaemonSet']);
});

it('a refused object stops neither the other objects nor the removal of a dead node', async () => {
  const [before, after] = [shapeOf('stacked-1+2', 'preinstalled'), shapeOf('stacked-1+2-worker-1', 'preinstalled')];
  const sim = await founded(before, 1);
  const [store] = sim.kube.stores();
  const metadata = { name: 'no', annotations: { 'sim/denies': 'Role kube-proxy' } };
  byHand(sim, { apiVersion: 'admissionregistration.k8s.io/v1', kind: 'ValidatingAdmissionPolicy', metadata, spec: {} });
  for (const ref of [...INSTALLED['kube-proxy'], DNS]) store?.remove(ref);
  sim.powerOff(hostId('worker-1'));
  await restarted(sim);
  await sim.clock.advance(600_000);
  await restarted(sim);
  expect(await applied(sim, after, subjectOf(after))).toMatch(
    /^kube.refused: .*Role kube-system\/kube-proxy: a policy/,
  );
  expect([PROXY_DAEMON_SET, DNS].map((ref) => store?.find(ref)?.kind)).toEqual(['DaemonSet', 'Deployment']);
  expect(store?.all('Node').map(({ metadata }) => metadata.name)).toEqual(['cp-0', 'worker-0']);
});

it('the API server’s binding for kubelets comes back in the versions whose kubeadm creates it', async () => {
  const sim = await runningCluster(shape, 1);
  sim.kube.stores()[0]?.remove(bindingRef(KUBELET_CLIENT));
  expect(await planned(sim, shape)).toMatchObject({ risk: 'safe' });
  const versions = ['v1.32.13', 'v1.33.11', 'v1.33.12', 'v1.34.7', 'v1.35.5', 'v1.36.0', 'v1.37.0'];
  expect(versions.filter(bindsKubeletClient)).toEqual(['v1.33.12', 'v1.35.5', 'v1.37.0']);
});

it('CoreDNS comes back with the patch of cluster.yaml', async () => {
  const sim = await runningCluster(shape, 1);
  const [store] = sim.kube.stores();
  const plain = having(shape, {});
  const patch = { name: 'corednsdeployment+merge.yaml', content: 'spec:\n  minReadySeconds: 7\n' };
  store?.remove(DNS);
  expect(await applied(sim, shape, { ...plain, files: { ...plain.files, patches: { 'cp-0': [patch] } } })).toBe('done');
  expect(store?.find(DNS)).toMatchObject({ spec: { minReadySeconds: 7 } });
});
