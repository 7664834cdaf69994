import type { HostId } from '../../../src/model/ids.ts';
import { MARK } from '../../../src/model/mark.ts';
import type { SimCluster } from '../../../src/testing/sim/cluster.ts';
import type { SimMachine } from '../../../src/testing/sim/machine.ts';
import { control } from '../../../src/testing/sim/systemd.ts';

type Spoil = (machine: SimMachine, wallMs: number) => void;

const PKI = '/etc/kubernetes/pki';
const addLine =
  (path: string): Spoil =>
  (m) =>
    m.alter(path, { content: `${m.files.get(path)?.content ?? ''}# by hand\n` });
/** Changes a file as an editor does: its time changes, too. */
const edit =
  (path: string): Spoil =>
  (m, wallMs) => {
    addLine(path)(m, wallMs);
    m.alter(path, { mtime: wallMs / 1000 });
  };
/** Edits a file only where keelson has written it, as it does with a bundle. From other sources the file is not keelson's, or not there. */
const ifOurs =
  (path: string): Spoil =>
  (m, wallMs) => {
    if (m.files.get(path)?.content.startsWith(MARK) === true) edit(path)(m, wallMs);
  };
const remove =
  (path: string): Spoil =>
  (m) =>
    m.remove(path);
const mode =
  (path: string, digits: string): Spoil =>
  (m) =>
    m.alter(path, { mode: digits });
const owner =
  (path: string, name: string): Spoil =>
  (m) =>
    m.alter(path, { owner: name });
const unit =
  (verb: string, name: string): Spoil =>
  (m, wallMs) =>
    void control(m, verb, name, wallMs);

/** The changes that people and accidents make on a machine, apart from its data. */
export const drifts = {
  'edit kubelet.yaml': edit('/etc/keelson/kubelet.yaml'),
  'edit kubelet drop-in': edit('/etc/systemd/system/kubelet.service.d/99-etcd-service-manager.conf'),
  'edit manifest': (m, wallMs) => {
    const path = '/etc/kubernetes/manifests/etcd.yaml';
    const content = (m.files.get(path)?.content ?? '').replace(/tier: control-plane/, '$&-by-hand');
    m.alter(path, { content, mtime: wallMs / 1000 });
  },
  'edit kubeadmcfg': edit('/etc/keelson/kubeadmcfg.yaml'),
  'edit ca.crt': edit(`${PKI}/etcd/ca.crt`),
  'spoil server.crt': (m) => m.alter(`${PKI}/etcd/server.crt`, { content: 'spoilt\n' }),
  'spoil peer.crt': (m) => m.alter(`${PKI}/etcd/peer.crt`, { content: 'spoilt\n' }),
  'change an etcd argument': (m) => {
    const path = '/etc/kubernetes/manifests/etcd.yaml';
    m.alter(path, {
      content: (m.files.get(path)?.content ?? '').replace('--snapshot-count=10000', '--snapshot-count=5000'),
    });
  },
  'remove kubelet.yaml': remove('/etc/keelson/kubelet.yaml'),
  'remove kubelet drop-in': remove('/etc/systemd/system/kubelet.service.d/99-etcd-service-manager.conf'),
  'remove manifest': remove('/etc/kubernetes/manifests/etcd.yaml'),
  'remove kubeadmcfg': remove('/etc/keelson/kubeadmcfg.yaml'),
  'remove ca.crt': remove(`${PKI}/etcd/ca.crt`),
  'remove server.crt': remove(`${PKI}/etcd/server.crt`),
  'remove peer.key': remove(`${PKI}/etcd/peer.key`),
  'remove all certificates': remove(PKI),
  'open server.key': mode(`${PKI}/etcd/server.key`, '644'),
  'mode of peer.crt': mode(`${PKI}/etcd/peer.crt`, '600'),
  'mode of manifest': mode('/etc/kubernetes/manifests/etcd.yaml', '644'),
  'mode of data directory': mode('/var/lib/etcd', '755'),
  'owner of kubelet.yaml': owner('/etc/keelson/kubelet.yaml', 'nobody'),
  'owner of healthcheck-client.crt': owner(`${PKI}/etcd/healthcheck-client.crt`, 'nobody'),
  'put ca.key': (m, wallMs) => m.putFile(`${PKI}/etcd/ca.key`, 'no real key\n', '600', wallMs / 1000),
  'run kubelet with other flags': (m, wallMs) => {
    const path = '/etc/systemd/system/kubelet.service.d/zz-foreign.conf';
    const program = m.program('kubelet')?.path ?? '';
    m.putFile(
      path,
      `[Service]\nExecStart=\nExecStart=${program} --config=/etc/keelson/kubelet.yaml --v=4\n`,
      '644',
      wallMs / 1000,
    );
    for (const verb of ['daemon-reload', 'restart']) void control(m, verb, 'kubelet.service', wallMs);
    m.remove(path);
    void control(m, 'daemon-reload', 'kubelet.service', wallMs);
  },
  'edit containerd configuration': ifOurs('/etc/containerd/config.toml'),
  'edit containerd.service': ifOurs('/etc/systemd/system/containerd.service'),
  'replace runc of the bundle': (m) => m.alter('/usr/local/sbin/runc', { inode: 1 }),
  'change the cgroup driver': (m, wallMs) => {
    const path = '/etc/containerd/config.toml';
    const old = m.files.get(path)?.content ?? '';
    const isSystemd = /^(\s*SystemdCgroup\s*=\s*)true\b/m;
    const text = isSystemd.test(old) ? old.replace(isSystemd, '$1false') : `${old}SystemdCgroup = true\n`;
    m.alter(path, { content: text, mtime: wallMs / 1000 });
    void control(m, 'restart', 'containerd.service', wallMs);
  },
  'stop kubelet': unit('stop', 'kubelet.service'),
  'disable kubelet': unit('disable', 'kubelet.service'),
} satisfies Record<string, Spoil>;
export type Drift = keyof typeof drifts;
export const driftNames = Object.keys(drifts) as [Drift, ...Drift[]];

/** The changes that people and accidents make on control planes and workers. */
const nodeDrifts = {
  'remove kube-apiserver manifest': remove('/etc/kubernetes/manifests/kube-apiserver.yaml'),
  'remove kube-scheduler manifest': remove('/etc/kubernetes/manifests/kube-scheduler.yaml'),
  'edit kube-controller-manager manifest': (m) => {
    const path = '/etc/kubernetes/manifests/kube-controller-manager.yaml';
    m.alter(path, {
      content: (m.files.get(path)?.content ?? '').replace('--leader-elect=true', '--leader-elect=false'),
    });
  },
  'remove all component manifests': (m) => {
    for (const name of ['kube-apiserver', 'kube-controller-manager', 'kube-scheduler'])
      m.remove(`/etc/kubernetes/manifests/${name}.yaml`);
  },
  'remove controller-manager.conf': remove('/etc/kubernetes/controller-manager.conf'),
  'remove kubelet.conf': remove('/etc/kubernetes/kubelet.conf'),
  'remove admin.conf': remove('/etc/kubernetes/admin.conf'),
  'remove host record': remove('/etc/keelson/host.json'),
  'remove apiserver.crt': remove(`${PKI}/apiserver.crt`),
  'remove peer.crt': remove(`${PKI}/etcd/peer.crt`),
  'remove apiserver-etcd-client.crt': remove(`${PKI}/apiserver-etcd-client.crt`),
  'spoil healthcheck-client.crt': (m) => m.alter(`${PKI}/etcd/healthcheck-client.crt`, { content: 'spoilt\n' }),
} satisfies Record<string, Spoil>;
export type NodeDrift = keyof typeof nodeDrifts;
export const nodeDriftNames = Object.keys(nodeDrifts) as [NodeDrift, ...NodeDrift[]];

export function spoil(sim: SimCluster, host: HostId, drift: Drift | NodeDrift): void {
  const machine = sim.machines.get(host);
  if (machine === undefined) throw new Error(`there is no machine ${host}`);
  const all: Readonly<Record<Drift | NodeDrift, Spoil>> = { ...drifts, ...nodeDrifts };
  all[drift](machine, sim.clock.now().getTime());
  sim.note(`drift on ${host}: ${drift}`);
  sim.etcd.settle();
}
