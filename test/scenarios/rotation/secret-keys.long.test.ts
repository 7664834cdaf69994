import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import type { Subject } from '../../../src/operations/run/run.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { apply, codeOf, describeApplied } from '../sim/apply.ts';
import { type Backups, backUp, backups, restoreAnew } from '../sim/restore.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

const FILE = '/etc/kubernetes/secrets/keys.yaml';

let own: Backups;
beforeAll(async () => {
  own = await backups();
});
afterAll(() => own[Symbol.asyncDispose]());

function encrypting(shape: Shape): Subject {
  const { config, ...subject } = subjectOf(shape);
  const { controlPlane } = config.spec;
  if (controlPlane === undefined) throw new Error('there is no control plane');
  const apiServer = {
    ...controlPlane.apiServer,
    extraArgs: [{ name: 'encryption-provider-config', value: '/keys/keys.yaml' }],
    extraVolumes: [{ name: 'keys', hostPath: '/etc/kubernetes/secrets', mountPath: '/keys', readOnly: true }],
  };
  return { ...subject, config: { ...config, spec: { ...config.spec, controlPlane: { ...controlPlane, apiServer } } } };
}

const put = (sim: SimCluster, host: string, text: string): void =>
  sim.machines.get(hostId(host))?.putFile(FILE, text, '600', sim.clock.now().getTime() / 1000);
const held = (sim: SimCluster): readonly (string | undefined)[] =>
  [...sim.machines].filter(([host]) => host.startsWith('cp-')).map(([, { files }]) => files.get(FILE)?.content);

describe.each(['stacked-3+1', 'external-3+2+1'])('the keys that encrypt Secrets (%s)', (text) => {
  const shape = shapeOf(text, 'preinstalled');
  const subject = encrypting(shape);
  const applied = async (sim: SimCluster) => {
    const result = await sim.clock.drive(apply(sim.process(), shape, { subject }), 6 * 3_600_000);
    return result.is === 'failed' ? codeOf(result) : describeApplied(result);
  };

  it('are missed before anything is made', async () => {
    const sim = newCluster(shape, 1);
    expect(await applied(sim)).toBe('kube.secret-keys');
    expect(sim.vault.identity).toBeNull();
  });

  it('come from one control plane to the others, and to new machines after a restore', async () => {
    const sim = newCluster(shape, 1);
    put(sim, 'cp-0', 'first\n');
    expect(await applied(sim)).toBe('done');
    expect(new Set(held(sim))).toEqual(new Set(['first\n']));
    await sim.clock.advance(20_000);
    expect(await applied(sim)).toBe('nothing-to-do');

    for (const host of ['cp-0', 'cp-1']) put(sim, host, 'second\n');
    expect(await applied(sim)).toBe('done');
    sim.startClients();
    await sim.clock.advance(4_000);
    const file = await backUp(sim, shape, own);

    sim.ending = true;
    sim.stopClients();
    for (const host of sim.machines.keys()) {
      sim.replace(host);
      sim.powerOn(host);
    }
    expect(new Set(held(sim))).toEqual(new Set([undefined]));
    expect((await restoreAnew(sim, shape, file, own, subject))?.plan.result.ok).toBe(true);
    // A worker joins when the API no longer takes the old one for alive.
    for (let tries = 0; tries < 5 && (await applied(sim)) !== 'nothing-to-do'; tries += 1)
      await sim.clock.advance(20_000);
    expect(await applied(sim)).toBe('nothing-to-do');
    expect(new Set(held(sim))).toEqual(new Set(['second\n']));
  });
});
