import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { createLab, type Lab, type Machine } from '../../lab/index.ts';
import { BUILD_MS, useUutils } from '../../lab/uutils.ts';
import { dnsQuestion } from '../../src/model/dns.ts';
import { podReach } from '../../src/ports/commands/node/service-reach.ts';
import { newCluster } from '../scenarios/sim/world.ts';
import { playedCases } from './handler-cases.ts';
import { realSubject, simulatedSubject } from './handler-subject.ts';

// The cases of handlers.e2e.test.ts, with the tools of Ubuntu 26.04. Their build is why this is a release test.
const shape = { members: 1, source: 'preinstalled', version: defaultKubernetesVersion } as const;

describe('a machine with uutils', () => {
  let lab: Lab;
  let machine: Machine;
  beforeAll(async () => {
    const { dir } = await ensureBundle();
    lab = await createLab({
      name: 'e2e-uutils',
      machines: [{ name: 'etcd-0' }],
      software: 'preinstalled',
      bundle: dir,
    });
    machine = lab.machine('etcd-0');
    await useUutils(machine);
    expect((await machine.exec(['stat', '--version'])).stdout).toContain('uutils');
  }, BUILD_MS);
  afterAll(() => lab?.down());

  it.each(playedCases)('answers as the simulation does: %s', async (_name, { play }) => {
    const real = await play(realSubject(machine));
    expect(await play(simulatedSubject(newCluster(shape, 1), 'etcd-0'))).toEqual(real);
  });

  it('sends a pod’s DNS query as one datagram', async () => {
    // The unit stands in for a pod: its cgroup has the uid, and it has a network of its own.
    const server = `ip link set lo up; exec systemd-socket-activate --datagram -l 127.0.0.1:53 sh -c 'dd bs=512 count=1 of=/run/query <&3; sleep 60'`;
    await machine.exec(['systemd-run', '--unit=pod0123abcd', 'unshare', '--net', 'sh', '-c', server]);
    const name = 'kubernetes.default.svc.cluster.local';
    const arrived = async (): Promise<string> => {
      await machine.exec([...podReach({ name, dns: '127.0.0.1', pod: '0123abcd' }).argv], { allowFailure: true });
      return (await machine.exec(['base64', '-w0', '/run/query'], { allowFailure: true })).stdout;
    };
    await expect.poll(arrived).toBe(Buffer.from(dnsQuestion(name).slice(2)).toString('base64'));
  });
});
