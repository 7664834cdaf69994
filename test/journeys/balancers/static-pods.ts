import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'vitest';
import type { TestCluster } from '../../e2e/harness.ts';
import { kubectl, virtualIpOf, withVirtualIp } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';
import { proxiesCatchUp } from '../settled.ts';
import {
  CONTROL_PLANES,
  holders,
  KEEPALIVED_CONFIG,
  LONGEST_GAP_MS,
  outputOf,
  readyz,
  servicesOn,
} from './machines.ts';
import { removeUsersBalancer } from './users.ts';

const IMAGES = { haproxy: 'keelson.dev/lab/haproxy:2.6.12', keepalived: 'keelson.dev/lab/keepalived:2.2.7' };

export const switchCase: Case = {
  name: 'haproxy and keepalived in static pods take the place of the user’s load balancer',
  needed: true,
  run: async (cluster) => {
    cluster.editConfig((file) => {
      withVirtualIp(file, cluster.lab);
      Object.assign(file.spec.controlPlane.loadBalancer, { runAs: 'static-pod', images: IMAGES });
    });
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await removeUsersBalancer(cluster);
    await expectPodsServe(cluster);
  },
};

export const podsBootstrapCase: Case = {
  name: 'a new cluster is bootstrapped with static pods, which run only once kubeadm has started the kubelet',
  run: async (cluster) => {
    await resetPods(cluster);
    await cluster.install();
    await expectPodsServe(cluster);
  },
};

async function expectPodsServe(cluster: TestCluster): Promise<void> {
  expect(await readyz(cluster, 'cp-0')).toBe('ok');
  expect(await holders(cluster)).toEqual(['cp-0']);
  const query = ['-n', 'kube-system', 'get', 'pods', '-l', 'component in (haproxy,keepalived)', '-o', 'name'];
  const pods = await kubectl(cluster.machine('cp-0'), ...query);
  expect(pods.trim().split('\n').sort()).toEqual([
    'pod/haproxy-cp-0',
    'pod/haproxy-cp-1',
    'pod/keepalived-cp-0',
    'pod/keepalived-cp-1',
  ]);
  for (const machine of CONTROL_PLANES.map(cluster.machine)) expect(await servicesOn(machine)).toBe('inactive');
}

export const podsChangeCase: Case = {
  name: 'a killed static pod comes back, and a change of the pods interrupts the API only for a moment',
  run: async (cluster) => {
    await cluster.machine('cp-1').exec(['pkill', '-KILL', 'haproxy']);
    // The virtual IP is on the other machine, so the endpoint still answers.
    expect(await readyz(cluster, 'cp-0')).toBe('ok');
    await expect.poll(() => readyz(cluster, 'cp-1', '127.0.0.1:8443'), { timeout: 60_000, interval: 500 }).toBe('ok');

    cluster.editConfig(({ spec }) => {
      spec.controlPlane.loadBalancer.keepalived = { fall: 3 };
    });
    expect(await longestGapOfApply(cluster)).toBeLessThan(LONGEST_GAP_MS);
    for (const machine of CONTROL_PLANES.map(cluster.machine))
      expect(await machine.readFile(KEEPALIVED_CONFIG)).toContain('fall 3');
    await proxiesCatchUp(cluster);
  },
};

/** Runs `apply`, and returns the longest time in which a client on cp-1 got no answer at the virtual IP. */
async function longestGapOfApply(cluster: TestCluster): Promise<number> {
  const endpoint = `${virtualIpOf(cluster.lab)}:8443`;
  let [longest, last, going] = [0, Date.now(), true];
  const watching = (async () => {
    while (going) {
      if ((await readyz(cluster, 'cp-1', endpoint)) === 'ok') {
        longest = Math.max(longest, Date.now() - last);
        last = Date.now();
      }
      await sleep(100);
    }
  })();
  try {
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  } finally {
    going = false;
    await watching;
  }
  return Math.max(longest, Date.now() - last);
}

export async function resetPods(cluster: TestCluster): Promise<void> {
  await cluster.keelsonEnds(0, ['reset', '--confirm', 'lab']);
  expect(await holders(cluster)).toEqual([]);
  const left = `ls -d /etc/kubernetes/manifests/* ${KEEPALIVED_CONFIG} 2>/dev/null; pgrep -l haproxy`;
  for (const machine of CONTROL_PLANES.map(cluster.machine))
    expect(await outputOf(machine, left), machine.name).toBe('');
}
