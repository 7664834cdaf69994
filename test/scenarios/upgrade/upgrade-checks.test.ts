import { beforeAll, describe, expect, it } from 'vitest';
import { upgradeFindings } from '../../../src/checks/upgrade/index.ts';
import type { FitnessFact } from '../../../src/facts/preflight/types.ts';
import type { View } from '../../../src/facts/types.ts';
import { gatherUpgrade } from '../../../src/facts/upgrade/gather.ts';
import type { UpgradeFacts } from '../../../src/facts/upgrade/types.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { known } from '../../../src/testing/views/scene.ts';
import { become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// Each check sees a cluster that is well, but for one thing.

const change = { from: 'v1.35.4', to: 'v1.36.3' };
const at = (version: string): Shape => ({ ...shapeOf('stacked-1+1', 'bundle'), version });
const signal = new AbortController().signal;
const cp = hostId('cp-0');

let view: View;
let facts: UpgradeFacts;
let now: number;
beforeAll(async () => {
  const sim = await runningCluster(at(change.from), 1);
  become(sim, at(change.to));
  const { ports } = sim.process();
  ({ view } = await sim.clock.drive(makePlan(subjectOf(at(change.to)), ports, { kind: 'apply' }, signal)));
  const hosts = new Map([...ports.machines].map(([id, { read }]) => [id, read]));
  facts = await sim.clock.drive(gatherUpgrade(view, { ...ports, hosts }, { drains: true, apis: true }, signal));
  now = ports.clock.now().getTime();
});

type Spec = View['desired']['config']['spec'];

const withSpec = (spec: (now: Spec) => Partial<Spec>): View => {
  const { config } = view.desired;
  return {
    ...view,
    desired: { ...view.desired, config: { ...config, spec: { ...config.spec, ...spec(config.spec) } } },
  };
};

function withFact(name: 'machine' | 'tools', value: (now: never) => unknown): View {
  const own = view.facts.hosts.get(cp);
  const fact = own?.[name];
  if (own === undefined || fact?.is !== 'known') throw new Error(`${name} is unknown`);
  const hosts = new Map(view.facts.hosts).set(cp, { ...own, [name]: known(value(fact.value as never)) });
  return { ...view, facts: { ...view.facts, hosts } };
}

function withEtcd(version: string): View {
  const { etcd } = view.facts;
  const endpoint = etcd.is === 'known' ? etcd.value.endpoints.get(cp) : undefined;
  if (endpoint?.status.is !== 'ok') throw new Error('the member does not answer');
  const status = { ...endpoint.status, value: { ...endpoint.status.value, version } };
  return { ...view, facts: { ...view.facts, etcd: known({ endpoints: new Map([[cp, { ...endpoint, status }]]) }) } };
}

function withFitness(own: Partial<FitnessFact>): UpgradeFacts {
  const present = facts.machines.get(cp);
  if (present?.fitness.is !== 'known') throw new Error('its fitness is unknown');
  const fitness = known({ ...present.fitness.value, ...own });
  return { ...facts, machines: new Map(facts.machines).set(cp, { ...present, fitness }) };
}

function found(own: Partial<Parameters<typeof upgradeFindings>[0]>): readonly string[] {
  return upgradeFindings({ view, change, facts, now, ...own }).map(
    ({ severity, code, host = '-', message }) => `${severity} ${code} ${host}: ${message}`,
  );
}

it('a cluster that is well has none', () => expect(found({})).toEqual([]));

describe('settings that the new version no longer knows', () => {
  const gates = { CPUCFSQuotaPeriod: true };
  const file = '/etc/default/kubelet';
  const flags = '/var/lib/kubelet/kubeadm-flags.env';
  it.each([
    ['spec.kubelet', { view: () => withSpec(({ kubelet }) => ({ kubelet: { ...kubelet, featureGates: gates } })) }],
    [
      'spec.controlPlane.featureGates',
      {
        view: () =>
          withSpec(({ controlPlane }) =>
            controlPlane === undefined
              ? {}
              : { controlPlane: { ...controlPlane, featureGates: { ControlPlaneKubeletLocalMode: true } } },
          ),
      },
    ],
    [
      'the patch kube-apiserver0+merge.yaml',
      {
        view: (): View => {
          const content =
            'spec: { containers: [{ command: [kube-apiserver, --runtime-config=scheduling.k8s.io/v1alpha1=true] }] }';
          const patches = { [cp]: [{ name: 'kube-apiserver0+merge.yaml', content }] };
          return { ...view, desired: { ...view.desired, files: { ...view.desired.files, patches } } };
        },
      },
    ],
    [
      `${file} on cp-0`,
      { facts: () => withFitness({ kubeletArguments: [{ file, text: '--pod-infra-container-image=pause:3.9' }] }) },
    ],
    [
      `${flags} on cp-0`,
      {
        facts: () =>
          withFitness({
            kubeadmArguments: [
              { file: flags, text: '"--pod-infra-container-image=pause:3.9 --register-schedulable=true"' },
            ],
          }),
      },
    ],
  ])('in %s', (where, own: { view?: () => View; facts?: () => UpgradeFacts }) => {
    const [first = '', ...others] = found({
      ...(own.view === undefined ? {} : { view: own.view() }),
      ...(own.facts === undefined ? {} : { facts: own.facts() }),
    });
    expect(first).toMatch(/^error upgrade\.setting /);
    expect(first).toContain(`: ${where} has the `);
    expect(others).toEqual([]);
  });
});

it('an etcd that does not go with the new version', () => {
  const old = withSpec(({ etcd }) => ({ etcd: { ...etcd, imageTag: 'v3.5.32' } }));
  expect(found({ view: old })).toEqual([
    expect.stringMatching(/^error upgrade\.etcd -: spec\.etcd\.imageTag is v3\.5\.32/),
  ]);
  expect(found({ view: withEtcd('3.4.30') })).toEqual([
    expect.stringMatching(/^error upgrade\.etcd cp-0: .* 3\.4\.30, and goes up one minor version at a time/),
  ]);
  // The plan takes this one to 3.5.32 first.
  expect(found({ view: withEtcd('3.5.24') })).toEqual([]);
});

it('the flags that v1.37 and its etcd have removed, and its urgent notes', () => {
  const next = withSpec(({ etcd, controlPlane }) => ({
    kubernetesVersion: 'v1.37.3',
    kubelet: { eventRecordQPS: 0 },
    etcd: { ...etcd, extraArgs: [{ name: 'experimental-compact-hash-check-enabled', value: 'true' }] },
    controlPlane: {
      ...controlPlane,
      controllerManager: { extraArgs: [{ name: 'concurrent-service-syncs', value: '2' }], extraVolumes: [] },
      apiServer: { extraArgs: [], extraVolumes: [], certSANs: [] },
      scheduler: { extraArgs: [], extraVolumes: [] },
    } as Spec['controlPlane'],
  }));
  expect(found({ view: next, change: { from: 'v1.36.3', to: 'v1.37.3' } })).toEqual([
    expect.stringMatching(
      /^error upgrade\.setting -: .* the flag concurrent-service-syncs, which v1\.37 no longer knows/,
    ),
    expect.stringMatching(/^error upgrade\.setting -: .* experimental-compact-hash-check-enabled, which etcd 3\.7 no/),
    expect.stringMatching(/^warning upgrade\.setting -: .* SELinux/),
    expect.stringMatching(/^warning upgrade\.setting -: .* eventRecordQPS/),
  ]);
});

it('a containerd that is too old, or unsupported', () => {
  const bundled = (version: string) =>
    withFact('tools', (now: Map<string, object>) => new Map(now).set('containerd', { path: '', stamp: '', version }));
  const tools = (version: string, kubernetesVersion = change.to): View => ({
    ...bundled(version),
    desired: { ...withSpec(() => ({ kubernetesVersion })).desired, software: { source: 'preinstalled' } },
  });
  // The bundle brings a newer one.
  expect(found({ view: bundled('1.5.9') })).toEqual([]);
  expect(found({ view: tools('1.5.9') })).toEqual([expect.stringMatching(/^error check\.runtime cp-0: .* 1\.6\.0/)]);
  expect(found({ view: tools('1.7.2') })).toEqual([expect.stringMatching(/^warning check\.runtime cp-0: .* 2\.2\.0/)]);
  expect(found({ view: tools('2.2.1') })).toEqual([]);
  expect(found({ view: tools('2.2.1', 'v1.37.3') })).toEqual([
    expect.stringMatching(/^warning check\.runtime cp-0: .* v1\.37/),
  ]);
  expect(found({ view: tools('2.3.4', 'v1.37.3') })).toEqual([]);
});

it('cgroup v1, with which the new kubelet does not start', () => {
  const old = withFact('machine', (now: object) => ({ ...now, cgroup: 1 }));
  expect(found({ view: old })).toEqual([expect.stringMatching(/^error check\.cgroup cp-0: /)]);
});

it('a disk without room for binaries and images', () => {
  const own = facts.machines.get(cp);
  if (own?.disks.is !== 'known') throw new Error('its disks are unknown');
  const disks = new Map([...own.disks.value].map(([path, disk]) => [path, { ...disk, availableBytes: 200 * 2 ** 20 }]));
  const full = { ...facts, machines: new Map(facts.machines).set(cp, { ...own, disks: known(disks) }) };
  expect(found({ facts: full })[0]).toMatch(/^error check\.disk-space cp-0: .* are needed/);
});

it('certificates that expire within a day, or have expired, stop no upgrade', () => {
  const year = 365 * 86_400_000;
  expect(found({ now: now + year - 3_600_000 })).toContainEqual(
    expect.stringMatching(/^warning upgrade\.certificate cp-0: certificates on cp-0 expire in /),
  );
  expect(found({ now: now + 2 * year })).toContainEqual(
    expect.stringMatching(/^warning upgrade\.certificate cp-0: certificates on cp-0 expired .* ago/),
  );
});

it('workloads that nobody could read', () => {
  expect(found({ facts: { ...facts, workloads: { unread: 'no API server answers' } } })).toEqual([
    expect.stringMatching(/^warning check\.unknown -: .* because no API server answers/),
  ]);
});

it('API servers that do not give their metrics', () => {
  expect(found({ facts: { ...facts, deprecated: 'unread' } })).toEqual([
    expect.stringMatching(/^warning check\.unknown -: keelson cannot tell whether clients use APIs/),
  ]);
});

it('a control plane that cluster.yaml does not list', () => {
  const { kube } = view.facts;
  const own = kube.is === 'known' ? kube.value.cluster?.nodes.get(cp) : undefined;
  if (kube.is !== 'known' || kube.value.cluster === null || own === undefined) throw new Error('its nodes are unknown');
  const cluster = { ...kube.value.cluster, nodes: new Map(kube.value.cluster.nodes).set('cp-9', own) };
  expect(found({ view: { ...view, facts: { ...view.facts, kube: known({ ...kube.value, cluster }) } } })).toEqual([
    expect.stringMatching(/^error upgrade\.unhealthy -: the control plane cp-9 is not in cluster\.yaml/),
  ]);
});
