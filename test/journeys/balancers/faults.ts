import { expect } from 'vitest';
import type { ClusterYaml, TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';
import { becomesHealthy, proxiesCatchUp } from '../settled.ts';
import {
  HAPROXY_CONFIG,
  holders,
  KEEPALIVED_CONFIG,
  LONGEST_GAP_MS,
  outputOf,
  readyz,
  UNLISTED,
  withStranger,
} from './machines.ts';

export const rollbackCase: Case = {
  name: 'haproxy, keepalived and containerd are rolled back when they fail with a new file',
  run: async (cluster) => {
    await expectHaproxyRollback(cluster);
    await expectKeepalivedRollback(cluster);
    await expectContainerdRollback(cluster);
    await proxiesCatchUp(cluster);
  },
};

async function expectHaproxyRollback(cluster: TestCluster): Promise<void> {
  const socket = '/var/lib/haproxy/keelson.sock';
  // `haproxy -c` does not try to bind the socket.
  const fault = `sed -i '/stats socket/d' ${HAPROXY_CONFIG}; systemctl restart haproxy; rm -f ${socket}; mkdir ${socket}`;
  await cluster.machine('lb-0').exec(['sh', '-euc', fault]);
  expect(await rolledBack(cluster, 'lb-0', HAPROXY_CONFIG, `rmdir ${socket}`)).toMatch(
    /^haproxy on lb-0 has failed to reload: .*keelson\.sock.*It runs again with its previous configuration/,
  );
}

async function expectKeepalivedRollback(cluster: TestCluster): Promise<void> {
  const reload = `ExecReload=/bin/sh -c 'grep -q "^# previous" ${KEEPALIVED_CONFIG} || kill $MAINPID'`;
  const repair = await worksOnlyWith(cluster, 'lb-0', 'keepalived', KEEPALIVED_CONFIG, reload);
  expect(await rolledBack(cluster, 'lb-0', KEEPALIVED_CONFIG, repair)).toMatch(
    /^keepalived on lb-0 does not stay up: .*It runs again with its previous configuration/,
  );
}

async function expectContainerdRollback(cluster: TestCluster): Promise<void> {
  const file = '/etc/containerd/config.toml';
  await cluster.machine('cp-0').writeFile('/run/broken.toml', 'version = [\n');
  const start = `ExecStartPre=/bin/sh -c 'grep -q "^# previous" ${file} || containerd --config /run/broken.toml'`;
  const repair = await worksOnlyWith(cluster, 'cp-0', 'containerd', file, start);
  expect(await rolledBack(cluster, 'cp-0', file, repair)).toMatch(
    /^containerd on cp-0 does not stay up: .*TOML.*It runs again with its previous configuration/,
  );
}

/** Expects that `apply` fails and restores a file that was edited by hand, and that it succeeds after the `repair`. Returns the error's message. */
async function rolledBack(cluster: TestCluster, host: string, file: string, repair: string): Promise<string> {
  const machine = cluster.machine(host);
  const previous = await machine.readFile(file);
  let message: string;
  try {
    const { error } = await cluster.document(1, ['apply', '--yes']);
    expect(error).toMatchObject({ code: 'service.ends', host });
    message = error.message;
    expect(await machine.readFile(file)).toBe(previous);
    await expect.poll(() => readyz(cluster, 'cp-0'), { timeout: 10_000 }).toBe('ok');
    await expect.poll(() => holders(cluster), { timeout: 10_000 }).toHaveLength(1);
  } finally {
    await machine.exec(['sh', '-euc', repair]);
  }
  await cluster.keelsonEnds(0, ['apply', '--yes']);
  await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  return message;
}

/** Gives a service a drop-in, and marks its present file as the only one with which it works. Returns the script that removes the drop-in. */
async function worksOnlyWith(
  cluster: TestCluster,
  host: string,
  service: string,
  file: string,
  lines: string,
): Promise<string> {
  const [machine, dropIn] = [cluster.machine(host), `/etc/systemd/system/${service}.service.d/fault.conf`];
  await machine.exec(['sh', '-euc', `echo '# previous' >>${file}`]);
  await machine.writeFile(dropIn, `[Service]\n${lines}\n`);
  await machine.exec(['systemctl', 'daemon-reload']);
  return `rm ${dropIn}; systemctl daemon-reload`;
}

export const takeoverCase: Case = {
  name: 'status names a stranger with the virtual IP, the load balancers take over from each other, and apply starts a stopped one',
  run: async (cluster) => {
    await expectStrangerNamed(cluster);

    expect(await holders(cluster)).toEqual(['lb-0']);
    await cluster.machine('lb-0').powerOff();
    try {
      const since = Date.now();
      await expect.poll(() => readyz(cluster, 'cp-0'), { timeout: 20_000, interval: 200 }).toBe('ok');
      expect(Date.now() - since).toBeLessThan(LONGEST_GAP_MS);
      expect(await holders(cluster)).toEqual(['lb-1']);
    } finally {
      await cluster.machine('lb-0').boot();
    }

    await cluster.machine('lb-1').exec(['systemctl', 'stop', 'haproxy']);
    await expect.poll(() => holders(cluster), { timeout: 30_000, interval: 500 }).toEqual(['lb-0']);
    await cluster.keelsonEnds(2, ['plan', '--detailed-exitcode']);
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    expect(await outputOf(cluster.machine('lb-1'), 'systemctl is-active haproxy')).toBe('active');
    await becomesHealthy(cluster);
    await proxiesCatchUp(cluster);
  },
};

async function expectStrangerNamed(cluster: TestCluster): Promise<void> {
  const link = await outputOf(cluster.machine(UNLISTED), 'ip -o link show host0');
  const mac = /link\/ether (\S+)/.exec(link)?.[1];
  await withStranger(cluster, async () => {
    const { findings } = await cluster.document(3, ['status']);
    const found = findings.find(({ code }: ClusterYaml) => code === 'status.virtual-ip');
    expect(found?.message).toContain(`MAC ${mac}`);
  });
  await cluster.keelsonEnds(0, ['status']);
}
