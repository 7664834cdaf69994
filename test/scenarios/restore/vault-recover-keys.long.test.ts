import { describe, expect, it } from 'vitest';
import { clusterKeyFiles } from '../../../src/desired/cluster-keys.ts';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { tokenKeyId } from '../../../src/model/token-key.ts';
import { certificatesIn, publicHalvesIn } from '../../../src/model/trusted.ts';
import { chainsTo } from '../../../src/model/x509.ts';
import { type ClusterKeyName, clusterKeyNames } from '../../../src/ports/vault.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { checkMade } from '../../../src/testing/sim/invariants.ts';
import { KUBELET_CERTIFICATE } from '../../../src/testing/sim/kubelet.ts';
import { emptyVault } from '../../../src/testing/sim/vault.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { runningCluster } from '../sim/founded.ts';
import { recover } from '../sim/recovering.ts';
import { notOf, onePass, rotate } from '../sim/rotation.ts';
import { present } from '../sim/versions.ts';
import { shapeOf } from '../sim/world.ts';

const stacked = shapeOf('stacked-3+1', 'preinstalled');
const all = { keys: clusterKeyNames };
const SERVED = `${paths.pkiDirectory}/apiserver.crt`;

const textOn = (sim: SimCluster, host: string, path: string): string =>
  sim.machines.get(hostId(host))?.files.get(path)?.content ?? '';
const signer = ({ vault }: SimCluster, name: ClusterKeyName): string =>
  publicHalvesIn(vault.clusterKeys.get(name)?.public ?? '')[0] ?? '';
const serves = (sim: SimCluster, host: string): boolean =>
  chainsTo(textOn(sim, host, SERVED), signer(sim, 'kubernetes-ca'));
const keep = async (sim: SimCluster) => describeApplied(await sim.clock.drive(apply(sim.process(), stacked)));

/** Runs a pass until `isThere` holds, and ends the operator's process then. */
async function cutOff(
  sim: SimCluster,
  wanted: Parameters<typeof onePass>[2],
  isThere: () => boolean,
  shape = stacked,
): Promise<void> {
  const applied = await onePass(sim, shape, { ...wanted, onCall: () => isThere() && sim.killOperators() });
  expect(applied.is).not.toBe('done');
  await sim.rest();
}

async function expectSettled(sim: SimCluster): Promise<void> {
  await sim.clock.advance(20_000);
  expect(sim.vault.keyRotation ?? null).toBeNull();
  const ca = signer(sim, 'kubernetes-ca');
  for (const host of ['cp-0', 'cp-1', 'cp-2', 'worker-0']) expect(textOn(sim, host, paths.kubernetesCa), host).toBe(ca);
  expect([...checkMade(sim), ...sim.check()]).toEqual([]);
  expect(await keep(sim)).toBe('nothing-to-do');
}

describe('a vault that is lost in the second pass of a rotation of Kubernetes’ keys', () => {
  const isIssuing = (sim: SimCluster) => sim.vault.keyRotation?.pass === 'issue';
  const hasKeys = (sim: SimCluster) =>
    ['cp-0', 'cp-1', 'cp-2'].every((host) =>
      textOn(sim, host, paths.kubernetesCa).startsWith(signer(sim, 'kubernetes-ca')),
    );
  const moments = [
    { when: 'a control plane still has the old keys', isThere: hasKeys, behind: ['cp-2'], crossSigns: true },
    { when: 'all have the new keys, and none serves with them', isThere: hasKeys, behind: [], crossSigns: false },
    { when: 'two serve with them', isThere: (sim: SimCluster) => serves(sim, 'cp-1'), behind: [], crossSigns: true },
    {
      when: 'only the kubelets are left',
      isThere: (sim: SimCluster) => serves(sim, 'cp-2'),
      behind: [],
      crossSigns: true,
    },
  ];

  it.each(moments)('comes back with the rotation when $when', async ({ isThere, behind, crossSigns }) => {
    const sim = await runningCluster(stacked, 1);
    const former = signer(sim, 'kubernetes-ca');
    await onePass(sim, stacked, all);
    const shared = [paths.keyRotation, ...clusterKeyFiles.flatMap((file) => [file.public, file.key])];
    const before = behind.flatMap((host) => shared.map((path) => ({ host, path, content: textOn(sim, host, path) })));
    await cutOff(sim, all, () => isIssuing(sim) && isThere(sim));
    // The control planes get their keys at the same time, and one of them may be slower.
    for (const { host, path, content } of before) sim.machines.get(hostId(host))?.alter(path, { content });
    const next = clusterKeyNames.map((name) => signer(sim, name));
    sim.vault = emptyVault();
    expect(await recover(sim, stacked)).toMatchObject({
      findings: [
        {
          code: 'recover.rotation',
          action: expect.stringMatching(crossSigns ? /until it finishes\.$/ : /new kubeconfigs/),
        },
      ],
      resume: 'keelson rotate kubernetes-ca front-proxy-ca service-account-key',
    });
    expect(codeOf(await onePass(sim, stacked, { ...all, undo: true }))).toBe('rotate.direction');
    expect(await keep(sim)).toBe('done');
    expect(sim.check()).toEqual([]);
    expect(textOn(sim, 'cp-0', paths.kubernetesCa)).toContain(former);
    const [, ...chain] = certificatesIn(textOn(sim, 'cp-2', SERVED));
    expect(chain.some((one) => one !== former && chainsTo(one, former))).toBe(crossSigns);
    expect(describeApplied(await rotate(sim, stacked, all))).toBe('done');
    await expectSettled(sim);
    expect(clusterKeyNames.map((name) => signer(sim, name))).toEqual(next);
    expect(chainsTo(textOn(sim, 'worker-0', KUBELET_CERTIFICATE), signer(sim, 'kubernetes-ca'))).toBe(true);
  });

  it('gives pods and Secrets tokens of the new key', async () => {
    const sim = await runningCluster(stacked, 1);
    const only = { keys: ['service-account'], stolen: true } as const;
    const header = Buffer.from(JSON.stringify({ kid: tokenKeyId(signer(sim, 'service-account')) })).toString(
      'base64url',
    );
    const [kind, metadata] = [
      { apiVersion: 'v1', kind: 'Secret' },
      { namespace: 'default', name: 'ci' },
    ];
    const data = { token: btoa(`${header}.e30.x`) };
    present(sim)?.put({ ...kind, type: 'kubernetes.io/service-account-token', metadata, data }, 'somebody');
    await onePass(sim, stacked, only);
    const isPlaced = () =>
      textOn(sim, 'cp-2', `${paths.pkiDirectory}/sa.pub`).startsWith(signer(sim, 'service-account'));
    await cutOff(sim, only, () => isIssuing(sim) && isPlaced());
    sim.vault = emptyVault();
    expect(await recover(sim, stacked)).toMatchObject({ resume: 'keelson rotate service-account-key --stolen' });
    expect(JSON.stringify(await planOf(sim, stacked)).match(/it gets new tokens for its pods/g)).toHaveLength(4);
    expect(describeApplied(await rotate(sim, stacked, only))).toBe('done');
    await expectSettled(sim);
    expect(present(sim)?.find({ ...kind, ...metadata })?.data).toEqual({});
  });

  it('lets an external etcd get its new CA first', async () => {
    const external = shapeOf('external-3+2+1', 'preinstalled');
    const sim = await runningCluster(external, 1);
    await onePass(sim, external, all);
    await cutOff(sim, all, () => isIssuing(sim) && serves(sim, 'cp-0'), external);
    sim.vault = emptyVault();
    const findings = [{ code: 'recover.ca-replaced' }, { code: 'recover.rotation' }];
    expect(await recover(sim, external)).toMatchObject({ findings });
    expect(codeOf(await onePass(sim, external, all))).toBe('rotate.not-ready');
    for (const _pass of [1, 2, 3]) expect(describeApplied(await onePass(sim, external))).toBe('done');
    expect(describeApplied(await rotate(sim, external, all))).toBe('done');
    await sim.clock.advance(20_000);
    expect(notOf(sim, sim.vault.ca?.certificate ?? '')).toEqual([]);
    expect(await planOf(sim, external)).toMatchObject({ plan: { steps: [] } });
  });

  it('goes on with the way back', async () => {
    const sim = await runningCluster(stacked, 1);
    const former = clusterKeyNames.map((name) => signer(sim, name));
    for (const _pass of [1, 2]) await onePass(sim, stacked, all);
    const back = { ...all, undo: true as const };
    await cutOff(sim, back, () => sim.vault.keyRotation?.back === true && serves(sim, 'cp-0'));
    sim.vault = emptyVault();
    expect(await recover(sim, stacked)).toMatchObject({ resume: expect.stringMatching(/ --undo$/) });
    expect(describeApplied(await rotate(sim, stacked, back))).toBe('done');
    await expectSettled(sim);
    expect(clusterKeyNames.map((name) => signer(sim, name))).toEqual(former);
  });
});

it('a vault that is recovered before any ca.crt has the second CA does not count as old', async () => {
  const sim = await runningCluster(stacked, 1);
  await sim.clock.advance(60_000);
  await cutOff(sim, { keys: ['kubernetes-ca'] }, () => textOn(sim, 'cp-0', paths.keyRotation) !== '');
  expect(certificatesIn(textOn(sim, 'cp-0', paths.kubernetesCa))).toHaveLength(1);
  const { inventory } = sim.vault;
  sim.vault = emptyVault();
  expect(await recover(sim, stacked, { remains: { inventory } })).toMatchObject({
    next: { steps: expect.any(Number) },
  });
  expect(await keep(sim)).toBe('done');
  await expectSettled(sim);
});
