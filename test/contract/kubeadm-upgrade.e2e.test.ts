import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { ensureBundleWithoutStore, ensureControlPlanePrograms, ensurePrograms } from '../../lab/bundle/index.ts';
import { kubernetesRecipe } from '../../lab/bundle/kubernetes-recipe.ts';
import { defaultSoftware, defaultKubernetesVersion as VERSION, versionsOf } from '../../lab/bundle/versions.ts';
import { lockedIn } from '../../src/desired/kubernetes-versions.ts';
import { exitReason } from '../../src/diagnosis/exit-reason.ts';
import { failedChecks, preflightFailure } from '../../src/diagnosis/kubeadm-preflight.ts';
import { minorOf } from '../../src/model/version.ts';
import { type KubeadmPart, kubeadmUpgrade, tryKubelet } from '../../src/ports/commands/upgrade/other-version.ts';
import { DNS_PATCH_FILE, DNS_SERVICE_KEPT, dnsUpgradePatch } from '../../src/render/dns.ts';
import { withFields } from '../../src/render/fields.ts';
import { KUBELET_PATCH_FILE, kubeletUpgradePatch } from '../../src/render/kubelet-patch.ts';
import { refusedKubeletConfig } from '../../src/testing/sim/versions.ts';
import { type KubeadmNode, startKubeadmNode } from './kubeadm-node.ts';

// Gives the commands of an upgrade to the real kubeadm and kubelet. An upgrade to the same version runs all their code.

const OLDER = versionsOf(defaultSoftware).older;
const CONFIG = '/var/lib/kubelet/config.yaml';
const FLAGS = '/var/lib/kubelet/kubeadm-flags.env';
const INSTANCE = '/var/lib/kubelet/instance-config.yaml';
/** This computer may have cgroup v1. The node has no image, so a command that pulls one fails. */
const IGNORED = ['SystemVerification'];

let node: KubeadmNode;
let programs: string;
let older: string;
beforeAll(async () => {
  programs = join((await ensureBundleWithoutStore({ content: 'cluster' })).dir, 'files');
  const goPrograms = kubernetesRecipe.goPrograms.filter(({ name }) => name === 'kubeadm');
  older = await ensurePrograms({ ...kubernetesRecipe, goPrograms }, { release: OLDER });
  node = await startKubeadmNode([programs, await ensureControlPlanePrograms()]);
});
afterAll(() => node.stop());

const read = (path: string) => node.must(['cat', path]);
function kubeadm(part: KubeadmPart, patches: string | null = null, skipped: readonly string[] = [], folder = programs) {
  // kubeadm names the directory of its backup after the current second, and fails if that directory exists.
  node.must(['rm', '-rf', '/etc/kubernetes/tmp']);
  // keelson runs the checks of a control plane separately, as `node-preflight`.
  const skips = part === 'node' ? ['preflight', ...skipped] : skipped;
  return node.run(kubeadmUpgrade(part, folder, VERSION, IGNORED, patches, skips));
}
const succeeds = ({ exitCode, stdout }: ReturnType<typeof kubeadm>) => expect(exitCode, stdout).toBe(0);

describe('the trial of the kubelet', () => {
  const tried = (path: readonly string[], wanted: unknown) => {
    // This computer may have cgroup v1.
    const config = withFields(read(CONFIG), [
      { path: ['failCgroupV1'], wanted: false },
      { path, wanted },
    ]);
    return { config, ...node.run(tryKubelet(programs, [], config)) };
  };

  it('accepts the file of kubeadm, and leaves nothing behind', () => {
    const files = () => node.must(['find', '/var/lib/kubelet', '/run', '/etc/kubernetes', '!', '-path', '/run/mount']);
    const before = files();
    expect(tried(['maxPods'], 200)).toMatchObject({ exitCode: 0, stdout: '', stderr: '' });
    expect(files()).toBe(before);
  });

  it.each([
    [['featureGates', 'AppArmor'], true],
    [['featureGates', 'NodeSwap'], false],
    [['imageGCHighThresholdPercent'], 180],
  ])('refuses %j: %j with the reason of the simulation, and without the whole file', (path, value) => {
    const { config, exitCode, stderr } = tried(path, value);
    expect(exitCode).not.toBe(0);
    expect(exitReason(stderr.split('\n'))).toContain(refusedKubeletConfig(VERSION, config));
    expect(stderr).not.toContain('/etc/kubernetes/manifests');
  });

  it('accepts each locked gate of keelson’s table only with its value', () => {
    const gates = lockedIn(VERSION);
    const all = (isFlipped: boolean) => Object.fromEntries(gates.map(({ name, value }) => [name, value !== isFlipped]));
    expect(tried(['featureGates'], all(false))).toMatchObject({ exitCode: 0 });
    const { stderr } = tried(['featureGates'], all(true));
    expect(gates.filter(({ name }) => !stderr.includes(`cannot set feature gate ${name} to`))).toEqual([]);
  });
});

describe('the kubelet’s file', () => {
  it.each(['apply', 'node'] as const)('stays as it is in kubeadm upgrade %s', (part) => {
    const text = `${read(CONFIG)}# A comment.\n`;
    node.write(CONFIG, text);
    succeeds(kubeadm(part, null, ['kubelet-config']));
    expect(read(CONFIG)).toBe(text);
    expect(parse(text)).toMatchObject({ maxPods: 250, cpuManagerPolicy: 'static' });
  });

  // kubeadm 1.37 no longer moves the socket. No node of v1.33 can be upgraded to it directly.
  it('of v1.33 keeps its settings and gets the socket from a kubeadm before 1.37', () => {
    const socket = 'unix:///mnt/other.sock';
    const text = withFields(read(CONFIG), [
      { path: ['containerRuntimeEndpoint'], wanted: '' },
      { path: ['evictionHard'], wanted: { 'memory.available': '500Mi' } },
      { path: ['maxOpenFiles'], wanted: 10_000_000 },
      { path: ['healthzPort'], wanted: undefined },
    ]);
    node.write(CONFIG, text);
    node.write(FLAGS, `KUBELET_KUBEADM_ARGS="--container-runtime-endpoint=${socket} --node-ip=10.77.0.20"\n`);
    node.must(['rm', INSTANCE]);
    node.kubectl('annotate', '--overwrite', 'node/cp-0', `kubeadm.alpha.kubernetes.io/cri-socket=${socket}`);
    node.write(`/mnt/own/${KUBELET_PATCH_FILE}`, kubeletUpgradePatch(text));
    succeeds(kubeadm('node', '/mnt/own', [], minorOf(VERSION) < 37 ? programs : older));
    expect(parse(read(CONFIG))).toEqual({ ...parse(text), containerRuntimeEndpoint: socket });
    expect([read(INSTANCE).includes(socket), read(FLAGS).includes(socket)]).toEqual([true, false]);
  });
});

describe('the add-ons', () => {
  it('leave kube-proxy untouched, and do not create it', () => {
    const before = node.get('daemonset/kube-proxy');
    succeeds(kubeadm('apply'));
    expect(node.get('daemonset/kube-proxy')).toEqual(before);
    node.kubectl('delete', 'daemonset,configmap', 'kube-proxy');
    succeeds(kubeadm('apply'));
    expect(node.kubectl('get', 'daemonset,configmap', '--output=name')).not.toContain('kube-proxy');
  });

  it('have a DaemonSet of kube-proxy that differs from that of the older kubeadm only in the image', () => {
    const printed = (folder: string, version: string) =>
      node
        .must([
          `${folder}/kubeadm`,
          'init',
          'phase',
          'addon',
          'kube-proxy',
          '--print-manifest',
          `--kubernetes-version=${version}`,
          '--apiserver-advertise-address=10.77.0.20',
        ])
        .replace(`kube-proxy:${version}`, 'kube-proxy')
        // kubeadm 1.33 prints empty times.
        .replaceAll('  creationTimestamp: null\n', '')
        // kubeadm 1.37 writes the default mode into the ConfigMap.
        .replace('mode: ""', 'mode: iptables');
    expect(printed(programs, VERSION)).toBe(printed(older, OLDER));
  });

  it('replace the Service of CoreDNS, whose settings the Deployment’s annotation restores', () => {
    const patch = (text: string) => node.kubectl('patch', 'service/kube-dns', '--type=merge', `--patch=${text}`);
    patch('{"metadata":{"labels":{"team":"network"}},"spec":{"trafficDistribution":"PreferSameZone"}}');
    const { metadata, spec } = node.get('service/kube-dns');
    node.write(
      `/mnt/dns/${DNS_PATCH_FILE}`,
      dnsUpgradePatch(node.get('deployment/coredns'), node.get('service/kube-dns')) ?? '',
    );
    succeeds(kubeadm('apply', '/mnt/dns'));
    expect(node.get('service/kube-dns').spec).not.toEqual(spec);
    patch(node.get('deployment/coredns').metadata.annotations?.[DNS_SERVICE_KEPT] ?? '');
    expect(node.get('service/kube-dns')).toMatchObject({ metadata: { labels: metadata.labels }, spec });
  });
});

describe('the preflight checks', () => {
  const setDns = (version: string) =>
    node.kubectl('set', 'image', 'deployment/coredns', `coredns=registry.k8s.io/coredns/coredns:${version}`);

  it.each(['apply-preflight', 'node-preflight'] as const)('of %s pass, and change nothing', (part) => {
    const state = () => [read(CONFIG), node.kubectl('get', 'configmap,deployment,service', '--output=yaml')];
    const before = state();
    succeeds(kubeadm(part));
    expect(state()).toEqual(before);
  });

  it('refuse a CoreDNS that kubeadm does not know, which an upgrade can leave alone', () => {
    setDns('v1.99.0');
    const { stdout } = kubeadm('apply-preflight');
    expect(failedChecks(stdout).map(({ name }) => name)).toEqual(['CoreDNSUnsupportedPlugins', 'CoreDNSMigration']);
    expect(kubeadm('apply').exitCode).toBe(1);
    succeeds(kubeadm('apply', null, ['addon/coredns']));
    expect(JSON.stringify(node.get('deployment/coredns').spec)).toContain('v1.99.0');
  });

  it('name a plugin that kubeadm does not know, which an upgrade keeps', () => {
    setDns('v1.12.0');
    const { Corefile } = node.get('configmap/coredns').data as { Corefile: string };
    const data = {
      Corefile: Corefile.replace('ready\n', 'ready\n    template ANY AAAA {\n       rcode NOERROR\n    }\n'),
    };
    node.kubectl('patch', 'configmap/coredns', '--type=merge', `--patch=${JSON.stringify({ data })}`);
    expect(preflightFailure(kubeadm('apply-preflight').stdout)?.message).toMatch(
      /^CoreDNSUnsupportedPlugins: .*Plugin "template"/,
    );
    succeeds(kubeadm('apply'));
    expect(node.get('configmap/coredns').data).toEqual(data);
  });
});
