import { describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { describeCluster } from '../../../src/adoption/describe.ts';
import { draftOf } from '../../../src/adoption/draft.ts';
import { validated } from '../../../src/adoption/file.ts';
import { adoptionRefusals, hasExpiredCertificates } from '../../../src/adoption/refusals.ts';
import { dropped } from '../../../src/checks/inspect/dropped.ts';
import { installerPaths } from '../../../src/desired/installers.ts';
import { paths } from '../../../src/desired/paths.ts';
import { seenIn } from '../../../src/facts/survey/cluster.ts';
import type { Survey } from '../../../src/facts/survey/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { dryRuns } from '../../../src/operations/unmanaged/dry-run.ts';
import { surveyCluster } from '../../../src/operations/unmanaged/survey.ts';
import { textAt } from '../../../src/render/fields.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { age } from '../sim/ageing.ts';
import { shapeOf } from '../sim/world.ts';
import { editAsUsual, editKubelet, madeByHand, putByHand, reachOf, usualEdits, usualShapes } from './by-hand.ts';
import { restart } from './owner.ts';
import { plainKubeletConfiguration } from './plain-kubeadm.ts';
import { tracesIn } from './traces.ts';

const never = new AbortController().signal;
const byHand = (shape: string) => madeByHand(shapeOf(shape, 'preinstalled'));

async function surveyOf(sim: SimCluster): Promise<Survey> {
  return (await sim.clock.drive(surveyCluster(reachOf(sim), never))).survey;
}

const machinesIn = ({ machines }: Survey) => machines.map(({ id, role, seen }) => `${id} ${role} ${seen.is}`);
const refusalsOf = (survey: Survey) => adoptionRefusals(survey).map(({ message }) => message);

describe.each(usualShapes)('A cluster made by hand, %s', (shape) => {
  const listed = ({ options }: SimCluster) =>
    options.config.spec.hosts.map(({ name, roles }) => `${name} ${roles[0]} known`);

  it('has no trace of keelson, and a survey finds all of it from one control plane without changing anything', async () => {
    const sim = await byHand(shape);
    expect(tracesIn(sim)).toEqual([]);
    const before = sim.fingerprint();
    const survey = await surveyOf(sim);
    expect(sim.fingerprint()).toBe(before);
    expect(machinesIn(survey).sort()).toEqual(listed(sim).sort());
    expect(survey.api.is).toBe('known');
    expect(survey.members.map(({ host, status }) => [host, status.is])).toEqual(
      sim.etcd.serving().map((host) => [host, 'ok']),
    );
    expect(refusalsOf(survey)).toEqual([]);
    expect(sim.check()).toEqual([]);
  });

  it('has the manifests of kubeadm’s dry run, except for the edits', async () => {
    const sim = await byHand(shape);
    const described = async () => {
      const { survey, hosts } = await sim.clock.drive(surveyCluster(reachOf(sim), never));
      const found = await sim.clock.drive(describeCluster(survey, { name: 'lab' }, dryRuns(hosts, never)));
      if ('refusals' in found) return found;
      const { extraArgs = [], extraVolumes = [] } = found.config.spec.controlPlane?.apiServer ?? {};
      return { extraArgs, volumes: extraVolumes.map(({ name }) => name), patched: [...found.patched.values()] };
    };
    expect(await described()).toEqual({ extraArgs: [], volumes: [], patched: [] });
    await editAsUsual(sim);
    expect(await described()).toEqual({
      extraArgs: [{ name: 'encryption-provider-config', value: usualEdits.encryptionFile }],
      volumes: ['enc'],
      patched: [[expect.stringContaining('resources.requests.cpu')]],
    });
  });

  it('can be adopted with expired certificates, although no certificate can be borrowed', async () => {
    const sim = await byHand(shape);
    await age(sim, 400);
    sim.stopClients();
    const survey = await surveyOf(sim);
    expect([hasExpiredCertificates(survey), survey.api.is, survey.borrowed]).toEqual([true, 'unknown', []]);
    // Only the machines that flags or etcd's database name can be found.
    const found = shape.startsWith('external') ? /^(?:cp-0|etcd-)/ : /^cp-/;
    expect(machinesIn(survey).sort()).toEqual(
      listed(sim)
        .filter((one) => found.test(one))
        .sort(),
    );
  });
});

describe('A survey', () => {
  it('reports machines that are down as not seen, and only a control plane prevents the adoption', async () => {
    const sim = await byHand('stacked-3+1');
    for (const name of ['cp-2', 'worker-0']) sim.powerOff(hostId(name));
    await sim.clock.advance(10_000);
    sim.etcd.settle();
    await sim.clock.advance(10_000);
    const survey = await surveyOf(sim);
    expect(machinesIn(survey)).toEqual([
      'cp-0 control-plane known',
      'cp-1 control-plane known',
      'cp-2 control-plane unknown',
      'worker-0 worker unknown',
    ]);
    expect(refusalsOf(survey)).toEqual(['cp-2 was not seen: cp-2 does not answer']);
  });

  it('takes an endpoint that is not the only control plane’s own address for a load balancer of the user', async () => {
    const sim = await byHand('external-3+2+1');
    const survey = await surveyOf(sim);
    const alone = { ...survey, machines: survey.machines.filter(({ id }) => id !== 'cp-1') };
    expect(validated(draftOf(alone, { name: 'lab' }))).toMatchObject({
      config: { spec: { controlPlane: { loadBalancer: { kind: 'external' } } } },
    });
  });

  it('takes a control plane’s second address for a load balancer only if it is a virtual IP', async () => {
    const sim = await byHand('stacked-3+1');
    const endpoint = '10.77.0.100';
    const kubeVip = (address: string) => `image: kube-vip\nenv: [{ name: address, value: "${address}" }]`;
    const balancerWith = async (holders: number, pod = '') => {
      const survey = await surveyOf(sim);
      for (const { address, seen } of seenIn(survey, 'control-plane').slice(0, holders)) {
        seen.node = { ...seen.node, addresses: new Set([address, endpoint]) };
        seen.manifests = new Map([...seen.manifests, [`${paths.manifestDirectory}/other.yaml`, pod]]);
      }
      const { spec } = draftOf(survey, { name: 'lab' });
      return textAt(spec, ['controlPlane', 'loadBalancer', 'kind']) ?? 'none';
    };
    expect(await balancerWith(0)).toBe('external');
    expect(await balancerWith(1)).toBe('none');
    expect(await balancerWith(1, kubeVip('10.77.0.10'))).toBe('none');
    expect(await balancerWith(1, kubeVip(endpoint))).toBe('external');
    expect(await balancerWith(1, 'image: keepalived')).toBe('external');
    expect(await balancerWith(3)).toBe('external');
    putByHand(sim, 'cp-0', paths.keepalivedConfig, 'vrrp_instance api {}\n');
    await restart(sim, 'cp-0', 'keepalived.service');
    expect(await balancerWith(1)).toBe('external');
  });

  it('keeps a value of kubelet-config for new nodes, although one node has replaced it', async () => {
    const sim = await byHand('stacked-1+1');
    const kubelet = stringify({ ...plainKubeletConfiguration, maxPods: 150 });
    const map = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubelet-config' };
    sim.kube.stores()[0]?.mergePatch(map, { data: { kubelet } });
    await editKubelet(sim, 'cp-0', { maxPods: 150 });
    await editKubelet(sim, 'worker-0', { maxPods: 42 });
    const { spec } = draftOf(await surveyOf(sim), { name: 'lab' });
    expect([spec.kubelet, ...spec.hosts.map((host) => host.kubelet)]).toEqual([{ maxPods: 150 }, {}, { maxPods: 42 }]);
  });

  it('finds a SAN and one node’s maxPods', async () => {
    const sim = await byHand('stacked-1+1');
    await editAsUsual(sim);
    const { spec } = draftOf(await surveyOf(sim), { name: 'lab' });
    expect(spec.controlPlane).toEqual({ apiServer: { certSANs: [usualEdits.san] } });
    expect([spec.kubelet, ...spec.hosts.map(({ kubelet }) => kubelet)]).toEqual([
      {},
      {},
      { maxPods: usualEdits.maxPods },
    ]);
  });
});

it('inspect lists the flags in the package’s drop-in, without their values', async () => {
  const sim = await byHand('stacked-1+1');
  const text = '# --v=2\n[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --max-pods=200\n';
  putByHand(sim, 'worker-0', installerPaths.packagedDropIn, text, '644');
  expect(dropped(await surveyOf(sim)).findings).toContainEqual(
    expect.objectContaining({
      message: expect.stringContaining('the kubelet on worker-0 would lose its flags in 10-kubeadm.conf'),
      details: ['--max-pods'],
    }),
  );
});
