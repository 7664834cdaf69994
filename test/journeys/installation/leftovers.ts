import { expect } from 'vitest';
import type { Finding } from '../../../src/model/finding.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import type { Case } from '../journey.ts';
import { configureNetwork } from './pod-network.ts';

/** The scripts for each machine. Their argument is the lab's gateway. */
const LEFTOVERS = {
  'cp-0': {
    make: `
      ip route del default
      echo 'nameserver 127.0.0.1' >/etc/resolv.conf
      echo 'https_proxy=http://proxy.example.com:3128' >>/etc/environment
      echo 'net.ipv4.ip_forward=0' >>/etc/sysctl.d/99-sysctl.conf`,
    // The sync keeps a later power cut from bringing the old files back.
    remove: `
      ip route replace default via "$1"
      echo "nameserver $1" >/etc/resolv.conf
      sed -i '/^https_proxy=/d' /etc/environment
      sed -i --follow-symlinks '/^net.ipv4.ip_forward=0$/d' /etc/sysctl.d/99-sysctl.conf
      sync`,
  },
  'worker-0': {
    make: `
      iptables -I INPUT -p tcp --dport 10250 -j DROP
      iptables -I INPUT -p udp --dport 8472 -j DROP
      iptables -I INPUT -i lo -j ACCEPT
      echo 'KUBELET_EXTRA_ARGS=--node-ip=198.51.100.7' >/etc/default/kubelet
      mkdir -p /etc/cni/net.d
      echo '{ "cniVersion": "1.0.0", "name": "old", "plugins": [{ "type": "bridge" }] }' >/etc/cni/net.d/10-containerd-net.conflist`,
    remove: `
      iptables -F INPUT
      rm -f /etc/default/kubelet /etc/cni/net.d/10-containerd-net.conflist`,
  },
} as const;

export const leftoversCase: Case = {
  name: 'check names the leftovers of ordinary machines that are in the way of a cluster',
  beforeCluster: true,
  run: async (cluster) => {
    // keelson knows the UDP port only of its own flannel.
    cluster.editConfig(({ spec }) => {
      delete spec.network;
    });
    try {
      const before = await findingsOf(cluster, 0);
      await runScripts(cluster, 'make');
      expect((await findingsOf(cluster, 3)).filter((line) => !before.includes(line))).toEqual([
        'error check.cni worker-0',
        'error check.kubelet-arguments worker-0',
        'error check.peers cp-0',
        'error check.peers worker-0',
        'error check.resolver cp-0',
        'error check.route cp-0',
        'error check.sysctl cp-0',
        'warning check.proxy cp-0',
      ]);
    } finally {
      cluster.editConfig(configureNetwork);
      await runScripts(cluster, 'remove');
    }
  },
};

async function runScripts(cluster: TestCluster, which: 'make' | 'remove'): Promise<void> {
  for (const [name, scripts] of Object.entries(LEFTOVERS))
    await cluster.machine(name).exec(['sh', '-ec', scripts[which], 'sh', cluster.lab.gateway]);
}

/** Returns what `check` says of the machines, as `SEVERITY CODE HOST`. */
async function findingsOf(cluster: TestCluster, exitCode: number): Promise<readonly string[]> {
  const { findings }: { findings: readonly Finding[] } = await cluster.document(exitCode, ['check']);
  return findings.map(({ severity, code, host }) => `${severity} ${code} ${host}`).sort();
}
