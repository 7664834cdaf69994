import { ETCD_SERVICE } from '../../desired/installers.ts';
import { paths } from '../../desired/paths.ts';
import { isReady } from '../../etcd-cluster/facts/conditions.ts';
import { isRenewalOf } from '../../model/authority.ts';
import type { HostId } from '../../model/ids.ts';
import type { SimCluster } from './cluster.ts';
import type { Invariant } from './invariant.ts';
import { separateHolders } from './keepalived.ts';
import { expiryOf } from './kube.ts';
import { BOOTSTRAP } from './kubelet.ts';
import type { SimMachine } from './machine.ts';
import { fragmentOf, unitOf } from './systemd.ts';
import { recordedIn } from './vault.ts';

const KEYS = '/etc/kubernetes/pki/';
/** Other folders in which keelson may store private keys: for access to backup targets, for prepared replacement certificates, and for the kubelet. An installer's keys stay where they are. */
const OWN_KEYS = [paths.backupAccess, paths.nextCertificates, '/var/lib/kubelet/pki/', '/etc/ssl/etcd/'];
const CA_KEY = '/etc/kubernetes/pki/etcd/ca.key';
/** Keys that only control planes may have. */
const CONTROL_PLANE_KEYS = [
  'ca.key',
  'sa.key',
  'front-proxy-ca.key',
  'front-proxy-client.key',
  'apiserver.key',
  'apiserver-kubelet-client.key',
].map((name) => `${KEYS}${name}`);

/** Checks the invariants that must hold at every moment, and returns their violations. */
export function checkState(sim: SimCluster): [Invariant, string][] {
  const found: Partial<Record<Invariant, readonly string[]>> = {
    'one-founding': bootstraps(sim),
    'keys-in-place': keys(sim),
    'one-authority': authorities(sim),
    'one-virtual-ip': separateHolders(sim),
    'others-left-alone': foreign(sim),
    'versions-fit': [...sim.kube.skews, ...sim.etcd.version.skews],
    'servers-back': [...sim.kube.endedTooEarly],
  };
  return Object.entries(found).flatMap(([name, lines]) =>
    lines.map((line): [Invariant, string] => [name as Invariant, line]),
  );
}

/** Finds changes to files that existed before keelson was used. Some of these files are in directories that keelson also writes to. */
function foreign({ machines }: SimCluster): string[] {
  return [...machines.values()].flatMap(({ id, files, hidden, foreign: theirs }) =>
    [...theirs].flatMap(([path, text]) =>
      (files.get(path) ?? hidden.get(path))?.content === text ? [] : [`${path} on ${id} is not as it was`],
    ),
  );
}

/** Finds API servers that have used a Kubernetes CA that no copy of the vault has known, and processes that have refused each other during a rotation. */
function authorities({ kube, vault, backups, destroyed }: SimCluster): string[] {
  const known = [vault, ...backups].flatMap((one) => one.clusterKeys.get('kubernetes-ca')?.public ?? []);
  const isOther = [...kube.authorities].some(
    (ca) => known.length > 0 && !known.some((one) => one === ca || isRenewalOf(one, ca)),
  );
  // A machine that was away when it left the cluster keeps its keys.
  const refused = [...kube.distrusts].filter((line) => !line.split(' ').some((word) => destroyed.has(word as HostId)));
  return [...(isOther ? ['an API server has served with another CA'] : []), ...refused];
}

function withRole({ options }: SimCluster, ...roles: readonly string[]): Set<HostId> {
  const hosts = options.config.spec.hosts.filter((host) => host.roles.some((role) => roles.includes(role)));
  return new Set(hosts.map(({ name }) => name as HostId));
}

function bootstraps({ etcd, refounding, machines }: SimCluster): string[] {
  for (const machine of machines.values()) {
    const { enabled, state } = unitOf(machine, ETCD_SERVICE);
    if ((enabled || state !== 'inactive') && machine.files.has(paths.manifest))
      return [`${machine.id} has a static pod of etcd beside ${ETCD_SERVICE}`];
  }
  const ids = [...(refounding ? etcd.raft.elected : etcd.clusterIds)];
  if (ids.length > 1) return [`${ids.length} etcd clusters were founded: ${ids.join(', ')}`];
  // A restore creates a new cluster. The old and the new cluster must never serve at the same time.
  const serving = new Set(etcd.serving().map((host) => etcd.data(host)?.clusterId));
  return serving.size > 1 ? [`${serving.size} clusters take writes: ${[...serving].join(', ')}`] : [];
}

function keys(sim: SimCluster): string[] {
  const { machines, options } = sim;
  const { pki, hosts, etcd } = options.config.spec;
  const controlPlanes = withRole(sim, 'control-plane');
  const found = unrecorded(sim);
  const wasReleased = [sim.vault, ...sim.backups].some(({ identity }) => identity?.releasedAt !== undefined);
  // Machines that were removed from cluster.yaml are skipped. They have no role any more, and all their keys are deleted when they leave.
  for (const machine of [...machines.values()].filter(({ id }) => sim.lists(id))) {
    const isControlPlane = controlPlanes.has(machine.id);
    const mayHold =
      etcd.topology === 'stacked'
        ? isControlPlane
        : (pki.caKeyPlacement === 'first-host' || wasReleased) &&
          machine.id === hosts.find(({ roles }) => roles.includes('etcd'))?.name;
    for (const path of isControlPlane ? [] : CONTROL_PLANE_KEYS)
      if (machine.files.has(path)) found.push(`${path} lies on ${machine.id}, which is no control plane`);
    for (const [path, file] of machine.files) {
      if (!file.content.includes('PRIVATE KEY')) continue;
      if (![KEYS, ...OWN_KEYS].some((folder) => path.startsWith(folder)))
        found.push(`a private key lies in ${path} on ${machine.id}`);
      if (path === CA_KEY && !mayHold) found.push(`the CA’s key lies on ${machine.id}`);
    }
  }
  return found;
}

/**
 * Finds machines that have private keys but were never recorded in the vault, so that no command would ever clean them. Earlier states of the vault count too,
 * because a test may have replaced the vault with an older copy.
 */
function unrecorded({ machines, vault, backups, destroyed, madeByHand }: SimCluster): string[] {
  const isKnown = (id: HostId): boolean =>
    madeByHand.has(id) || [vault, ...backups].some((one) => recordedIn(one).some(({ name }) => name === id));
  return [...machines.values()].flatMap(({ id, files }) => {
    const holds = !destroyed.has(id) && [...files.values()].some(({ content }) => content.includes('PRIVATE KEY'));
    return holds && !isKnown(id) ? [`private keys lie on ${id}, which the vault does not know`] : [];
  });
}

/** Checks the expected final state after an apply has finished without faults. Returns the problems found. */
export function checkMade(sim: SimCluster): string[] {
  const { etcd, machines, vault } = sim;
  const found: string[] = [];
  const serving = new Set(etcd.serving());
  const members = withRole(sim, sim.options.config.spec.etcd.topology === 'stacked' ? 'control-plane' : 'etcd');
  for (const id of members) {
    if (!serving.has(id)) found.push(`${id} is no healthy member`);
    const data = etcd.data(id);
    const missing = data === undefined ? 0 : etcd.raft.missingIn(data);
    if (missing > 0) found.push(`${id} has not ${missing} acknowledged writes`);
    if (data !== undefined && data.members.length !== members.size)
      found.push(`${id} knows ${data.members.length} members instead of ${members.size}`);
    const argv = etcd.process(id)?.argv ?? [];
    if (!argv.includes('--initial-cluster-state=existing')) found.push(`${id} could found a cluster again`);
    if (argv.some((a) => a.startsWith('--initial-cluster=') && a.includes(',')))
      found.push(`${id} could come back without its data`);
  }
  // A load balancer machine may have a kubelet installed, which need not be running.
  const balancers = withRole(sim, 'load-balancer');
  for (const machine of machines.values()) {
    const { id } = machine;
    if (!sim.lists(id)) {
      found.push(...checkLeft(sim, machine));
      continue;
    }
    for (const [path, file] of machine.files) {
      if (path.startsWith(KEYS) && path.endsWith('.key') && file.mode !== '600')
        found.push(`${path} on ${id} has mode ${file.mode}`);
    }
    for (const [name, unit] of machine.units) {
      // The haproxy and keepalived services may remain, disabled and stopped, when these programs run in pods instead. So may a timer, a socket or the
      // local load balancer whose file is gone.
      const isGone = /\.(?:timer|socket)$|^haproxy-local\./.test(name) && fragmentOf(machine, name) === null;
      const isLeft = !unit.enabled && (isGone || /^(?:haproxy|keepalived)\./.test(name));
      // The services of keelson's timers run only while their job does.
      const idle = isLeft || /^keelson-.*\.service$/.test(name) || (name === 'kubelet.service' && balancers.has(id));
      if (unit.state !== 'active' && !idle) found.push(`${name} on ${id} is ${unit.state}`);
      for (const [path, text] of unit.readAtStart)
        if (machine.files.get(path)?.content !== text) found.push(`${name} on ${id} runs without what ${path} says`);
    }
    // Only running transient units are a problem. Finished ones are harmless, and the next run that takes the lock removes them.
    const running = machine.transients.filter((t) => t.state === 'running');
    if (running.length > 0) found.push(`${running.map((t) => t.name).join(', ')} still runs on ${id}`);
    if (machine.files.has('/var/lib/keelson/images')) found.push(`${id} still has the image archives`);
    if (machine.files.has(BOOTSTRAP)) found.push(`${id} still has the kubeconfig that it joined with`);
    if (machine.files.has('/etc/keelson/etcd.yaml')) found.push(`${id} still has a prepared manifest`);
  }
  if (vault.identity?.etcd.phase !== 'handed-over')
    found.push(`the vault says ${vault.identity?.etcd.phase ?? 'nothing'}`);
  if (vault.inventory === null) found.push('the vault has no inventory');
  return [...found, ...checkNodes(sim)];
}

/** Checks that a machine that has left the cluster was cleaned up. The files of a destroyed machine are not checked. */
function checkLeft({ destroyed, etcd, vault }: SimCluster, machine: SimMachine): string[] {
  const { id, files } = machine;
  const known = vault.inventory?.hosts.some(({ name }) => name === id) === true;
  const found = known ? [`the inventory still lists ${id}`] : [];
  if (destroyed.has(id)) return found;
  if (files.has('/etc/keelson/host.json')) found.push(`${id} still carries its record`);
  for (const [path, file] of files) {
    if (
      file.content.includes('PRIVATE KEY') ||
      /^\/etc\/kubernetes\/.*\.(?:conf|yaml)$|^\/var\/lib\/keelson\/vault/.test(path)
    )
      found.push(`${path} is left on ${id}`);
  }
  if (etcd.process(id) !== null) found.push(`etcd still runs on ${id}`);
  return found;
}

/** Checks the nodes of the Kubernetes cluster, if there is one. */
function checkNodes(sim: SimCluster): string[] {
  const controlPlanes = withRole(sim, 'control-plane');
  const found: string[] = [];
  sim.kube.settle();
  for (const id of controlPlanes) {
    const server = sim.kube.server(id);
    if (server.is !== 'ready') {
      found.push(`the API server of ${id} is ${server.is}`);
      continue;
    }
    for (const name of withRole(sim, 'control-plane', 'worker')) {
      const node = server.store.find({ apiVersion: 'v1', kind: 'Node', name });
      if (!isReady(node)) found.push(`the node ${name} is not Ready`);
      const { taints = [] } = (node?.spec ?? {}) as { taints?: readonly { key: string }[] };
      const role = 'node-role.kubernetes.io/control-plane';
      const marked = node?.metadata.labels?.[role] !== undefined;
      if (marked !== controlPlanes.has(name)) found.push(`the node ${name} has the wrong role`);
      const { hosts, groups = {} } = sim.options.config.spec;
      const { taints: own, group = '', roles = [] } = hosts.find((host) => host.name === name) ?? {};
      const wanted =
        (own ?? groups[group]?.taints)?.some(({ key }) => key === role) ?? roles.join() === 'control-plane';
      if (taints.some(({ key }) => key === role) !== wanted) found.push(`${name} has the wrong taints`);
    }
    for (const { metadata } of server.store.all('Node'))
      if (!sim.lists(metadata.name as HostId)) found.push(`the node ${metadata.name} is left`);
    for (const secret of server.store.all('Secret')) {
      const token = secret.type === 'bootstrap.kubernetes.io/token';
      // `kubeadm init` always creates a token. It is tolerated if it expires within a minute.
      if (token && expiryOf(secret) > sim.clock.now().getTime() + 60_000) found.push(`${secret.metadata.name} is left`);
    }
  }
  return found;
}
