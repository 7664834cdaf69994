import { expect } from 'vitest';
import type { TestCluster } from '../e2e/harness.ts';
import { createNodes, LAB_KUBELET } from '../e2e/nodes.ts';
import { ctl } from './commands.ts';
import { endsWith } from './dead-ends/advice.ts';
import { APPLY, type Incident, incident, sh } from './incident.ts';
import { type Case, journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// The nodes stay Ready with each of these faults, or would until keelson acts.

const create = () =>
  createNodes({
    name: 'quiet-faults',
    source: 'bundle',
    machines: [{ name: 'cp-0', disk: { sizeMiB: 1500 } }, { name: 'worker-0' }],
  });

const linkedKubelet: Case = {
  name: 'check names a link that a user owns, and a worker joins with one of root',
  needed: true,
  run: async (cluster) => {
    const link =
      'mkdir -p /var/lib/data/kubelet; ln -s data/kubelet /var/lib/kubelet; chown -h nobody /var/lib/kubelet';
    await sh(cluster, 'worker-0', link);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
    const { findings } = await cluster.document(3, ['check']);
    const remedy = 'chown -h root:root /var/lib/kubelet';
    expect(findings[0]).toMatchObject({ code: 'host.file-refused', action: expect.stringContaining(remedy) });
    await sh(cluster, 'worker-0', remedy);
    await cluster.install();
  },
};

const DROP_LARGE = `nft -f - <<END
table inet narrow {
  chain in { type filter hook prerouting priority 0; udp dport 8472 meta length gt 1400 drop; }
  chain out { type filter hook postrouting priority 0; udp dport 8472 meta length gt 1400 drop; }
}
END`;

const WITH_HOST_PORT = `image=$(ctr -n k8s.io images ls -q | grep pause | grep -v @ | head -n 1)
kubectl create -f - <<END
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: edge }
spec:
  selector: { matchLabels: { app: edge } }
  template:
    metadata: { labels: { app: edge } }
    spec:
      terminationGracePeriodSeconds: 0
      containers: [{ name: edge, image: "$image", ports: [{ containerPort: 80, hostPort: 8080 }] }]
END
kubectl rollout status daemonset/edge --timeout=50s`;

const incidents: readonly Incident[] = [
  {
    name: 'large packets between the nodes are lost',
    strike: (cluster) => sh(cluster, 'worker-0', DROP_LARGE),
    cause: {
      code: 'node.network',
      host: 'cp-0',
      message: /^large packets .* 1350 bytes arrive, but not the MTU of 1450/,
    },
    advice: /^Let the network between these machines carry packets/,
    follow: async (cluster) => {
      const { nodes } = await cluster.document(3, ['test', 'worker-0']);
      expect(nodes).toMatchObject([{ starts: true, dns: true, otherNodes: false }]);
      await sh(cluster, 'worker-0', 'nft delete table inet narrow');
    },
  },
  {
    name: 'a reload of the firewall has removed the rules of a host port',
    strike: async (cluster) => {
      await sh(cluster, 'cp-0', WITH_HOST_PORT);
      await cluster.keelsonEnds(0, ['status']);
      await sh(cluster, 'worker-0', 'nft flush ruleset');
    },
    cause: { code: 'node.network', host: 'worker-0', message: /default\/edge-\w+ gets no traffic from host port 8080/ },
    advice: /kubectl -n default delete pod .*/,
  },
  {
    name: 'CNI plug-ins are gone',
    strike: (cluster) => sh(cluster, 'worker-0', 'cd /opt/cni/bin; rm bridge loopback portmap'),
    cause: { code: 'node.network', host: 'worker-0', message: /^no new pod starts .*\/opt\/cni\/bin\/bridge/ },
    advice: APPLY,
  },
  {
    name: 'the bundle’s runc is gone, and the distribution’s is there',
    strike: (cluster) => sh(cluster, 'worker-0', 'mv /usr/local/sbin/runc /usr/sbin/runc'),
    cause: { code: 'status.incomplete', host: 'worker-0', message: /has lost the program runc/ },
    advice: APPLY,
  },
  {
    name: 'a key that the control plane needs at its next start is gone',
    strike: (cluster) => sh(cluster, 'cp-0', 'rm /etc/kubernetes/pki/sa.key'),
    cause: { code: 'status.incomplete', host: 'cp-0', message: /has lost \/etc\/kubernetes\/pki\/sa\.key/ },
    advice: APPLY,
  },
];

/** Starts a name server that answers each query with NXDOMAIN. */
const nameServerAt = (address: string): string => `cat >/run/name-server <<'END'
query=$(mktemp)
dd bs=512 count=1 of="$query" status=none
printf '\\201\\203' | dd of="$query" bs=1 seek=2 conv=notrunc status=none
cat "$query"
rm "$query"
END
systemd-run --unit=name-server socat -t 5 UDP4-RECVFROM:53,bind=${address},fork 'EXEC:sh /run/name-server'`;

const NODES = ['cp-0', 'worker-0'];

const newNameServer: Incident = {
  name: 'the machines have a new name server, and CoreDNS still asks the old one',
  strike: async (cluster) => {
    const { address } = cluster.machine('cp-0');
    await sh(cluster, 'cp-0', nameServerAt(address));
    for (const on of NODES)
      await sh(cluster, on, `cp /etc/resolv.conf /run/resolv.old; echo nameserver ${address} >/etc/resolv.conf`);
  },
  cause: { code: 'node.outside-dns', message: /^pods cannot resolve outside names/ },
  advice: /kubectl -n kube-system rollout restart deployment\/coredns/,
  follow: async (cluster, command) => {
    expect((await cluster.document(3, ['test', 'worker-0'])).nodes).toMatchObject([{ starts: true, dns: false }]);
    await sh(cluster, 'cp-0', `${command}; kubectl -n kube-system rollout status deployment/coredns --timeout=50s`);
    await becomesHealthy(cluster);
    await cluster.keelsonEnds(0, ['test']);
    for (const on of NODES) await sh(cluster, on, 'cat /run/resolv.old >/etc/resolv.conf');
    await sh(cluster, 'cp-0', 'systemctl stop name-server');
  },
};

const slowDisk: Incident = {
  name: 'etcd’s disk is slow',
  strike: (cluster) => cluster.machine('cp-0').limitWrites(3),
  cause: { code: 'check.fsync', host: 'cp-0', message: /slow fdatasync/ },
  advice: /^Find what keeps that disk busy/,
  follow: (cluster) => cluster.machine('cp-0').unlimitWrites(),
};

const editCorefile = (cluster: TestCluster, edit: string) =>
  sh(cluster, 'cp-0', `kubectl -n kube-system get configmap coredns -o yaml | sed '${edit}' | kubectl replace -f -`);

const BOTH_ON_WORKER = `kubectl cordon cp-0
kubectl -n kube-system delete pod -l k8s-app=kube-dns --field-selector spec.nodeName=cp-0
kubectl -n kube-system rollout status deployment/coredns --timeout=50s
kubectl uncordon cp-0`;

const lastDnsPod: Case = {
  name: 'a reboot keeps the last pod of CoreDNS, whose replacement crashes',
  run: async (cluster) => {
    await sh(cluster, 'cp-0', BOTH_ON_WORKER);
    await editCorefile(cluster, 's/forward/forwrad/');
    const { exitCode, stderr } = await cluster.keelson(['reboot', 'worker-0', '--yes'], { timeoutMs: 600_000 });
    expect([exitCode, stderr]).toEqual([1, expect.stringContaining('forwrad')]);
    const ready = ['-n', 'kube-system', 'get', 'deployment/coredns', '-o', 'jsonpath={.status.readyReplicas}'];
    expect(await ctl(cluster, ...ready)).toBe('1');
    expect(await ctl(cluster, 'get', 'node/worker-0', '-o', 'jsonpath={.spec.unschedulable}')).toBe('');
    await editCorefile(cluster, 's/forwrad/forward/');
    await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 600_000 });
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  },
};

const unreadFlag: Case = {
  name: 'a reboot is refused if the kubelet would not accept its flags',
  run: async (cluster) => {
    await sh(cluster, 'worker-0', 'echo KUBELET_EXTRA_ARGS=--network-plugin=cni >/etc/default/kubelet');
    await endsWith(cluster, ['reboot', 'worker-0', '--yes'], 'check.next-boot', 'unknown flag: --network-plugin');
    await sh(cluster, 'worker-0', 'rm /etc/default/kubelet');
    await cluster.keelsonEnds(0, ['reboot', 'worker-0', '--yes'], { timeoutMs: 600_000 });
  },
};

const thresholds: Case = {
  name: 'an eviction threshold above the free disk space is refused, and one above the free memory is rolled back',
  run: async (cluster) => {
    const demand = (more: object): void =>
      cluster.editConfig(({ spec }) => {
        spec.hosts[1].kubelet = { evictionHard: { ...LAB_KUBELET.evictionHard, ...more } };
      });
    demand({ 'nodefs.available': '99%' });
    await endsWith(cluster, ['apply', '--yes'], 'check.disk-space', 'worker-0 would evict its pods');
    demand({ 'memory.available': '99.5%' });
    await endsWith(cluster, ['apply', '--yes'], 'kubelet.ends', 'runs again with its previous configuration');
    cluster.editConfig(({ spec }) => {
      delete spec.hosts[1].kubelet;
    });
    await cluster.keelsonEnds(0, ['apply', '--yes']);
  },
};

journey(create, [
  linkedKubelet,
  ...incidents.map(incident),
  incident(newNameServer),
  lastDnsPod,
  unreadFlag,
  thresholds,
  incident(slowDisk),
]);
