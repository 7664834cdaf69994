import { expect } from 'vitest';
import { type ClusterYaml, hostsOf } from '../e2e/harness.ts';
import { ctl, sh } from './commands.ts';
import { createFromReadme } from './defaults/fixture.ts';
import { networkPoliciesCase, policiesSwitchedCase } from './defaults/network-policies.ts';
import { journey } from './journey.ts';

// The README's cluster.yaml, on four bare machines, from packages.

const PASSWORD = 'only-in-this-secret';

journey(createFromReadme, [
  {
    name: 'the README’s file becomes a cluster, of which production names only the user’s own decisions',
    needed: true,
    run: async (cluster) => {
      await cluster.install();
      await sh(cluster, 'apt-get -q -y install kubectl');
      const { demands } = JSON.parse((await cluster.keelson(['production', '-o', 'json'])).stdout);
      const open = demands.filter(({ is }: ClusterYaml) => is === 'missing' || is === 'unknown');
      // The lab's version may be older than the README's, and out of support.
      const ids = open.map(({ id }: ClusterYaml) => id).filter((id: string) => id !== 'control-plane.version');
      expect
        .soft(ids)
        .toEqual([
          'control-plane.backups',
          'control-plane.restore-tried',
          'control-plane.zones',
          'control-plane.monitoring',
          'workers.enough',
          'people.authentication',
          'people.authorization',
        ]);
    },
  },
  {
    name: 'nodes reserve memory, delay a shutdown and sync their pulls',
    run: async (cluster) => {
      const { capacity, allocatable } = JSON.parse(await ctl(cluster, 'get', 'node', 'worker-0', '-o', 'json')).status;
      expect(Number.parseInt(capacity.memory, 10) - Number.parseInt(allocatable.memory, 10)).toBeGreaterThanOrEqual(
        2 ** 19,
      );
      expect.soft(await sh(cluster, 'containerd config dump')).toContain('image_pull_with_sync_fs = true');
      expect(await sh(cluster, 'systemd-inhibit --list')).toContain('kubelet');
    },
  },
  networkPoliciesCase,
  policiesSwitchedCase,
  {
    name: 'a drill passes with a backup that only the machines have',
    run: async (cluster) => {
      await cluster.keelsonEnds(0, ['backup', 'list']);
      await cluster.keelsonEnds(0, ['backup', 'drill']);
    },
  },
  {
    name: 'restore latest brings back an encrypted Secret after all members have lost their data',
    run: async (cluster) => {
      await ctl(cluster, 'create', 'secret', 'generic', 'shop', `--from-literal=password=${PASSWORD}`);
      expect(await sh(cluster, `grep -rlF ${PASSWORD} /var/lib/etcd || true`)).toBe('');
      expect.soft((await cluster.keelson(['audit', '--resource', 'secrets'])).stdout).toContain('shop');
      await cluster.keelsonEnds(0, ['backup', 'create', '--to-targets']);
      for (const machine of hostsOf(cluster, 'control-plane'))
        await machine.exec(['sh', '-c', 'rm -rf /var/lib/etcd/member; pkill -KILL -x etcd']);
      await cluster.keelsonEnds(3, ['status']);
      await cluster.keelsonEnds(0, ['restore', 'latest', '--yes', '--confirm', 'lab']);
      expect(atob(await ctl(cluster, 'get', 'secret', 'shop', '-o', 'jsonpath={.data.password}'))).toBe(PASSWORD);
    },
  },
]);
