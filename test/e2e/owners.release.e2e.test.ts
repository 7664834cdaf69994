import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import type { Machine } from '../../lab/index.ts';
import { createTestCluster, type TestCluster } from './harness.ts';
import { expectUnchanged } from './machine-state.ts';
import { createNodes, withVirtualIp } from './nodes.ts';

// Tests machines that somebody else uses. keelson names what it has not made, and leaves it as it was.

const SITE = '/etc/haproxy/sites/web.cfg';
const site = `defaults
  mode http
  timeout connect 1s
  timeout client 1s
  timeout server 1s
frontend web
  bind :8081
  http-request return status 200 content-type text/plain string theirs
`;

async function sh(machine: Machine, text: string): Promise<string> {
  return (await machine.exec(['sh', '-c', text], { allowFailure: true })).stdout.trim();
}

/** Makes haproxy serve a site from a directory of its own. Its usual file stays as the package brought it. */
async function serveSite(machine: Machine): Promise<void> {
  await machine.writeFile(SITE, site);
  const options = `EXTRAOPTS="-S /run/haproxy-master.sock -f ${SITE.replace(/\/[^/]*$/, '')}"\n`;
  await machine.writeFile('/etc/default/haproxy', options);
  await machine.exec(['systemctl', 'restart', 'haproxy']);
  expect(await answer(machine)).toBe('theirs');
}

function answer(machine: Machine): Promise<string> {
  return sh(machine, 'curl -s --max-time 3 http://127.0.0.1:8081/');
}

/** Expects check, plan and apply to refuse, and each of them to name the code and the thing. */
async function expectRefused(cluster: TestCluster, code: string, names: string): Promise<void> {
  await expectUnchanged(cluster.machines(), async () => {
    const checked = await cluster.keelson(['check']);
    expect(checked.exitCode).not.toBe(0);
    const ran = [checked, await cluster.keelsonEnds(5, ['plan']), await cluster.keelsonEnds(5, ['apply', '--yes'])].map(
      ({ stdout, stderr }) => `${stdout}${stderr}`,
    );
    for (const output of ran) {
      expect(output).toContain(code);
      expect(output.replace(/\s+/g, ' ')).toContain(names);
    }
  });
}

describe('a control plane to be, whose haproxy and keepalived serve somebody', () => {
  let cluster: TestCluster;
  let theirs = '';
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'owners-balancer',
      machines: [{ name: 'cp-0' }],
      config: (file, lab) => {
        theirs = withVirtualIp(file, lab).replace(/\d+$/, '210');
      },
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  const machine = () => cluster.machine('cp-0');

  it.each(['service', 'static-pod'])(
    'keeps its sites, which a directory holds, where keelson’s would run as %s',
    async (runAs) => {
      cluster.editConfig((file) => {
        file.spec.controlPlane.loadBalancer.runAs = runAs;
      });
      await serveSite(machine());
      const pid = await sh(machine(), 'systemctl show -P MainPID haproxy');
      await expectRefused(cluster, 'load-balancer.foreign', `${SITE} on cp-0 is not from keelson`);
      expect([await answer(machine()), await sh(machine(), 'systemctl show -P MainPID haproxy')]).toEqual([
        'theirs',
        pid,
      ]);
      await sh(machine(), 'systemctl stop haproxy; rm -r /etc/haproxy/sites; : >/etc/default/haproxy');
    },
  );

  it('keeps an address that an included file names, and one behind a symbolic link', async () => {
    const config = '/etc/keepalived/keepalived.conf';
    const group = `vrrp_instance theirs {\n state MASTER\n interface host0\n virtual_router_id 77\n priority 200\n advert_int 1\n virtual_ipaddress {\n  ${theirs}/24\n }\n}\n`;
    const holds = () => sh(machine(), `ip -o addr show to ${theirs} | grep -c host0`);
    await machine().writeFile('/etc/keepalived/groups/theirs.conf', group);
    for (const place of [
      `echo 'include /etc/keepalived/groups/*.conf' >${config}`,
      `ln -sf groups/theirs.conf ${config}`,
    ]) {
      await sh(machine(), `${place}; systemctl restart keepalived`);
      await expect.poll(holds, { timeout: 20_000 }).toBe('1');
      await expectRefused(cluster, 'load-balancer.foreign', `${config} on cp-0 is not from keelson`);
      expect(await holds()).toBe('1');
    }
    await sh(machine(), `systemctl stop keepalived; rm -r ${config} /etc/keepalived/groups`);
  });

  it('is anybody’s when it is as its packages bring it', async () => {
    await cluster.keelsonEnds(0, ['plan']);
  });
});

describe('a machine with a containerd and a haproxy of somebody’s', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    const bundle = (await ensureBundle()).dir;
    cluster = await createTestCluster({
      name: 'owners-containerd',
      machines: [{ name: 'etcd-0' }],
      config: (file) => {
        file.spec.software = { source: 'bundle', bundle };
      },
    });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const pause = await sh(machine(), 'ctr -n k8s.io images ls -q | grep pause: | head -n 1');
    await machine().exec([
      'sh',
      '-euc',
      `ctr -n k8s.io images export /tmp/pause.tar "$0"; ctr -n default images import /tmp/pause.tar; rm /tmp/pause.tar
      ctr -n default run -d "$0" theirs`,
      pause,
    ]);
    await serveSite(machine());
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  const machine = () => cluster.machine('etcd-0');

  /** Returns the foreign processes with their start times, the images, and checksums of the configuration and of containerd's content. */
  const theirs = () =>
    sh(
      machine(),
      `ctr -n default tasks ls; ctr -n default images ls; ctr -n default snapshots ls
      for p in $(ctr -n default tasks ls | awk 'NR > 1 {print $2}') $(pidof haproxy containerd); do cut -d' ' -f1,2,22 /proc/$p/stat; done
      find /etc/haproxy /etc/default/haproxy /etc/containerd -type f -exec sha256sum {} + | sort
      find /var/lib/containerd/io.containerd.content.v1.content/blobs -type f | sort | xargs sha256sum | sha256sum`,
    );

  it('is not given the bundle’s, whether it runs or not', async () => {
    const before = await theirs();
    expect(before).toContain('theirs');
    await expectRefused(cluster, 'software.foreign', 'keelson has not installed the containerd on etcd-0');
    expect(await theirs()).toBe(before);
    await machine().exec(['systemctl', 'stop', 'containerd']);
    await expectRefused(cluster, 'software.foreign', 'keelson has not installed the containerd on etcd-0');
    await machine().exec(['systemctl', 'start', 'containerd']);
  });

  it('can share them with a cluster, and has them as they were when that is gone', async () => {
    cluster.editConfig((file) => {
      file.spec.software = { source: 'preinstalled' };
    });
    const before = await theirs();
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await theirs()).toBe(before);
    expect(await answer(machine())).toBe('theirs');
    expect(await sh(machine(), 'ctr -n k8s.io containers ls -q; pgrep -x etcd')).toBe('');
  });
});

describe('keelson’s own containerd, in which somebody keeps an image', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createTestCluster({ name: 'owners-image', source: 'bundle', machines: [{ name: 'etcd-0' }] });
    await cluster.install();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());
  const machine = () => cluster.machine('etcd-0');

  it('stays until the image is gone, and until it can be asked', async () => {
    const pause = await sh(machine(), 'ctr -n k8s.io images ls -q | grep pause: | head -n 1');
    const copy = `ctr -n k8s.io images export /tmp/pause.tar "$0"; ctr -n default images import /tmp/pause.tar; rm /tmp/pause.tar`;
    await machine().exec(['sh', '-euc', copy, pause]);
    const refused = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']);
    expect(refused.stderr).toContain(`default/${pause}`);
    await machine().exec(['ctr', '-n', 'default', 'images', 'rm', '--sync', pause]);
    await machine().exec(['systemctl', 'stop', 'containerd']);
    const unseen = await cluster.keelsonEnds(5, ['reset', '--confirm', 'lab']);
    expect(unseen.stderr).toContain('systemctl start containerd');
    expect(await sh(machine(), 'ls /etc/keelson/host.json')).toBe('/etc/keelson/host.json');
    await machine().exec(['systemctl', 'start', 'containerd']);
    await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
    expect(await sh(machine(), 'ls -d /var/lib/containerd /etc/keelson')).toBe('');
  });
});
