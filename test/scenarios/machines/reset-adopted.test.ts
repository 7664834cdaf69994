import { expect, it } from 'vitest';
import { paths } from '../../../src/desired/paths.ts';
import { hostId } from '../../../src/model/ids.ts';
import { hasMark } from '../../../src/model/mark.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import { unitOf } from '../../../src/testing/sim/systemd.ts';
import { describeApplied } from '../sim/apply.ts';
import { applyOnce } from '../sim/changing.ts';
import { founded } from '../sim/founded.ts';
import { reset, shownReset } from '../sim/reset.ts';
import { type Shape, shapeOf, subjectOf } from '../sim/world.ts';

/** Returns a cluster whose vault says that it was adopted. The files outside keelson's directories belong to somebody else, and a change is a violation. */
async function adopted(shape: Shape, hosts: RegExp = /./): Promise<SimCluster> {
  const sim = await founded(shape, 1);
  if (sim.vault.identity === null) throw new Error('no vault');
  sim.vault.identity = { ...sim.vault.identity, adopted: { at: '2026-01-01T00:00:00.000Z' } };
  for (const machine of [...sim.machines.values()].filter(({ id }) => hosts.test(id))) {
    for (const path of [paths.nodeSysctls, paths.nodeModules, paths.kubeletEnvironment]) machine.remove(path);
    const found = new Map(machine.foreign);
    for (const [path, { content, mode }] of machine.files) {
      if (path.startsWith('/etc/keelson/') || !/\.(?:service|conf|toml)$|\/bin\/./.test(path)) continue;
      if (path.startsWith('/etc/kubernetes/')) continue;
      const theirs = hasMark(content) ? content.slice(content.indexOf('\n') + 1) : content;
      if (theirs !== content) machine.putFile(path, theirs, mode, 0);
      found.set(path, theirs);
    }
    Object.assign(machine, { foreign: found });
  }
  return sim;
}

/** Returns what is left of the cluster on a machine, and whether its containerd still runs. */
function left(sim: SimCluster, name: string): readonly string[] {
  const machine = sim.machines.get(hostId(name));
  if (machine === undefined) throw new Error(`no machine ${name}`);
  return [
    ...[...machine.files.keys()].filter((path) => /^\/(?:etc\/(?:kubernetes|keelson)|var\/lib\/etcd)\/./.test(path)),
    `containerd is ${unitOf(machine, 'containerd.service').state}`,
  ];
}

it.each(['stacked-1+1', 'external-1+1+1'])(
  'a reset of an adopted %s points to keelson release, deletes the cluster, and keeps the software',
  async (text) => {
    const shape = shapeOf(text, 'preinstalled');
    const sim = await adopted(shape);
    const { warnings } = await sim.clock.drive(shownReset(sim.process(), subjectOf(shape)));
    expect(warnings).toContainEqual(
      expect.objectContaining({
        code: 'reset.adopted',
        message: expect.stringContaining('lab is older than keelson, which adopted it on 2026-01-01'),
        action: expect.stringContaining('keelson release'),
      }),
    );
    expect(describeApplied(await sim.clock.drive(reset(sim.process(), subjectOf(shape))))).toBe('done');
    for (const id of sim.machines.keys()) expect(left(sim, id)).toEqual(['containerd is active']);
    expect(sim.check()).toEqual([]);
  },
);

it.each(['cp-3', 'worker-0'])(
  'the adopted machine %s leaves without its keys, and keeps its software',
  async (name) => {
    const sim = await adopted(shapeOf('stacked-4+1', 'preinstalled'), new RegExp(name));
    expect(await applyOnce(sim, shapeOf(`stacked-4+1-${name}`, 'preinstalled'))).toBe('done');
    expect([...left(sim, name), ...sim.check()]).toEqual(['containerd is active']);
  },
);
