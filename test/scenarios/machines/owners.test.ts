import { describe, expect, it } from 'vitest';
import { hostId } from '../../../src/model/ids.ts';
import { checkCluster } from '../../../src/operations/check.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { control } from '../../../src/testing/sim/systemd.ts';
import { installPackage } from '../../../src/testing/sim/write-handlers.ts';
import { apply, codeOf, describeApplied, planOf } from '../sim/apply.ts';
import { founded } from '../sim/founded.ts';
import { reset, shownReset } from '../sim/reset.ts';
import { newCluster, type Shape, shapeOf, subjectOf } from '../sim/world.ts';

// Tests that keelson names and refuses whatever it has not made, and leaves it as it is.

const HOUR = 3_600_000;
const HAPROXY = '/etc/haproxy/haproxy.cfg';
const KEEPALIVED = '/etc/keepalived/keepalived.conf';

function machine(sim: SimCluster, name: string): SimMachine {
  const found = sim.machines.get(hostId(name));
  if (found === undefined) throw new Error(`no machine ${name}`);
  return found;
}

/** Expects check, plan and apply to refuse with the same code, and to change no file. */
async function expectRefused(sim: SimCluster, shape: Shape, code: string, names: string): Promise<void> {
  const before = sim.fingerprint();
  const { findings } = await sim.clock.drive(
    checkCluster(subjectOf(shape), sim.process().ports, new AbortController().signal, { quick: true }),
  );
  const checked = findings.filter((found) => found.code === code);
  expect(checked.map(({ severity }) => severity)).toEqual(['error']);
  expect(checked[0]?.message).toContain(names);
  expect(checked[0]?.action).toBeTruthy();
  const planned = await planOf(sim, shape);
  expect('refusals' in planned && planned.refusals.map((refusal) => refusal.code)).toEqual([code]);
  expect(codeOf(await sim.clock.drive(apply(sim.process(), shape)))).toBe(code);
  expect(sim.fingerprint()).toBe(before);
}

describe('somebody’s load balancer', () => {
  const now = 0;
  const cases: readonly [string, (m: SimMachine) => void, string][] = [
    [
      'a keepalived that includes what it serves',
      (m) => m.putFile(KEEPALIVED, 'include /etc/keepalived/conf.d/*.conf\n', '644', now),
      KEEPALIVED,
    ],
    [
      'a haproxy with another -f in /etc/default',
      (m) => {
        m.putFile('/srv/web.cfg', 'listen web\n  bind :80\n', '644', now);
        m.putFile('/etc/default/haproxy', 'EXTRAOPTS="-f /srv/web.cfg"\n', '644', now);
        m.putFile('/usr/lib/systemd/system/haproxy.service', unit(`-f ${HAPROXY} $EXTRAOPTS`), '644', now);
      },
      '/srv/web.cfg',
    ],
    [
      'a haproxy with a directory of files by a drop-in',
      (m) => {
        m.putFile('/etc/haproxy/conf.d/web.cfg', 'listen web\n  bind :80\n', '644', now);
        const dropIn = unit(`-f ${HAPROXY} -f /etc/haproxy/conf.d`).replace('ExecStart', 'ExecStart=\nExecStart');
        m.putFile('/etc/systemd/system/haproxy.service.d/more.conf', dropIn, '644', now);
      },
      '/etc/haproxy/conf.d/web.cfg',
    ],
    [
      'a configuration that is a symbolic link',
      (m) => m.putFile(KEEPALIVED, '/srv/keepalived.conf', '777', now, { type: 'symlink' }),
      '/srv/keepalived.conf',
    ],
  ];
  const unit = (args: string): string => `[Service]\nExecStart=/usr/bin/haproxy ${args}\n`;

  describe.each(['services', 'pods'])('where keelson’s would run as %s', (kind) => {
    const shape = shapeOf(`stacked-3+1@${kind}`, 'preinstalled');

    it.each(cases)('%s is refused', async (_what, change, names) => {
      const sim = newCluster(shape, 1);
      const one = machine(sim, 'cp-1');
      change(one);
      control(one, 'daemon-reload', '', 0);
      await expectRefused(sim, shape, 'load-balancer.foreign', names);
    });
  });

  it('is served on when the cluster goes: its service would have to be stopped', async () => {
    const shape = shapeOf('stacked-1+1@services', 'preinstalled');
    const sim = await founded(shape, 1);
    sim.ending = true;
    const one = machine(sim, 'cp-0');
    one.putFile('/srv/web.cfg', 'listen web\n', '644', 0);
    one.putFile('/usr/lib/systemd/system/haproxy.service', unit(`-f ${HAPROXY} -f /srv/web.cfg`), '644', 0);
    control(one, 'daemon-reload', '', 0);
    // A running cluster goes on with the foreign file: its plan is empty.
    expect(await planOf(sim, shape)).toMatchObject({ plan: { steps: [] } });
    const before = sim.fingerprint();
    const { refusals } = await sim.clock.drive(shownReset(sim.process(), subjectOf(shape)));
    expect(refusals.map(({ code, message }) => [code, message.split(' ')[0]])).toEqual([
      ['load-balancer.foreign', '/srv/web.cfg'],
    ]);
    expect(sim.fingerprint()).toBe(before);
    one.remove('/srv/web.cfg');
    one.putFile('/usr/lib/systemd/system/haproxy.service', unit(`-f ${HAPROXY}`), '644', 0);
    control(one, 'daemon-reload', '', 0);
    expect(describeApplied(await sim.clock.drive(reset(sim.process(), subjectOf(shape)), 6 * HOUR))).toBe('done');
  });
});

describe('somebody’s containerd', () => {
  const shape: Shape = { members: 1, source: 'bundle' };
  const program = { name: 'containerd', version: '2.0.0' };
  const cases: readonly [string, (m: SimMachine) => void, string][] = [
    [
      'from its own release, with a unit of its own',
      (m) => {
        m.putFile('/usr/local/bin/containerd', 'theirs', '755', 0, { program });
        m.putFile(
          '/etc/systemd/system/containerd.service',
          '[Service]\nExecStart=/usr/local/bin/containerd\n',
          '644',
          0,
        );
        control(m, 'daemon-reload', '', 0);
        control(m, 'start', 'containerd.service', 0);
      },
      'containerd.service',
    ],
    ['that came with Docker', (m) => installPackage(m, 'containerd', '1.7.27', 0), 'containerd.service'],
    [
      'of which only the state is left',
      (m) => m.putFile('/var/lib/containerd/io.containerd.content.v1.content/blobs/x', 'theirs', '644', 0),
      '/var/lib/containerd',
    ],
    ['’s runc', (m) => m.putFile('/usr/local/sbin/runc', 'theirs', '755', 0), '/usr/local/sbin/runc'],
  ];

  it.each(cases)('%s is refused where a bundle would take its place', async (_what, change, names) => {
    const sim = newCluster(shape, 1);
    change(machine(sim, 'etcd-0'));
    await expectRefused(sim, shape, 'software.foreign', names);
  });

  it('is not what somebody has placed from the same bundle', async () => {
    const sim = newCluster(shape, 1);
    const { software } = subjectOf(shape);
    if (software.source !== 'bundle') throw new Error('no bundle');
    for (const { install, sha256 } of software.bundle.manifest.files)
      machine(sim, 'etcd-0').putFile(install, '', '755', 0, {
        sha256,
        ...machine(sim, 'etcd-0').artefacts.get(sha256),
      });
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
  });

  it('is looked for again by a reset after one that was cut short, and after another apply', async () => {
    const sim = await founded(shape, 1);
    const one = machine(sim, 'etcd-0');
    one.makeDirectory('/var/lib/keelson/containerd-seen', '700', 0);
    expect(describeApplied(await sim.clock.drive(apply(sim.process(), shape)))).toBe('done');
    expect(one.files.has('/var/lib/keelson/containerd-seen')).toBe(false);
  });

  it('may be in keelson’s one: a reset does not go on before it can look', async () => {
    const sim = await founded(shape, 1);
    sim.ending = true;
    const one = machine(sim, 'etcd-0');
    control(one, 'stop', 'containerd.service', 0);
    const before = [...one.files.keys()];
    const clear = () => sim.clock.drive(reset(sim.process(), subjectOf(shape)), 6 * HOUR);
    const ended = await clear();
    expect(describeApplied(ended)).toContain('reset.foreign-containers: keelson cannot tell whose containers');
    expect([...one.files.keys()]).toEqual(before);
    control(one, 'start', 'containerd.service', 0);
    expect(describeApplied(await clear())).toBe('done');
  });
});
