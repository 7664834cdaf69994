import { expect, it } from 'vitest';
import { installerPaths } from '../../../src/desired/installers.ts';
import { paths } from '../../../src/desired/paths.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { loadedText, unitOf } from '../../../src/testing/sim/systemd.ts';
import { releaseOnce } from '../sim/release.ts';
import { fileOn, NEW, OLD, storeOf } from '../sim/tuned.ts';
import { shapeOf, subjectOf } from '../sim/world.ts';
import { adopted, adoptIn, applyIn, finishIn, newFile, subjectIn } from './adopting.ts';
import { machineIn, putByHand } from './by-hand.ts';
import { KUBELET_CONFIG, madeBy } from './installers.ts';
import { byHand, type Edited, editSpec, restart, statusOf } from './owner.ts';

const NODES = ['cp-0', 'worker-0'];
const LIST = '/etc/apt/sources.list.d/kubernetes.list';

const kubeletOn = (sim: SimCluster, host: string) => unitOf(machineIn(sim, host), 'kubelet.service');
const versionsIn = (sim: SimCluster) =>
  storeOf(sim)
    .all('Node')
    .map((node: Edited) => node.status.nodeInfo.kubeletVersion);
const holdsIn = async (sim: SimCluster, file: string) => (await statusOf(sim, file)).holds?.map(({ name }) => name);
const addWorker = (spec: Edited) => spec.hosts.push({ name: 'worker-1', address: '10.77.0.31', roles: ['worker'] });

/** Runs `apply` with the software that cluster.yaml names. A new machine has none. */
async function applyFrom(sim: SimCluster, file: string, source: 'bundle' | 'packages', version: string) {
  const { software } = subjectOf({ ...shapeOf('stacked-1+1', source), version });
  return applyIn(sim, file, { subject: await subjectIn(sim, file, software) });
}

it.each([OLD, NEW])(
  'Kubespray’s cluster goes to a bundle of %s with one edit, and keeps containerd',
  async (version) => {
    const sim = await madeBy('Kubespray', 'stacked-1+1', OLD);
    const runtime = () =>
      NODES.map((host) => [
        unitOf(machineIn(sim, host), 'containerd.service').pid,
        ...[paths.containerdConfig, paths.containerdUnit, '/usr/local/bin/containerd'].map((at) =>
          fileOn(sim, host, at),
        ),
      ]);
    const [before, binary] = [runtime(), fileOn(sim, 'worker-0', '/usr/local/bin/kubelet')];
    const flags = kubeletOn(sim, 'worker-0').argv.filter((word) => /^--(?!config|.*kubeconfig)/.test(word));
    const file = await adopted(sim);
    expect(await applyIn(sim, file)).toBe('done');
    expect(await holdsIn(sim, file)).not.toContain('foreign-kubelet');
    expect(fileOn(sim, 'worker-0', paths.nodeKubeletConfig)).toContain('maxPods: 120');

    const software = { source: 'bundle', bundle: './bundle' };
    editSpec(file, (spec) => Object.assign(spec, { kubernetesVersion: version, software }));
    expect(await applyFrom(sim, file, 'bundle', version)).toBe('done');
    expect(versionsIn(sim)).toEqual([version, version]);
    expect(flags).toContain('--runtime-cgroups=/system.slice/containerd.service');
    expect(kubeletOn(sim, 'worker-0').argv).toEqual(expect.arrayContaining(flags));
    expect(fileOn(sim, 'worker-0', '/usr/local/bin/kubelet.converted')).toBe(binary);
    expect(fileOn(sim, 'worker-0', paths.nodeKubeletConfig)).toContain('address: "10.77.0.30"');
    expect(runtime()).toEqual(before);
    await sim.clock.advance(20_000);
    expect(await applyFrom(sim, file, 'bundle', version)).toBe('nothing-to-do');
    expect(sim.violations).toEqual([]);
  },
);

it('a kubelet that does not start from kubeadm’s files starts as before, and no other is touched', async () => {
  const sim = await madeBy('Kubespray', 'stacked-1+1');
  const file = await adopted(sim);
  const before = NODES.map((host) => kubeletOn(sim, host));
  machineIn(sim, 'worker-0').rejects.set('kubelet.service', {
    path: paths.kubeadmDropIn,
    text: /ExecStart/,
    logs: 'it cannot start',
  });
  expect(await applyIn(sim, file)).toMatch(/^kubelet.ends: .* It runs again with its previous configuration$/);
  expect(NODES.map((host) => kubeletOn(sim, host).argv)).toEqual(before.map(({ argv }) => argv));
  expect(kubeletOn(sim, 'cp-0').pid).toBe(before[0]?.pid);
  machineIn(sim, 'worker-0').rejects.clear();
  expect(await applyIn(sim, file)).toBe('done');
});

it('a kubelet stays as it is unless cluster.yaml asks for its conversion', async () => {
  const sim = await madeBy('Kubespray', 'stacked-1+1');
  const file = await adopted(sim);
  editSpec(file, (spec) => Object.assign(spec, { software: { source: 'preinstalled' } }));
  expect(await applyIn(sim, file)).toBe('done');
  for (const host of NODES) expect(kubeletOn(sim, host).argv).toContain(`--config=${KUBELET_CONFIG}`);
  expect(await holdsIn(sim, file)).toContain('foreign-kubelet');
});

it('held packages with their own source and an edited drop-in are upgraded with one edit, and a bare worker joins', async () => {
  const sim = await byHand('stacked-1+1', OLD);
  const list = 'deb [signed-by=/etc/apt/keyrings/k.gpg] https://pkgs.k8s.io/core:/stable:/v1.35/deb/ /\n';
  const packaged = fileOn(sim, 'worker-0', installerPaths.packagedDropIn);
  for (const host of NODES) {
    putByHand(sim, host, LIST, list, '644');
    for (const name of ['kubelet', 'kubeadm']) machineIn(sim, host).held.add(name);
  }
  putByHand(sim, 'worker-0', installerPaths.packagedDropIn, `${packaged.trimEnd()} --max-pods 200\n`, '644');
  await restart(sim, 'worker-0');
  const file = await adopted(sim);
  expect((await subjectIn(sim, file)).config.spec.software.source).toBe('packages');
  // The simulation's repository has another URL, and apt refuses it with a second key.
  putByHand(sim, 'cp-0', LIST, list.replace(/https\S+/, 'https://packages.example/'), '644');
  expect(await applyFrom(sim, file, 'packages', OLD)).toBe('done');
  expect([fileOn(sim, 'worker-0', LIST), fileOn(sim, 'worker-0', `${LIST}.disabled`)]).toEqual(['', list]);

  editSpec(file, (spec) => addWorker(Object.assign(spec, { kubernetesVersion: NEW })));
  expect(await applyFrom(sim, file, 'packages', NEW)).toBe('done');
  expect(versionsIn(sim)).toEqual([NEW, NEW, NEW]);
  putByHand(sim, 'worker-0', installerPaths.packagedDropIn, packaged, '644');
  await restart(sim, 'worker-0');
  expect(kubeletOn(sim, 'worker-0').argv).toContain('--max-pods=200');
  expect(sim.violations).toEqual([]);
});

it('adopt names the flags in an rpm’s drop-in, and the converted kubelet still reads /etc/sysconfig/kubelet', async () => {
  const sim = await byHand();
  const { packagedDropIn, rpmExtraFlags } = installerPaths;
  const packaged = fileOn(sim, 'worker-0', packagedDropIn).trimEnd();
  putByHand(sim, 'worker-0', packagedDropIn, `${packaged} --max-pods=200\nEnvironmentFile=-${rpmExtraFlags}\n`, '644');
  await restart(sim, 'worker-0');
  const file = newFile();
  const listed = { what: 'kubelet flags of 10-kubeadm.conf', host: 'worker-0', names: ['--max-pods'] };
  expect((await adoptIn(sim, file))?.kept).toContainEqual(listed);
  await finishIn(sim, file);
  expect(await applyIn(sim, file)).toBe('done');
  expect(fileOn(sim, 'worker-0', paths.kubeletFlags)).toContain('--max-pods=200');
  expect(fileOn(sim, 'worker-0', paths.kubeadmDropIn)).toContain(`EnvironmentFile=-${rpmExtraFlags}\n`);
});

it('a drop-in in /etc stays with packages, because no package replaces it', async () => {
  const sim = await byHand('stacked-1+1', OLD);
  const packaged = fileOn(sim, 'worker-0', installerPaths.packagedDropIn).trimEnd();
  const own = `${packaged} --max-pods=200\nEnvironment=NO_PROXY=.example.com\n`;
  putByHand(sim, 'worker-0', paths.kubeadmDropIn, own, '644');
  await restart(sim, 'worker-0');
  const file = await adopted(sim);
  editSpec(file, (spec) => Object.assign(spec.software, { source: 'packages' }));
  expect(await applyFrom(sim, file, 'packages', OLD)).toBe('done');
  expect(fileOn(sim, 'worker-0', paths.kubeadmDropIn)).toBe(own);
});

it.each([
  ['packages', installerPaths.packagedDropIn],
  ['bundle', paths.kubeadmDropIn],
] as const)('the owner’s other lines outlast the drop-in of %s, and no plan shows them', async (source, path) => {
  const sim = await (source === 'bundle' ? madeBy('Kubespray', 'stacked-1+1', OLD) : byHand('stacked-1+1', OLD));
  const proxy = 'Environment="HTTP_PROXY=http://me:hunter2@proxy.example:3128"\n';
  const own = `${fileOn(sim, 'worker-0', path) || '[Service]\n'}${proxy}`;
  putByHand(sim, 'worker-0', path, own, '644');
  await restart(sim, 'worker-0');
  const file = await adopted(sim);
  editSpec(file, (spec) => Object.assign(spec.software, { source }, source === 'bundle' && { bundle: './bundle' }));
  const subject = await subjectIn(sim, file, subjectOf({ ...shapeOf('stacked-1+1', source), version: OLD }).software);
  const planned = makePlan(subject, sim.process().ports, { kind: 'apply' }, new AbortController().signal);
  const plan = JSON.stringify((await sim.clock.drive(planned)).result);
  expect(plan).toContain(`create ${installerPaths.keptDropIn} (600)`);
  expect(plan).not.toContain('hunter2');

  const worker = machineIn(sim, 'worker-0');
  worker.rejects.set('kubelet.service', { path: installerPaths.keptDropIn, text: /PROXY/, logs: 'it cannot start' });
  expect(await applyFrom(sim, file, source, OLD)).toMatch(/It runs again with its previous configuration$/);
  expect(fileOn(sim, 'worker-0', path)).toBe(own);
  worker.rejects.clear();
  editSpec(file, (spec) => Object.assign(spec, { kubernetesVersion: NEW }));
  expect(await applyFrom(sim, file, source, NEW)).toBe('done');
  expect(loadedText(worker, 'kubelet.service')).toContain(`${installerPaths.keptDropIn}\n[Service]\n${proxy}`);
  expect(sim.violations).toEqual([]);
});

it('a Kubernetes source is found under any name, and other sources stay', async () => {
  const sim = await byHand('stacked-1+1', OLD);
  const [apt, core] = ['/etc/apt/sources.list.d', 'https://pkgs.k8s.io/core:/stable:/v1.35'];
  const replaced = {
    [`${apt}/pkgs_k8s_io_core_stable_v1_35_deb.list`]: `deb [signed-by=/k.gpg] ${core}/deb/ /\n`,
    [`${apt}/k8s.list`]: '# deb https://old.example/ /\ndeb [signed-by=/k.gpg] https://packages.example/ /\n',
    [`${apt}/k8s.sources`]: `Types: deb\nURIs: ${core}/deb/\nSuites: /\n`,
    '/etc/yum.repos.d/k8s.repo': `[k8s]\nbaseurl = ${core}/rpm/\ngpgkey = https://keys.example/k\n`,
    '/etc/yum.repos.d/kubernetes.repo':
      '[kubernetes]\nbaseurl=https://old.example/yum/repos/kubernetes-el7-x86_64\ngpgkey=https://old.example/yum-key.gpg\n  https://old.example/rpm-package-key.gpg\n',
  };
  const others = {
    [`${apt}/cri-o.list`]: 'deb https://pkgs.k8s.io/addons:/cri-o:/stable:/v1.32/deb/ /\n',
    [`${apt}/debian.list`]: 'deb https://packages.example/ bookworm main\n',
    '/etc/yum.repos.d/all.repo': `[k8s]\nbaseurl=${core}/rpm/\n[os]\nmetalink=https://os.example/\n`,
  };
  for (const [path, text] of Object.entries({ ...replaced, ...others }))
    for (const host of NODES) putByHand(sim, host, path, text, '644');
  const file = await adopted(sim);
  expect((await subjectIn(sim, file)).config.spec.software.source).toBe('packages');
  expect(await applyFrom(sim, file, 'packages', OLD)).toBe('done');
  for (const [path, text] of Object.entries(replaced)) expect(fileOn(sim, 'cp-0', `${path}.disabled`)).toBe(text);
  for (const [path, text] of Object.entries(others)) expect(fileOn(sim, 'cp-0', path)).toBe(text);
  expect(await applyFrom(sim, file, 'packages', OLD)).toBe('nothing-to-do');
});

it('a release says that kubeadm would let Kubespray’s kubelets listen on all addresses', async () => {
  const sim = await madeBy('Kubespray', 'stacked-1+1');
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  const { report } = await releaseOnce(sim, await subjectIn(sim, file));
  expect(report?.handover?.differences?.map(({ message }) => message)).toContain(
    'in the kubelet on worker-0, the next kubeadm upgrade would change address from 10.77.0.30 to 0.0.0.0',
  );
});

it('Kubespray’s three control planes get a bundle, an endpoint and a bare worker, and then the next minor version', async () => {
  const sim = await madeBy('Kubespray', 'stacked-3+1', OLD);
  const file = await adopted(sim);
  expect(await applyIn(sim, file)).toBe('done');
  editSpec(file, (spec) => {
    Object.assign(spec.software, { source: 'bundle', bundle: './bundle' });
    Object.assign(spec.controlPlane, {
      endpoint: '10.77.0.100:8443',
      loadBalancer: { kind: 'haproxy-keepalived', hosts: 'control-plane', virtualIP: '10.77.0.100' },
    });
    addWorker(spec);
  });
  expect(await applyFrom(sim, file, 'bundle', OLD)).toBe('done');
  editSpec(file, (spec) => Object.assign(spec, { kubernetesVersion: NEW }));
  expect(await applyFrom(sim, file, 'bundle', NEW)).toBe('done');
  expect(versionsIn(sim)).toEqual(Array(5).fill(NEW));
  expect(fileOn(sim, 'worker-1', paths.containerdUnit)).toContain('KillMode=process');
  expect(sim.violations).toEqual([]);
});
