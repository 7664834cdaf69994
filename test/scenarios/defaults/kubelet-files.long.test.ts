import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { KUBELET_CERTIFICATE } from '../../../src/testing/sim/kubelet.ts';
import { control, unitOf } from '../../../src/testing/sim/systemd.ts';
import { adding, cluster, README } from './cluster.ts';

const { nodeKubeletConfig: CONFIG, kubeletFlags: FLAGS, kubeletInstanceConfig: INSTANCE } = paths;
const KUBECONFIG = paths.kubeletKubeconfig;
const FILES = [CONFIG, FLAGS, INSTANCE];
const KUBELET = 'kubelet.service';

/** Maps paths to their damaged content, or to null for a file that is gone. */
type Damage = Readonly<Record<string, string | null>>;
const all = (content: string | null): Damage => Object.fromEntries(FILES.map((path) => [path, content]));

async function damageable(text: string) {
  const made = await cluster(text);
  const { sim, keelson, files } = made;
  const configured = async (host: string) => {
    mkdirSync('patches');
    writeFileSync('patches/kubeletconfiguration+merge.yaml', 'podPidsLimit: 4321\n');
    const patched = adding('kubeadm: { patches: ./patches }', text);
    made.edit(patched.replace(`name: ${host},`, '$& kubelet: { maxPods: 42 }, kubeletFlags: { v: "3" },'));
    expect(await keelson('apply --yes')).toMatchObject({ code: 0 });
    expect(parse(files(host).get(CONFIG).content)).toMatchObject({ podPidsLimit: 4321, maxPods: 42 });
  };
  const repairs = async (host: string, damage: Damage, then?: 'restart' | 'power cut', command = 'apply --yes') => {
    const machine = sim.machines.get(hostId(host)) ?? expect.unreachable();
    const read = () => {
      const { state, argv, readAtStart } = unitOf(machine, KUBELET);
      const { authentication: _, ...config } = parse(readAtStart.get(CONFIG) ?? '') ?? {};
      return { state, argv: argv.toSorted(), config, instance: files(host).get(INSTANCE)?.content };
    };
    const [before, { pid }] = [read(), unitOf(machine, KUBELET)];
    for (const [path, content] of Object.entries(damage)) {
      machine.remove(`${path}.damaged`);
      if (content === null) machine.remove(path);
      else machine.alter(path, { content });
    }
    if (then === 'restart') control(machine, 'restart', KUBELET, sim.clock.now().getTime());
    if (then === 'power cut') sim.powerOff(machine.id, 1_000);
    await sim.clock.advance(2_000);
    expect((await keelson('status')).code).toBe(3);
    const { code, said } = await keelson(command);
    expect(code, said).toBe(0);
    expect(said).not.toMatch(/kubeadm (?:join|init)|remove .*member|replaces the containers/);
    expect(read()).toEqual(before);
    if (FILES.some((path) => path in damage)) expect(unitOf(machine, KUBELET).pid).not.toBe(pid);
    for (const [path, content] of Object.entries(damage))
      expect(files(host).get(`${path}.damaged`)?.content).toBe(content || undefined);
    expect((await keelson('status')).code).toBe(0);
    return said;
  };
  return { configured, repairs };
}

it('apply puts back the kubelet’s files on a worker, and on one control plane of three', async () => {
  const { configured, repairs } = await damageable(
    README.replace('roles: [worker]', "$&, taints: ['gpu=yes:PreferNoSchedule']"),
  );
  await configured('worker-0');
  await repairs('worker-0', { [FLAGS]: 'KUBELET_KUBEADM_ARGS="--node-ip=10.' }, 'restart');
  await repairs('worker-0', { [CONFIG]: null, [KUBECONFIG]: '' }, 'restart');
  await repairs('worker-0', { [KUBECONFIG]: 'clusters:\n- cluster:\n    certificate-authority-data: LS0t' });
  await repairs('cp-1', { ...all(null), [CONFIG]: 'kind: KubeletConfiguration\nclusterDNS: [10.' });
  await repairs('cp-1', { [CONFIG]: null, [INSTANCE]: '\0\0\0' }, 'restart');
});

it('apply puts back the kubelet’s files on the only control plane, while no API server answers', async () => {
  const { configured, repairs } = await damageable(README.replace(/^.*(?:cp-[12]|controlPlane:).*\n/gm, ''));
  await configured('cp-0');
  expect(await repairs('cp-0', { ...all(''), [KUBECONFIG]: '' }, 'power cut')).toContain('an API server is ready');
  await repairs('cp-0', { ...all(null), [KUBECONFIG]: '', [KUBELET_CERTIFICATE]: null }, 'power cut');
  await repairs('cp-0', { [CONFIG]: null, [KUBECONFIG]: 'users: [' }, 'power cut', 'apply --yes --rebuild cp-0');
});
