import { expect, it } from 'vitest';
import type { EndpointFact, View } from '../../facts/types.ts';
import { hostId } from '../../model/ids.ts';
import { type LeavingScene, leavingView, replacedMachine } from '../../testing/views/leaving.ts';
import { kubeCluster, kubeNode } from '../../testing/views/nodes.ts';
import { known, unasked } from '../../testing/views/scene.ts';
import { stackedConfig } from '../../testing/views/stacked.ts';
import { planRefusals } from '../refuse.ts';
import { networkUsesOldEndpoint } from './changes/endpoint-change.ts';
import { machineRemoval } from './machine-removal.ts';

function told(scene: LeavingScene, change: (view: View) => View = (view) => view): string[] {
  return machineRemoval(change(leavingView(scene)), { kind: 'apply' }).map(({ code }) => code);
}

const dead = { silent: ['cp-9'], ill: ['cp-9'], nodes: ['cp-0', 'cp-1', 'cp-2'] };

it('lets a healthy machine and a dead one leave', () => {
  expect(told({})).toEqual([]);
  expect(told(dead)).toEqual([]);
  expect(told({ leaving: [{ name: 'worker-9', role: 'worker' }], ill: ['cp-1'] })).toEqual([]);
});

it('takes no machine for dead of which the cluster hears', () => {
  expect(told({ ...dead, nodes: ['cp-0', 'cp-9'] })).toEqual(['leave.not-dead']);
  expect(told({ ...dead, ill: [] })).toEqual(['leave.not-dead']);
});

it('takes no machine for gone whose kubelet reports, though another one has its name', () => {
  const replaced = (nodeOf: string) => (view: View) => {
    const cluster = kubeCluster({ nodes: new Map([['cp-1', kubeNode({ machineId: nodeOf })]]) });
    return {
      desired: { ...view.desired, leaving: [replacedMachine('cp-1')] },
      facts: { ...view.facts, kube: known({ servers: new Map(), cluster }) },
    };
  };
  expect(told({}, replaced('old'))).toEqual(['leave.not-dead']);
  expect(told({}, replaced('new'))).toEqual([]);
});

it('takes no load balancer for dead that another one would hold the virtual IP beside', () => {
  const heard = (answer: EndpointFact | null) => (view: View) => {
    const formerPeers = answer === null ? unasked : known(new Map([[hostId('lb-9'), answer]]));
    const hosts = new Map([...view.facts.hosts].map(([host, facts]) => [host, { ...facts, formerPeers }]));
    return { ...view, facts: { ...view.facts, hosts } };
  };
  const gone: LeavingScene = { leaving: [{ name: 'lb-9', role: 'load-balancer' }], silent: ['lb-9'] };
  expect(told(gone, heard({ is: 'timed-out' }))).toEqual([]);
  expect(told(gone, heard({ is: 'unreachable', why: 'No route to host' }))).toEqual([]);
  expect(told(gone, heard({ is: 'refused' }))).toEqual(['leave.not-dead']);
  expect(told(gone, heard(null))).toEqual(['safety.unknown-fact']);
  expect(told({ ...gone, silent: [] }, heard({ is: 'answers' }))).toEqual([]);
});

it('takes no machine for dead that lets nobody in', () => {
  const machine = { is: 'unknown', because: 'permission denied', code: 'host.auth' } as const;
  expect(told({ ...dead, silent: [], hosts: { 'cp-9': { machine } } })).toEqual(['host.auth']);
});

it('removes no voter while another one is not healthy', () => {
  expect(told({ ill: ['cp-1'] })).toEqual(['safety.others-unhealthy']);
});

it('does not refuse what the plan itself sees to before: a member that does not run, and an ill one that leaves as well', () => {
  const etcdProcess = known({ is: 'absent' } as const);
  expect(told({ ill: ['cp-1'], hosts: { 'cp-1': { etcdProcess } } })).toEqual([]);
  expect(told({ leaving: [{ name: 'cp-8' }, { name: 'cp-9' }], ill: ['cp-8'] })).toEqual([]);
});

it('does not take a machine that has another name now for one that leaves', () => {
  const renamed: LeavingScene = { leaving: [{ name: 'worker-9', role: 'worker', address: '10.77.0.21' }] };
  expect(told(renamed)).toEqual(['leave.renamed']);
  // Nobody logs in to worker-9, because another machine has its address.
  expect(told({ ...renamed, silent: ['worker-9'] })).toEqual(['leave.renamed']);
});

it('keeps the machine whose own address is the endpoint', () => {
  const config = stackedConfig({ endpoint: '10.77.0.29:6443', controlPlane: '' });
  const ofCp9 = (view: View): View => ({ ...view, desired: { ...view.desired, config } });
  expect(told({}, ofCp9)).toEqual(['endpoint.one-machine']);
  // A dead machine has taken the endpoint with it already.
  expect(told(dead, ofCp9)).toEqual([]);
});

it('keeps the machine through which Cilium reaches the API', () => {
  const through = (value: string) => (view: View) => {
    const spec = { env: [{ name: 'KUBERNETES_SERVICE_HOST', value }] };
    const object = { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'cilium' }, spec };
    const files = { ...view.desired.files, manifests: [{ object, where: 'cilium.yaml:1' }] };
    return { ...view, desired: { ...view.desired, files } };
  };
  expect([told({}, through('10.77.0.29')), told({}, through('10.77.0.100'))]).toEqual([['endpoint.one-machine'], []]);
});

it('keeps the machine, and the old endpoint, through which Calico reaches the API', () => {
  const through = (host: string) => (view: View) => {
    const [metadata, data] = [{ name: 'kubernetes-services-endpoint' }, { KUBERNETES_SERVICE_HOST: host }];
    const manifests = [{ object: { apiVersion: 'v1', kind: 'ConfigMap', metadata, data }, where: 'calico.yaml:1' }];
    return { ...view, desired: { ...view.desired, files: { ...view.desired.files, manifests } } };
  };
  expect([told({}, through('10.77.0.29')), told({}, through('10.77.0.100'))]).toEqual([['endpoint.one-machine'], []]);
  const retiring = (host: string) => networkUsesOldEndpoint(through(host)(leavingView({})), ['10.77.0.99:6443']);
  expect([retiring('10.77.0.99'), retiring('10.77.0.100')]).toMatchObject([
    [{ code: 'change.endpoint', message: 'Calico’s kubernetesServiceEndpoint is the old endpoint 10.77.0.99' }],
    [],
  ]);
});

it('keeps one of the control planes that have the virtual IP until others have their programs', () => {
  const unrecorded = ['cp-0', 'cp-1', 'cp-2'];
  expect(told({ unrecorded })).toEqual(['leave.last-holder']);
  expect(told({ unrecorded: unrecorded.slice(1) })).toEqual([]);
});

it('keeps the last control plane', () => {
  const without = (view: View): View => ({ ...view, desired: { ...view.desired, nodes: [] } });
  expect(told({}, without)).toEqual(['leave.last-control-plane']);
});

it('says nothing of a reset', () => {
  const intent = { kind: 'reset', scope: 'cluster', hosts: [], except: [] } as const;
  expect(planRefusals(leavingView({ ill: ['cp-1'] }), intent)).toEqual([]);
});
