import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { underSetLoad } from './etcd-set-load.ts';
import { company, createSet, createSetNodes, type TestSet } from './etcd-sets.ts';
import type { TestCluster } from './harness.ts';
import { ended } from './keelson-process.ts';
import { kubectl } from './nodes.ts';

const pods = ['etcd-0', 'etcd-1', 'etcd-2'];

describe('an etcd on Kubernetes', () => {
  let cluster: TestCluster;
  let set: TestSet;
  beforeAll(async () => {
    cluster = await createSetNodes('e2e-set-faults');
    set = await createSet(cluster, 'etcd');
    await set.keelsonEnds(0, ['apply', '--yes']);
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const idle = () => set.keelsonEnds(0, ['plan', '--detailed-exitcode']);

  it('one person at a time changes it, and the other one hears who does', async () => {
    set.edit((spec) => {
      spec.extraArgs = [{ name: 'snapshot-count', value: '6000' }];
    });
    const first = set.start(['apply', '--yes', '-o', 'json'], (line) => {
      if (line.includes('"step.started"')) first.kill('SIGSTOP');
    });
    await expect.poll(async () => (await set.document(0, ['lock'])).holder?.pid, { timeout: 60_000 }).toBe(first.pid);
    const second = await set.keelsonEnds(4, ['apply', '--yes']);
    expect(second.stderr).toMatch(/lock\.held.*\S+@\S+ runs apply/s);
    // The process is permanently lost, and its lock is taken over.
    first.kill('SIGKILL');
    await first.done;
    await set.keelsonEnds(0, ['apply', '--yes']);
    await idle();
  });

  it('another one in the same namespace is founded by an apply that is killed after every step, and removed', async () => {
    const other = await createSet(cluster, 'other', { tls: { clients: false, peers: false } });
    expect(await other.applyKilledAgainAndAgain()).toBeGreaterThan(3);
    await other.keelsonEnds(0, ['plan', '--detailed-exitcode']);
    await other.keelsonEnds(0, ['status']);
    const listed = await ctl('exec', 'other-0', '--', 'etcdctl', 'member', 'list');
    expect(listed.trim().split('\n')).toHaveLength(3);
    await other.keelsonEnds(0, ['reset', '--confirm', 'other']);
    const left = await ctl('get', 'all,pvc,cm,secrets,pdb,netpol', '-o', 'name');
    expect(left).not.toContain('/other');
    expect(left).toContain('pod/etcd-0');
  });

  it.each([
    ['off', false],
    ['on', true],
  ])('TLS is switched %s, and a client writes all the time', async (what, isOn) => {
    set.edit((spec) => {
      spec.tls = { clients: isOn, peers: isOn };
    });
    await underSetLoad(cluster, set, `tls-${what}`, () => set.keelsonEnds(0, ['apply', '--yes']));
    const scheme = isOn ? 'https' : 'http';
    const members = await ctl('exec', 'etcd-0', '--', 'etcdctl', 'member', 'list');
    for (const pod of pods) expect(members).toContain(`started, ${pod}, ${scheme}://${pod}.etcd:2380, ${scheme}://`);
  });

  it('another issuer takes over the certificates, and a client writes all the time', async () => {
    const machine = cluster.machine('cp-0');
    await machine.writeFile('/root/company.yaml', company);
    await ctl('apply', '-f', '/root/company.yaml');
    set.edit((spec) => {
      spec.tls = { issuer: { kind: 'Issuer', name: 'company' } };
    });
    await underSetLoad(cluster, set, 'issuer', () => set.keelsonEnds(0, ['apply', '--yes']));
    const caOf = (secret: string) => ctl('get', 'secret', secret, '-o', 'jsonpath={.data.ca\\.crt}');
    expect(await caOf('etcd-server-tls')).toBe(await caOf('company'));
    expect(await ctl('get', 'cm,certificates,secrets', '-o', 'name')).not.toMatch(/etcd-(?:ca|other|trust)/);
  });

  it('a member whose node is permanently lost is replaced, by whoever may see that', async () => {
    const placed = await ctl(
      'get',
      'pods',
      '-o',
      'jsonpath={range .items[*]}{.metadata.name} {.spec.nodeName}{"\\n"}{end}',
    );
    const pod = pods.find((name) => placed.includes(`${name} worker-1`));
    const user = '--serviceaccount=default:etcd-keelson';
    await underSetLoad(cluster, set, 'node', async () => {
      await cluster.machine('worker-1').powerOff();
      await ctl('delete', 'node', 'worker-1');
      const told = async () => (await set.start(['status']).done).stdout;
      await expect
        .poll(told, { timeout: 180_000, interval: 2_000 })
        .toContain('you have no permission to read nodes or volumes');
      await ctl('create', 'clusterrolebinding', 'etcd-nodes', '--clusterrole=default-etcd-keelson', user);
      expect((await set.keelsonEnds(0, ['plan'])).stdout).toContain(`replace ${pod}, whose node is gone`);
      // Another node comes, under the same name.
      const applied = set.start(['apply', '--yes']);
      await cluster.machine('worker-1').boot();
      ended(await applied.done, 0);
    });
  });

  it('when all volumes are lost nothing is founded in its place', async () => {
    await ctl('delete', 'statefulset', 'etcd');
    await ctl('delete', 'pvc', ...pods.map((pod) => `etcd-data-${pod}`));
    const refused = await set.keelsonEnds(5, ['apply', '--yes']);
    expect(refused.stderr).toContain('set.volumes-gone');
    expect(await ctl('get', 'pods', '-o', 'name')).not.toContain('pod/etcd-');
  });
});
