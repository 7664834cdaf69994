import { expect } from 'vitest';
import { eventsOf, overlappingDisturbances } from './events.ts';
import type { TestCluster } from './harness.ts';
import { ofAll, processesOf, type ServiceProcesses } from './machine-state.ts';

const PKI = '/etc/kubernetes/pki';

type Service = keyof ServiceProcesses;

interface Drift {
  readonly what: string;
  /** What happens to the machine. */
  readonly damage: string;
  /** What the plan says of it. */
  readonly says: RegExp;
  /** Services of that machine that may be other processes afterwards. */
  readonly restarts?: readonly Service[];
}

const kubelet: readonly Service[] = ['kubelet'];
// The unit of either may ask for the other.
const runtime: readonly Service[] = ['containerd', 'kubelet'];
export const dropIn = '/etc/systemd/system/kubelet.service.d/99-etcd-service-manager.conf';
export const manifest = '/etc/kubernetes/manifests/etcd.yaml';

/**
 * Each round has the drifts of etcd-0, of etcd-1 and of etcd-2. No round takes two members down at once.
 */
export type Round = readonly [readonly Drift[], readonly Drift[], readonly Drift[]];
export const rounds: readonly Round[] = [
  [
    [
      {
        what: 'a byte of a certificate',
        damage: `sed -i '5s/./#/10' ${PKI}/etcd/server.crt`,
        says: /server\.crt/,
      },
      {
        what: 'a disabled containerd',
        damage: 'systemctl disable containerd',
        says: /enable containerd/,
        restarts: runtime,
      },
    ],
    [
      {
        what: 'the mode of a certificate',
        damage: `chmod 666 ${PKI}/apiserver-etcd-client.crt`,
        says: /mode of \S+apiserver-etcd-client\.crt 666 -> 644/,
      },
      {
        what: 'a byte of etcd’s manifest',
        damage: `sed -i 's/--snapshot-count=10000/--snapshot-count=10001/' ${manifest}`,
        says: /change \/etc\/kubernetes\/manifests\/etcd\.yaml/,
        restarts: ['etcd'],
      },
    ],
    [
      {
        what: 'a byte of the kubelet’s configuration',
        damage: `sed -i 's/readOnlyPort: 0/readOnlyPort: 1/' /etc/keelson/kubelet.yaml`,
        says: /change \/etc\/keelson\/kubelet\.yaml/,
        restarts: kubelet,
      },
      {
        what: 'the mode of a private key',
        damage: `chmod 644 ${PKI}/etcd/server.key`,
        says: /server\.crt: its private key is root:root 644/,
      },
    ],
  ],
  [
    [
      {
        what: 'a byte of the drop-in',
        damage: `printf ' ' >> ${dropIn}`,
        says: /change \S+99-etcd-service-manager\.conf/,
        restarts: kubelet,
      },
      {
        what: 'the owner of a certificate',
        damage: `chown nobody ${PKI}/etcd/healthcheck-client.crt`,
        says: /owner of \S+healthcheck-client\.crt nobody:root -> root:root/,
      },
    ],
    [
      {
        what: 'a byte of the CA’s certificate',
        damage: `sed -i '5s/./#/10' ${PKI}/etcd/ca.crt`,
        says: /etcd\/ca\.crt/,
      },
      {
        what: 'a stopped containerd',
        damage: 'systemctl stop containerd',
        says: /start containerd/,
        restarts: runtime,
      },
    ],
    [
      {
        what: 'a stray ca.key',
        damage: `openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256 -out ${PKI}/etcd/ca.key`,
        says: /remove \S+ca\.key/,
      },
      {
        what: 'a removed key',
        damage: `rm ${PKI}/etcd/peer.key`,
        says: /peer\.crt: its private key is missing/,
      },
    ],
  ],
  [
    [
      {
        what: 'a missing drop-in',
        damage: `rm ${dropIn} && systemctl daemon-reload`,
        says: /create \S+99-etcd-service-manager\.conf/,
        restarts: kubelet,
      },
      {
        what: 'a stopped kubelet',
        damage: 'systemctl stop kubelet',
        says: /start kubelet/,
        restarts: kubelet,
      },
    ],
    [
      {
        what: 'the mode of the data directory',
        damage: 'chmod 755 /var/lib/etcd',
        says: /\/var\/lib\/etcd 755/,
      },
      {
        what: 'a missing manifest, so that etcd stops',
        damage: `rm ${manifest}; while pgrep -x etcd; do sleep 0.1; done`,
        says: /create \/etc\/kubernetes\/manifests\/etcd\.yaml/,
        restarts: ['etcd'],
      },
    ],
    [
      {
        what: 'the owner of the kubelet’s configuration',
        damage: 'chown nobody:nogroup /etc/keelson/kubelet.yaml',
        says: /owner of \/etc\/keelson\/kubelet\.yaml nobody:nogroup -> root:root/,
        restarts: kubelet,
      },
      {
        what: 'a missing host record',
        damage: 'rm /etc/keelson/host.json',
        says: /create \/etc\/keelson\/host\.json/,
      },
    ],
  ],
  // The member that is started has to connect to a member whose certificate was damaged.
  [
    [
      {
        what: 'a missing manifest, so that etcd stops',
        damage: `rm ${manifest}; while pgrep -x etcd; do sleep 0.1; done`,
        says: /create \/etc\/kubernetes\/manifests\/etcd\.yaml/,
        restarts: ['etcd'],
      },
      {
        what: 'a disabled kubelet',
        damage: 'systemctl disable kubelet',
        says: /enable kubelet/,
        restarts: kubelet,
      },
    ],
    [
      {
        what: 'a byte of the peers’ certificate',
        damage: `sed -i '3s/./X/5' ${PKI}/etcd/peer.crt`,
        says: /replace \S+peer\.crt/,
      },
      {
        what: 'the owner of etcd’s manifest',
        damage: `chown nobody ${manifest}`,
        says: /owner of \S+etcd\.yaml nobody:root -> root:root/,
      },
    ],
    [
      {
        what: 'a byte of the peers’ certificate',
        damage: `sed -i '3s/./X/5' ${PKI}/etcd/peer.crt`,
        says: /replace \S+peer\.crt/,
      },
      {
        what: 'the mode of kubeadm’s configuration',
        damage: 'chmod 644 /etc/keelson/kubeadmcfg.yaml',
        says: /mode of \/etc\/keelson\/kubeadmcfg\.yaml 644 -> 600/,
      },
    ],
  ],
];

export interface PlanDocument {
  readonly steps: readonly {
    readonly on: string;
    readonly kind: string;
    readonly changes: readonly { readonly summary: string }[];
  }[];
  readonly refusals: readonly unknown[];
}

/** Says what a round does to the machines. */
export function nameOf(round: Round): string {
  return round.map((drifts, n) => `on etcd-${n} ${drifts.map((d) => d.what).join(', ')}`).join('; ');
}

/** Applies, and expects that no two machines were disturbed at once. */
export async function mend(cluster: TestCluster): Promise<void> {
  const ran = await cluster.keelsonEnds(0, ['apply', '--yes', '-o', 'json']);
  const events = eventsOf(ran);
  expect(events.map((e) => e.type)).toContain('run.finished');
  expect(overlappingDisturbances(events)).toEqual([]);
}

/** Damages all machines, and expects that the plan names each damage, and that apply mends it and disturbs nothing else. */
export async function expectMended(cluster: TestCluster, round: Round): Promise<void> {
  const before = await ofAll(cluster.machines(), processesOf);
  for (const [n, drifts] of round.entries())
    for (const { damage } of drifts) await cluster.machine(`etcd-${n}`).exec(['sh', '-euc', damage]);

  const plan: PlanDocument = await cluster.document(0, ['plan']);
  expect(plan.refusals).toEqual([]);
  for (const [n, drifts] of round.entries()) {
    const steps = plan.steps.filter((s) => s.on === `etcd-${n}`);
    const changes = steps.flatMap((s) => s.changes.map((c) => c.summary)).join('\n');
    for (const { says } of drifts) expect(changes).toMatch(says);
  }
  await mend(cluster);

  const after = await ofAll(cluster.machines(), processesOf);
  for (const [n, drifts] of round.entries()) {
    const restarts = drifts.flatMap((drift) => drift.restarts ?? []);
    for (const service of ['kubelet', 'containerd', 'etcd'] as const) {
      const [old, now] = [before[`etcd-${n}`]?.[service], after[`etcd-${n}`]?.[service]];
      expect(now, `${service} on etcd-${n}`).toHaveLength(1);
      if (!restarts.includes(service)) expect(now, `${service} on etcd-${n}`).toEqual(old);
    }
  }
}
