import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { componentManifests } from '../../../src/desired/components.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { runningCluster } from '../sim/founded.ts';
import {
  applyFile,
  type ClusterFile,
  clusterFile,
  editFile,
  fileOn,
  NEW,
  OLD,
  planFile,
  storeOf,
} from '../sim/tuned.ts';
import { newCluster } from '../sim/world.ts';

// These tests play clusters whose manifests and kubeadm-config were written or edited by somebody else.

const SERVER = componentManifests['kube-apiserver'];
const SCHEDULER = componentManifests['kube-scheduler'];
const KUBEADM_CONFIG = { apiVersion: 'v1', kind: 'ConfigMap', namespace: 'kube-system', name: 'kubeadm-config' };
const THREE = 'stacked-3+1';

const running = (text = 'stacked-1+1') => runningCluster(clusterFile(OLD, { text }).shape, 1);
const withFlags = (version: string, extraArgs: readonly object[], text = 'stacked-1+1') =>
  clusterFile(version, { text, spec: { controlPlane: { apiServer: { extraArgs } } } });

const changed = ['the pod network'] as const;
async function withOwnNetwork(): Promise<SimCluster> {
  const sim = await runningCluster(clusterFile(OLD, { changed }).shape, 1);
  storeOf(sim).put(
    { apiVersion: 'apps/v1', kind: 'DaemonSet', metadata: { name: 'cilium', namespace: 'kube-system' } },
    'helm',
  );
  await sim.clock.advance(30_000);
  return sim;
}

async function addByHand(sim: SimCluster, flag: string): Promise<void> {
  editFile(sim, 'cp-0', SERVER, (text) => text.replace(/^( *- )--secure-port=.*\n/m, `$&$1${flag}\n`));
  await sim.clock.advance(60_000);
}

function kubeadmConfig(sim: SimCluster, edit = (text: string) => text): string {
  const { ClusterConfiguration = '' } = (storeOf(sim).find(KUBEADM_CONFIG)?.data ?? {}) as Record<string, string>;
  storeOf(sim).mergePatch(KUBEADM_CONFIG, { data: { ClusterConfiguration: edit(ClusterConfiguration) } });
  return ClusterConfiguration;
}

/** Applies the file, and kills keelson as soon as `isMoment` is true. */
async function interrupt(sim: SimCluster, file: ClusterFile, isMoment: () => boolean): Promise<void> {
  expect(
    await applyFile(sim, file, () => {
      if (isMoment()) sim.killOperators();
    }),
  ).toBe('died');
  await sim.clock.advance(600_000);
}

it.each(['stacked-1+1', THREE])(
  'one apply removes a misspelt audit flag that stops the API server: %s',
  async (text) => {
    const [sim, file] = [await running(text), clusterFile(OLD, { text })];
    await addByHand(sim, '--audit-log-maxag=30');
    expect(sim.kube.server(hostId('cp-0')).is).not.toBe('ready');
    expect([await applyFile(sim, file), await applyFile(sim, file)]).toEqual(['done', 'nothing-to-do']);
    expect(sim.kube.server(hostId('cp-0')).is).toBe('ready');
  },
);

describe('Encryption flag only in the manifest', () => {
  const flag = '--encryption-provider-config=/etc/kubernetes/pki/own.yaml';

  it('stops an apply, an upgrade and a rotation, with the three ways on', async () => {
    const sim = await running();
    await addByHand(sim, flag);
    for (const version of [OLD, NEW])
      expect(await applyFile(sim, clusterFile(version))).toMatch(
        /^change\.security-flag: .*on cp-0 has --encryption-provider-config=.*add it to spec\.controlPlane\.apiServer\.extraArgs.*undo the edit.*omit: true/,
      );
    const { subject } = clusterFile(OLD);
    sim.reconfigure(subject.config, subject.software);
    const { ports, exit } = sim.process();
    const rotation = makePlan(
      subject,
      ports,
      { kind: 'rotate', keys: ['service-account'] },
      new AbortController().signal,
    );
    const { result } = await sim.clock.drive(rotation);
    exit();
    expect(result.ok ? [] : result.refusals.map(({ code }) => code)).toContain('change.security-flag');
    expect(fileOn(sim, 'cp-0', SERVER)).toContain(flag);
    expect(await applyFile(sim, withFlags(OLD, [{ name: 'encryption-provider-config', omit: true }]))).toBe('done');
    expect(fileOn(sim, 'cp-0', SERVER)).not.toContain(flag);
  });
});

describe('a security flag', () => {
  const maxAge = { name: 'audit-log-maxage', value: '7' };

  it('is kept if somebody has also written it into kubeadm-config, until cluster.yaml has it', async () => {
    const sim = await running();
    await addByHand(sim, '--audit-log-maxage=7');
    kubeadmConfig(sim, (text) =>
      text.replace(/^( *)- name: shutdown-delay/m, '$1- { name: audit-log-maxage, value: "7" }\n$&'),
    );
    expect(kubeadmConfig(sim)).toContain('audit-log-maxage');
    expect(await applyFile(sim, clusterFile(NEW))).toMatch(/^change\.security-flag/);
    expect(await applyFile(sim, withFlags(NEW, [maxAge]))).toBe('done');
    expect(fileOn(sim, 'cp-0', SERVER)).toContain('--audit-log-maxage=7');
  });

  it('does not get a weaker value back', async () => {
    const sim = await running();
    const modes = withFlags(OLD, [{ name: 'authorization-mode', value: 'Node,RBAC' }]);
    expect(await applyFile(sim, modes)).toBe('done');
    editFile(sim, 'cp-0', SERVER, (text) => text.replace('Node,RBAC', 'Node,RBAC,Webhook'));
    await sim.clock.advance(60_000);
    expect(await applyFile(sim, modes)).toMatch(/^change\.security-flag: .*--authorization-mode=Node,RBAC,Webhook/);
  });

  it.each(['this', 'an earlier'])(
    'of %s version of keelson is removed, also after an interruption',
    async (version) => {
      const sim = await running(THREE);
      expect(await applyFile(sim, withFlags(OLD, [maxAge], THREE))).toBe('done');
      if (version !== 'this') delete sim.vault.applied;
      const plain = clusterFile(OLD, { text: THREE });
      await interrupt(sim, plain, () => !fileOn(sim, 'cp-0', SERVER).includes('audit-log-maxage'));
      expect(fileOn(sim, 'cp-2', SERVER)).toContain('audit-log-maxage');
      expect(await applyFile(sim, plain)).toBe('done');
      expect([fileOn(sim, 'cp-2', SERVER).includes('audit-log-maxage'), sim.vault.told]).toEqual([false, null]);
      await addByHand(sim, '--audit-log-maxage=7');
      expect(await applyFile(sim, plain)).toMatch(/^change\.security-flag/);
    },
  );

  it('that an interrupted apply has added is removed when cluster.yaml is changed back', async () => {
    const sim = await running();
    await interrupt(sim, withFlags(OLD, [maxAge]), () => fileOn(sim, 'cp-0', SERVER).includes('audit-log-maxage'));
    expect(await applyFile(sim, clusterFile(OLD))).toBe('done');
    expect(fileOn(sim, 'cp-0', SERVER)).not.toContain('audit-log-maxage');
  });
});

it('Same settings, other text: nothing is restarted or rewritten', async () => {
  const sim = await running();
  const manifests = [...Object.values(componentManifests), paths.manifest];
  for (const path of manifests)
    editFile(sim, 'cp-0', path, (text) => {
      const pod = parse(text);
      const [binary, ...flags] = pod.spec.containers[0].command;
      pod.spec.containers[0].command = [binary, ...flags.reverse()];
      return `# Edited by hand.\r\n${JSON.stringify({ status: {}, ...pod }, null, 2)}\r\n`;
    });
  await sim.clock.advance(120_000);
  const texts = manifests.map((path) => fileOn(sim, 'cp-0', path));
  expect(await applyFile(sim, clusterFile(OLD))).toBe('nothing-to-do');
  const scheduler = { extraArgs: [{ name: 'v', value: '2' }] };
  expect(await applyFile(sim, clusterFile(OLD, { spec: { controlPlane: { scheduler } } }))).toBe('done');
  expect(manifests.filter((path, n) => fileOn(sim, 'cp-0', path) !== texts[n])).toEqual([SCHEDULER]);
  // A timer could not read etcd's manifest in this form.
  const { lines } = await planFile(
    sim,
    clusterFile(OLD, { spec: { etcd: { maintenance: { schedule: '0 3 * * sun' } } } }),
  );
  expect(lines).toContain(`change ${paths.manifest}`);
});

it('a host’s own flags and omitted flags hold after the bootstrap, the joins and an upgrade', async () => {
  const file = (version: string): ClusterFile => {
    const own = { scheduler: [{ name: 'v', value: '4' }], etcd: [{ name: 'snapshot-count', value: '5000' }] };
    const { hosts } = clusterFile(version, { text: THREE }).subject.config.spec;
    const spec = {
      etcd: { extraArgs: [{ name: 'snapshot-count', omit: true }] },
      controlPlane: { scheduler: { extraArgs: [{ name: 'v', value: '2' }] } },
      hosts: hosts.map((host) => (host.name === 'cp-1' ? { ...host, extraArgs: own } : host)),
    };
    return clusterFile(version, { text: THREE, spec });
  };
  const sim = newCluster(file(OLD).shape, 1);
  sim.startClients();
  for (const version of [OLD, NEW]) {
    expect(await applyFile(sim, file(version))).toBe('done');
    const flags = (on: string) =>
      (fileOn(sim, on, SCHEDULER) + fileOn(sim, on, paths.manifest)).match(/--(?:v|snapshot-count)=\d+/g);
    expect(['cp-0', 'cp-1', 'cp-2'].map(flags)).toEqual([['--v=2'], ['--v=4', '--snapshot-count=5000'], ['--v=2']]);
    expect(kubeadmConfig(sim)).not.toMatch(/snapshot-count|"4"/);
    expect((await planFile(sim, file(version))).lines).toEqual([]);
  }
});

it('No podSubnet; own clusterName: both stay, and cluster.yaml must agree with the cluster', async () => {
  const sim = await withOwnNetwork();
  const controllerManager = { extraArgs: [{ name: 'cluster-name', value: 'shop' }] };
  const spec = { network: { podSubnet: 'none' }, controlPlane: { controllerManager } };
  expect(await applyFile(sim, clusterFile(OLD, { changed, spec }))).toMatch(
    /^change\.network: .* is 10\.244\.0\.0\/16; .* says none/,
  );
  kubeadmConfig(sim, (text) => `${text.replace(/ *podSubnet: .*\n/, '')}clusterName: shop\n`);
  expect(await applyFile(sim, clusterFile(OLD, { changed }))).toMatch(
    /^change\.network: .* is none; .* says 10\.244\.0\.0\/16/,
  );
  expect(await applyFile(sim, clusterFile(NEW, { changed, spec }))).toBe('done');
  expect(parse(kubeadmConfig(sim))).toMatchObject({ clusterName: 'shop' });
  expect(kubeadmConfig(sim)).not.toContain('podSubnet');
  expect(fileOn(sim, 'cp-0', componentManifests['kube-controller-manager'])).toContain('--cluster-name=shop');
});

it('kubeadm-config in v1beta3: apply converts it, and restarts nothing', async () => {
  const sim = await running();
  kubeadmConfig(sim, (text) =>
    text.replace('v1beta4', 'v1beta3').replaceAll(/^( *)- name: (.*)\n *value: (.*)$/gm, '$1  $2: $3'),
  );
  expect(parse(kubeadmConfig(sim)).etcd.local.extraArgs).toEqual({ 'initial-cluster-state': 'existing' });
  const { lines } = await planFile(sim, clusterFile(OLD));
  expect(lines.filter((line) => /restart|manifests/.test(line))).toEqual([]);
  expect(await applyFile(sim, clusterFile(OLD))).toBe('done');
  expect(parse(kubeadmConfig(sim))).toMatchObject({
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    etcd: { local: { extraArgs: [{ name: 'initial-cluster-state', value: 'existing' }] } },
  });
});

it('No kube-proxy, or another DNS: neither apply nor an upgrade installs them', async () => {
  const sim = await withOwnNetwork();
  const addons = () =>
    ['Deployment', 'DaemonSet', 'ConfigMap']
      .flatMap((kind) => storeOf(sim).all(kind))
      .filter(({ metadata }) => ['coredns', 'kube-proxy'].includes(metadata.name));
  for (const { apiVersion, kind, metadata } of addons())
    storeOf(sim).remove({ apiVersion, kind, namespace: 'kube-system', name: metadata.name });
  const dns = { apiVersion: 'v1', kind: 'Service', namespace: 'kube-system', name: 'kube-dns' };
  storeOf(sim).mergePatch(dns, { spec: { selector: { 'k8s-app': 'own-dns' } } });
  await sim.clock.advance(60_000);
  expect(await applyFile(sim, clusterFile(OLD, { changed }))).toBe('nothing-to-do');
  expect(await applyFile(sim, clusterFile(NEW, { changed }))).toBe('done');
  expect([addons(), sim.kube.versionOn(hostId('cp-0'))]).toEqual([[], NEW]);
});
