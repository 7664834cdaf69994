import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { parse, parseDocument } from 'yaml';
import { run } from '../../src/cli/testing/run.ts';
import { CALICO } from '../../src/config/calico.ts';
import { chartNetworkName } from '../../src/desired/pod-network.ts';
import { readTrust } from '../../src/facts/kube-trust.ts';
import { OPERATOR } from '../../src/model/ids.ts';
import { readCharts } from '../../src/operations/open/charts.ts';
import { systemClock as clock } from '../../src/operations/open/local.ts';
import { validateCluster } from '../../src/operations/validate.ts';
import { liveCluster } from '../../src/state/cluster-view.ts';
import { oldNetworkRemoved } from '../../src/steps/network/old-objects.ts';
import { podNetwork } from '../../src/steps/objects/pod-network.ts';
import { worldWith } from '../../src/testing/world.ts';
import { useHelm } from '../e2e/charts.ts';
import { FORMER, serveCalico } from './calico-charts.ts';
import { ok, useControlPlane } from './control-plane.ts';
import { objectStep } from './object-steps.ts';
import { node } from './objects.ts';

// Calico's chart goes through its life with the files that init writes. No container runs here, so the test plays the operator's part.

await useHelm();
const root = mkdtempSync(join(tmpdir(), 'keelson-calico-'));
afterAll(() => rmSync(root, { recursive: true }));
vi.stubEnv('XDG_CACHE_HOME', join(root, 'cache'));
const repo = await serveCalico(root);

const INSTALLATION = { apiVersion: 'operator.tigera.io/v1', kind: 'Installation', name: 'default' };
const OPERATOR_PODS = { apiVersion: 'apps/v1', kind: 'Deployment', namespace: CALICO.namespace, name: CALICO.chart };
const RELEASE = `${CALICO.namespace}/${CALICO.name}`;

/** Each setting of Kubespray that has a field in the Installation or the FelixConfiguration. */
const INVENTORY = `[kube_control_plane]
cp-0 ip=10.0.0.1
[all:vars]
kube_version=1.35.2
kube_pods_subnet=10.244.0.0/16
calico_ipip_mode=CrossSubnet
calico_vxlan_mode=Never
calico_pool_blocksize=25
calico_mtu=1440
calico_ip_auto_method=interface=eth.*
calico_allow_ip_forwarding=true
calico_bpf_enabled=true
calico_wireguard_enabled=true
calico_vxlan_port=8472
calico_vxlan_vni=7
calico_felix_prometheusmetricsenabled=true
calico_felix_prometheusmetricsport=9099
`;
writeFileSync(join(root, 'inventory.ini'), INVENTORY);

const CASES = [
  {
    group: 'projectcalico.org',
    flags: ['--name', 'lab', '--control-plane', 'cp-0=10.0.0.1', '--pod-network', 'calico'],
    plane: await useControlPlane(),
  },
  { group: 'crd.projectcalico.org', flags: ['--from', join(root, 'inventory.ini')], plane: await useControlPlane() },
];

describe.each(CASES)('Calico with the CRDs of $group', { timeout: 600_000 }, ({ group, flags, plane }) => {
  const { api, call } = plane;
  const folder = join(root, group);
  const [file, valuesFile] = [join(folder, 'cluster.yaml'), join(folder, CALICO.values)];
  const values = () => parse(readFileSync(valuesFile, 'utf8'));
  const live = async (ref: typeof INSTALLATION) => ok(await api.get(call, ref)).object;

  function edit(path: string, field: string, value: unknown): void {
    const document = parseDocument(readFileSync(path, 'utf8'));
    document.setIn(field.split('.'), value);
    writeFileSync(path, document.toString());
  }

  async function step() {
    const { network } = parse(readFileSync(file, 'utf8')).spec;
    const { config } = (await objectStep(plane, podNetwork, { network }).view()).desired;
    const { charts, problems } = await readCharts(config, folder);
    expect(problems).toEqual([]);
    return objectStep(plane, podNetwork, { network }, [], charts);
  }

  it('is installed after its CRDs, and the API server knows every value', async () => {
    mkdirSync(folder);
    await plane.create(node('linux-0', { 'kubernetes.io/os': 'linux' }));
    expect(await run(['init', '-f', file, ...flags])).toMatchObject({ code: 0 });
    edit(file, 'spec.network.cni.repo', repo);
    edit(file, 'spec.network.cni.version', FORMER);
    expect((await validateCluster({ file })).warnings ?? []).toEqual([]);
    const first = await step();
    expect(await first.plan()).toEqual(
      expect.arrayContaining([
        `helm installs the release ${RELEASE}: tigera-operator ${FORMER}`,
        `create CustomResourceDefinition ippools.${group}`,
        'create Deployment tigera-operator/tigera-operator',
      ]),
    );
    await first.apply();
    // The API server drops a field that the CRD does not have.
    const { installation, defaultFelixConfiguration: { enabled, ...felix } = { enabled: false } } = values();
    expect((await live(INSTALLATION)).spec).toMatchObject(installation);
    if (enabled)
      expect(
        (await live({ apiVersion: `${group}/v1`, kind: 'FelixConfiguration', name: 'default' })).spec,
      ).toMatchObject(felix);
    await expect.poll(async () => (await live(OPERATOR_PODS)).status).toMatchObject({ readyReplicas: 1 });
  });

  it('needs nothing after the operator has written its defaults, and takes changed values', async () => {
    const [pool] = values().installation.calicoNetwork.ipPools;
    const ipPools = [{ ...pool, name: 'default-ipv4-ippool', nodeSelector: 'all()' }];
    await plane.patch(await live(INSTALLATION), {
      metadata: { finalizers: ['tigera.io/operator-cleanup'] },
      spec: { variant: 'Calico', calicoNetwork: { ipPools, hostPorts: 'Enabled' } },
    });
    expect(await (await step()).plan()).toEqual([]);
    edit(valuesFile, 'installation.calicoNetwork.mtu', 1380);
    const changed = await step();
    expect((await changed.plan()).join('\n')).toMatch(/installation\.calicoNetwork\.mtu.*change Installation/s);
    await changed.apply();
    expect((await live(INSTALLATION)).spec).toMatchObject({
      variant: 'Calico',
      calicoNetwork: { mtu: 1380, hostPorts: 'Enabled', ipPools: [pool] },
    });
  });

  it('is upgraded with its CRDs by one edit, and the plan is empty afterwards', async () => {
    const before = await live(OPERATOR_PODS);
    edit(file, 'spec.network.cni.version', CALICO.version);
    const upgrade = await step();
    expect(await upgrade.plan()).toContain('change CustomResourceDefinition installations.operator.tigera.io');
    await upgrade.apply();
    expect((await live(OPERATOR_PODS)).spec).not.toEqual(before.spec);
    expect((await live(INSTALLATION)).spec).toMatchObject(values().installation);
    expect(await (await step()).plan()).toEqual([]);
  });

  it('has a DaemonSet of its operator, which a rotation restarts', async () => {
    const labels = { 'k8s-app': 'calico-node' };
    const pod = {
      containers: [{ name: 'node', image: 'node' }],
      volumes: [{ name: 'cni-net-dir', hostPath: { path: '/etc/cni/net.d' } }],
    };
    await plane.create({
      apiVersion: 'apps/v1',
      kind: 'DaemonSet',
      metadata: { namespace: 'default', name: 'calico-node' },
      spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec: pod } },
    });
    const { desired } = await (await step()).view();
    expect((await readTrust(desired, api, call, []))?.workloads).toMatchObject([{ ref: { name: 'calico-node' } }]);
  });

  it('is removed without its hook, keeps its CRDs and its Installation, and can come back', async () => {
    const view = await objectStep(plane, podNetwork, {}).view();
    Object.assign(liveCluster(view) ?? {}, { formerNetwork: chartNetworkName(CALICO) });
    const removal = oldNetworkRemoved.bind({ name: CALICO.name }, OPERATOR);
    expect(removal.judge(view).is).toBe('needed');
    await removal.apply(worldWith({ kube: api, clock, note: () => {} }), view);
    await expect.poll(async () => (await api.get(call, OPERATOR_PODS)).is).toBe('absent');
    expect(await plane.list({ apiVersion: 'batch/v1', kind: 'Job' })).toEqual([]);
    expect((await live(INSTALLATION)).metadata).not.toHaveProperty('deletionTimestamp');
    await (await step()).apply();
    expect((await api.get(call, OPERATOR_PODS)).is).toBe('ok');
  });
});
