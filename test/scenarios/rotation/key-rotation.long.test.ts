import { describe, expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { RESTARTED_FOR } from '../../../src/facts/kube-trust.ts';
import { hostId } from '../../../src/model/ids.ts';
import { tokenKeyId } from '../../../src/model/token-key.ts';
import { certificatesIn } from '../../../src/model/trusted.ts';
import { chainsTo } from '../../../src/model/x509.ts';
import { rotate as command } from '../../../src/operations/rotate.ts';
import { makePlan } from '../../../src/operations/run/run.ts';
import { readRotation } from '../../../src/operations/status/rotation-status.ts';
import { keyRotationStages } from '../../../src/plan/workflows/rotate-keys.ts';
import { type ClusterKeyName, clusterKeyNames } from '../../../src/ports/vault.ts';
import { controlPlaneComponent } from '../../../src/steps/kubernetes/control-plane/control-plane-component.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { cutForms } from '../../../src/testing/sim/gate.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { clusterInfo } from '../../../src/testing/sim/kubeadm-objects.ts';
import { authorityIn, KUBELET_CERTIFICATE } from '../../../src/testing/sim/kubelet.ts';
import { withoutVersions } from '../../../src/testing/sim/vault-cache.ts';
import { edited } from '../life/edits.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { become } from '../sim/changing.ts';
import { runningCluster } from '../sim/founded.ts';
import { backUp, backups, restoreAnew } from '../sim/restore.ts';
import { Restores } from '../sim/restoring.ts';
import { onePass, rotate } from '../sim/rotation.ts';
import { targetOf } from '../sim/target.ts';
import { present } from '../sim/versions.ts';
import { policy, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const stacked = shapeOf('stacked-3+1', 'preinstalled');
const all = { keys: clusterKeyNames };
const PKI = paths.pkiDirectory;
const FILES = { 'kubernetes-ca': 'ca.crt', 'front-proxy-ca': 'front-proxy-ca.crt', 'service-account': 'sa.pub' };

const half = ({ vault }: SimCluster, name: ClusterKeyName): string => vault.clusterKeys.get(name)?.public ?? '';
const textOn = (sim: SimCluster, host: string, path: string) =>
  sim.machines.get(hostId(host))?.files.get(path)?.content;
const keep = async (sim: SimCluster, shape: Shape) =>
  describeApplied(await sim.clock.drive(apply(sim.process(), shape)));

async function passes(
  sim: SimCluster,
  shape: Shape,
  count: number,
  wanted: Parameters<typeof onePass>[2] = all,
): Promise<void> {
  for (let n = 0; n < count; n += 1) expect(describeApplied(await onePass(sim, shape, wanted))).toBe('done');
}

/** Returns the steps of all runs so far. */
function stepsOf(sim: SimCluster) {
  return [...sim.journals.values()].flat().flatMap((event) => (event.type === 'run.started' ? event.plan.steps : []));
}

async function status(sim: SimCluster, shape: Shape) {
  const { ports, exit } = sim.process();
  return sim.clock.drive(
    readRotation({ subject: subjectOf(shape), ports }, new AbortController().signal).finally(exit),
  );
}

/** Expects that the rotation is over, and that each machine has the vault's keys and no others. */
async function expectSettled(sim: SimCluster, shape: Shape): Promise<void> {
  await sim.clock.advance(20_000);
  expect(sim.vault.keyRotation).toBeNull();
  const ca = half(sim, 'kubernetes-ca');
  expect(certificatesIn(ca)).toHaveLength(1);
  for (const { id, files } of [...sim.machines.values()].filter(
    (one) => sim.lists(one.id) && one.files.has(paths.kubernetesCa),
  )) {
    for (const name of id.startsWith('cp') ? clusterKeyNames : (['kubernetes-ca'] as const))
      expect(files.get(`${PKI}/${FILES[name]}`)?.content, `${name} on ${id}`).toBe(half(sim, name));
    for (const [path, { content }] of files)
      if (/^\/etc\/kubernetes\/[^/]*\.conf$/.test(path)) expect(authorityIn(content), `${path} on ${id}`).toBe(ca);
    expect([paths.signingCa, paths.trustedCas].filter((path) => files.has(path))).toEqual([]);
    expect(files.get('/etc/kubernetes/manifests/kube-controller-manager.yaml')?.content ?? '').not.toContain(
      'signing-ca',
    );
  }
  for (const [, { accepts }] of sim.kube.tokenKeys()) expect(accepts).toBe(half(sim, 'service-account'));
  const store = present(sim);
  expect(store && clusterInfo(store)).toBe(ca);
  expect([...checkMade(sim), ...sim.check()]).toEqual([]);
  expect(await keep(sim, shape)).toBe('nothing-to-do');
}

describe.each(['stacked-3+1', 'external-3+2+1', 'stacked-1+1'])('a rotation of all keys of Kubernetes: %s', (text) => {
  const shape = shapeOf(text, 'preinstalled');

  it('leads to other keys, and an apply between the passes has nothing to do', async () => {
    const sim = await runningCluster(shape, 3);
    const before = clusterKeyNames.map((name) => half(sim, name));
    for (const pass of ['trust', 'issue']) {
      await passes(sim, shape, 1);
      expect((await status(sim, shape)).keyRotation).toMatchObject({ pass, missing: [] });
      expect(await keep(sim, shape)).toBe('nothing-to-do');
    }
    await passes(sim, shape, 1);
    await expectSettled(sim, shape);
    for (const [n, name] of clusterKeyNames.entries()) expect(half(sim, name)).not.toContain(before[n]);
    expect(chainsTo(textOn(sim, 'worker-0', KUBELET_CERTIFICATE) ?? '', half(sim, 'kubernetes-ca'))).toBe(true);
  });

  it.each([1, 2])('is undone after %i passes', async (count) => {
    const sim = await runningCluster(shape, 5);
    const before = clusterKeyNames.map((name) => half(sim, name));
    await passes(sim, shape, count);
    expect(describeApplied(await rotate(sim, shape, { ...all, undo: true }))).toBe('done');
    await expectSettled(sim, shape);
    expect(clusterKeyNames.map((name) => half(sim, name))).toEqual(before);
  });
});

describe('a rotation of Kubernetes’ keys', () => {
  it.each([
    ['front-proxy-ca', []],
    ['kubernetes-ca', ['kube-controller-manager', 'kube-scheduler', 'kubelet']],
    ['service-account', ['kube-apiserver', 'kube-controller-manager', 'kubelet']],
  ] as const)('replaces only %s, and restarts only %j', async (name, restarted) => {
    const sim = await runningCluster(stacked, 1);
    const before = new Map(clusterKeyNames.map((one) => [one, half(sim, one)]));
    expect(describeApplied(await rotate(sim, stacked, { keys: [name] }))).toBe('done');
    await expectSettled(sim, stacked);
    expect(clusterKeyNames.filter((one) => half(sim, one) !== before.get(one))).toEqual([name]);
    const programs = stepsOf(sim).flatMap(({ title }) => /^(?:run|give the) (kube[a-z-]+) /.exec(title)?.[1] ?? []);
    expect([...new Set(programs)].toSorted()).toEqual(restarted);
  });

  it('lets the old CA vouch for the API servers in the second pass, unless it is stolen', async () => {
    for (const stolen of [{}, { stolen: true as const }]) {
      const sim = await runningCluster(stacked, 1);
      const former = half(sim, 'kubernetes-ca');
      await passes(sim, stacked, 2, { ...all, ...stolen });
      const [, ...chain] = certificatesIn(textOn(sim, 'cp-1', `${PKI}/apiserver.crt`) ?? '');
      expect(chain.some((one) => one !== former && chainsTo(one, former))).toBe(!('stolen' in stolen));
    }
  });

  it('does not go on without a worker that was off during the first pass', async () => {
    const sim = await runningCluster(stacked, 1);
    const onCall = (): void => {
      if (sim.vault.keyRotation) sim.powerOff(hostId('worker-0'));
    };
    await onePass(sim, stacked, { ...all, onCall });
    await onePass(sim, stacked, all);
    await onePass(sim, stacked, all);
    expect(sim.vault.keyRotation?.pass).toBe('trust');
    expect((await status(sim, stacked)).keyRotation?.missing.join()).toMatch(/^worker-0 /);
    await sim.rest();
    expect(describeApplied(await rotate(sim, stacked, all))).toBe('done');
    await expectSettled(sim, stacked);
  });

  it.each([1, 2])('lets machines join after %i passes', async (count) => {
    const sim = await runningCluster(stacked, 1);
    await passes(sim, stacked, count);
    const grown = edited(edited(stacked, { adds: 'cp' }) ?? stacked, { adds: 'worker' }) ?? stacked;
    become(sim, grown);
    expect(await keep(sim, grown)).toBe('done');
    expect((await status(sim, grown)).keyRotation?.missing).toEqual([]);
    expect(describeApplied(await rotate(sim, grown, all))).toBe('done');
    await expectSettled(sim, grown);
  });

  it('gives a control plane that joins in the second pass a certificate that clients of the old CA accept', async () => {
    const sim = await runningCluster(stacked, 1);
    await passes(sim, stacked, 2);
    const grown = edited(stacked, { adds: 'cp' }) ?? stacked;
    become(sim, grown);
    const served = new Set<boolean>();
    const onCall = () => {
      const text = textOn(sim, 'cp-3', `${PKI}/apiserver.crt`);
      if (text !== undefined) served.add(text.includes(sim.vault.keyRotation?.cross ?? 'a cross certificate'));
    };
    expect(describeApplied(await sim.clock.drive(apply(sim.process({ onCall }), grown)))).toBe('done');
    expect([...served]).toEqual([true]);
  });

  it('plans the restart of a controller manager that is down for a moment', async () => {
    const sim = await runningCluster(stacked, 1);
    const { ports, exit } = sim.process();
    const { view } = await sim.clock.drive(
      makePlan(subjectOf(stacked), ports, { kind: 'apply' }, new AbortController().signal),
    );
    exit();
    const on = hostId('cp-0');
    const seen = view.facts.hosts.get(on);
    if (seen?.node.is !== 'known' || seen.node.value === null) throw new Error('cp-0 is no node');
    const node = { ...seen.node, value: { ...seen.node.value, componentArguments: new Map() } };
    const facts = { ...view.facts, hosts: new Map([...view.facts.hosts, [on, { ...seen, node }]]) };
    const [, pass] = keyRotationStages({ ...view, facts }, { kind: 'rotate', keys: ['kubernetes-ca'] });
    const step = controlPlaneComponent.bind({ component: 'kube-controller-manager' }, on);
    expect(pass && step.judge(pass.view).is).toBe('needed');
  });

  it('restarts kube-vip whenever it gets another admin.conf', async () => {
    const shape = shapeOf('external-3+2+1@kube-vip', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    const intent = { kind: 'rotate', keys: ['kubernetes-ca'] } as const;
    for (let pass = 0; pass < 3; pass += 1) {
      const { ports, exit } = sim.process();
      const { result } = await sim.clock.drive(makePlan(subjectOf(shape), ports, intent, new AbortController().signal));
      exit();
      expect(JSON.stringify(result).match(/restart kube-vip/g)).toHaveLength(2);
      await passes(sim, shape, 1, { keys: intent.keys });
    }
    await expectSettled(sim, shape);
  });

  it.each([
    { begun: {}, isKept: false },
    { begun: { stolen: true as const }, isKept: true },
  ])('after a theft in its second pass, keeps the new keys only if it began with $begun', async ({ begun, isKept }) => {
    const shape = shapeOf('stacked-1+1', 'preinstalled');
    const sim = await runningCluster(shape, 1);
    await passes(sim, shape, 2, { ...all, ...begun });
    const [next = ''] = certificatesIn(half(sim, 'kubernetes-ca'));
    const names = ['kubernetes-ca', 'front-proxy-ca', 'service-account-key'] as const;
    const request = { names, stolen: true, confirm: async () => true, unasked: true };
    expect((await sim.clock.drive(command(targetOf(sim, shape), request), 12 * 3_600_000))?.outcome).toBe('done');
    expect(half(sim, 'kubernetes-ca') === next).toBe(isKept);
    expect(sim.vault.keyRotation).toBeNull();
    expect(await keep(sim, shape)).toBe('nothing-to-do');
  });

  it('refuses a copy of the vault from the rotation before, although it knows all keys', async () => {
    const sim = await runningCluster(stacked, 1);
    await passes(sim, stacked, 1, { keys: ['service-account'] });
    const old = { ...sim.vault };
    await passes(sim, stacked, 2, { keys: ['service-account'] });
    await passes(sim, stacked, 1, { keys: ['front-proxy-ca'] });
    await passes(sim, stacked, 1, { keys: ['front-proxy-ca'], undo: true });
    sim.vault = old;
    withoutVersions(sim);
    expect(await keep(sim, stacked)).toMatch(/^safety\.vault-old/);
  });

  it.each([0, 1, 2])('refuses a copy of the vault that was made after %i passes', async (count) => {
    const sim = await runningCluster(stacked, 1);
    await passes(sim, stacked, count, { keys: ['service-account'] });
    const old = { ...sim.vault };
    await passes(sim, stacked, 1, { keys: ['service-account'] });
    sim.vault = old;
    withoutVersions(sim);
    const shown = await planOf(sim, stacked);
    expect('refusals' in shown && shown.refusals.map(({ code }) => code)).toEqual(['safety.vault-old']);
    await expect(status(sim, stacked)).rejects.toMatchObject({ code: 'safety.vault-old' });
  });

  it('is the only rotation while it lasts, allows no upgrade, and cannot be undone in its last pass', async () => {
    const older = { ...shapeOf('stacked-3+1', 'bundle'), version: 'v1.35.4' };
    const sim = await runningCluster(older, 1);
    await passes(sim, older, 2);
    expect(codeOf(await onePass(sim, older))).toBe('rotate.not-ready');
    expect(codeOf(await onePass(sim, older, { keys: ['front-proxy-ca'] }))).toBe('rotate.not-ready');
    const newer = { ...older, version: 'v1.36.3' };
    become(sim, newer);
    expect(await keep(sim, newer)).toMatch(/^change\.kubernetes-version: keys of Kubernetes are being replaced/);
    become(sim, older);
    await onePass(sim, older, { ...all, onCall: () => sim.vault.keyRotation?.pass === 'drop' && sim.killOperators() });
    expect(codeOf(await onePass(sim, older, { ...all, undo: true }))).toBe('rotate.direction');
  });

  it('names Secrets with tokens of the old key, and has them filled again in the last pass', async () => {
    const sim = await runningCluster(stacked, 1);
    const header = Buffer.from(JSON.stringify({ kid: tokenKeyId(half(sim, 'service-account')) })).toString('base64url');
    const ref = { apiVersion: 'v1', kind: 'Secret', namespace: 'default', name: 'ci' };
    const secret = { apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/service-account-token' };
    present(sim)?.put(
      { ...secret, metadata: { namespace: 'default', name: 'ci' }, data: { token: btoa(`${header}.e30.x`) } },
      'somebody',
    );
    await passes(sim, stacked, 2);
    expect((await status(sim, stacked)).keyRotation?.leftBehind.map(({ message }) => message)).toEqual([
      'the last pass of the rotation will invalidate the old service account tokens, and write new ones into 1 Secret: default/ci',
    ]);
    await passes(sim, stacked, 1);
    expect(present(sim)?.find(ref)?.data).toEqual({});
  });

  it('is not taken back by a backup from before it: machines still join, and objects lose the old keys', async () => {
    const sim = await runningCluster(stacked, 1);

    const restores = new Restores(sim);
    await restores.save(sim.process(), stacked);

    await passes(sim, stacked, 3);
    expect(describeApplied(await sim.clock.drive(restores.run(sim.process(), stacked, policy)))).toBe('done');
    const grown = edited(stacked, { adds: 'worker' }) ?? stacked;
    expect(await keep(sim, stacked)).toBe('done');
    await sim.clock.advance(1_000);
    expect(sim.kube.staleClients()).toEqual([]);
    expect(stepsOf(sim).filter(({ kind }) => kind === 'former-keys-cleared')).toHaveLength(1);
    become(sim, grown);
    expect(await keep(sim, grown)).toBe('done');
    await expectSettled(sim, grown);
  });

  it('is known to be over in a backup from after it, so a restore on new machines restarts no pods', async () => {
    const sim = await runningCluster(stacked, 1);
    await passes(sim, stacked, 3);
    await using own = await backups();
    const file = await backUp(sim, stacked, own);
    sim.ending = true;
    for (const host of sim.machines.keys()) {
      sim.replace(host);
      sim.powerOn(host);
    }
    expect((await restoreAnew(sim, stacked, file, own))?.plan.result.ok).toBe(true);
    expect(await keep(sim, stacked)).toBe('done');
    expect(sim.kube.staleClients()).toEqual([]);
    // kubeadm init writes CoreDNS anew, so only a later restart would mark it.
    expect(JSON.stringify(present(sim)?.all('Deployment'))).not.toContain(RESTARTED_FOR);
  });

  it('comes to its end although it is killed after each step', async () => {
    const sim = await runningCluster(stacked, 1);
    const former = half(sim, 'kubernetes-ca');
    const finished = () => [...sim.journals.values()].flat().filter(({ type }) => type === 'step.finished').length;
    let runs = 0;
    for (; runs === 0 || sim.vault.keyRotation; runs += 1) {
      expect(runs).toBeLessThan(150);
      const before = finished();
      await onePass(sim, stacked, { ...all, onCall: () => finished() > before && sim.killOperators() });
      await sim.rest();
    }
    expect(runs).toBeGreaterThan(40);
    // The last run was killed before it told the machines of the end.
    expect(await keep(sim, stacked)).toBe('done');
    expect(half(sim, 'kubernetes-ca')).not.toContain(former);
    await expectSettled(sim, stacked);
  });

  it.each([0, 1, 2])('goes on by the same command when it is cut off after %i passes, or is undone', async (count) => {
    for (const at of [90, 170, 260, 380, 520]) {
      const sim = await runningCluster(stacked, at);
      await passes(sim, stacked, count);
      await onePass(sim, stacked, { ...all, cuts: [{ at, form: cutForms[at % cutForms.length] ?? 'not-run' }] });
      await sim.rest();
      const { keyRotation } = sim.vault;
      const undo = at % 20 === 0 && keyRotation && keyRotation.pass !== 'drop' ? { undo: true as const } : {};
      if (keyRotation || count === 0)
        expect(describeApplied(await rotate(sim, stacked, { ...all, ...undo })), `call ${at}`).toBe('done');
      await expectSettled(sim, stacked);
    }
  });
});
