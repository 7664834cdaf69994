import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { importImage } from '../../lab/extra-images.ts';
import type { Lab, Machine } from '../../lab/index.ts';
import type { ClusterYaml } from './harness.ts';
import { MAX_PODS } from './in-use/workloads.ts';
import { kubectl, LAB_KUBE_PROXY, LAB_KUBELET } from './nodes.ts';
import { backdateOn, makeOldCas } from './old-cas.ts';

// The procedures of kubernetes.io, without keelson. The machines have their binaries and images already.

const API_VERSION = 'kubeadm.k8s.io/v1beta4';
const PKI = '/etc/kubernetes/pki';
const IGNORED = '--ignore-preflight-errors=SystemVerification';

/** Runs a script as root, and returns its output. The script stops at the first error. */
export async function sh(machine: Machine, script: string): Promise<string> {
  return (
    await machine.exec(['bash', '--norc', '-euo', 'pipefail', '-c', script], { timeoutMs: 900_000 })
  ).stdout.trim();
}

/** Edits a YAML file. The new text is written elsewhere first, because the kubelet would run a second file in its directory. */
export async function edit(machine: Machine, path: string, change: (fields: ClusterYaml) => void): Promise<void> {
  const fields: ClusterYaml = parse(await machine.readFile(path));
  change(fields);
  await machine.writeFile('/root/edited', stringify(fields, { lineWidth: 0 }));
  await sh(machine, `chmod --reference=${path} /root/edited; mv /root/edited ${path}`);
}

/** Returns the machines whose names begin with `cp`, `etcd` or `worker`. */
export function named(lab: Pick<Lab, 'machines'>, role: 'cp' | 'etcd' | 'worker'): readonly Machine[] {
  return lab.machines().filter(({ name }) => name.startsWith(`${role}-`));
}

/** Returns the address and port of the load balancer; undefined for a single control plane, which has no endpoint. */
export function endpointOf(lab: Lab): string | undefined {
  return named(lab, 'cp').length > 1 ? `${lab.gateway.replace(/\d+$/, '200')}:8443` : undefined;
}

const documents = (...all: readonly object[]): string => all.map((one) => stringify(one)).join('---\n');

/** Follows "Creating a cluster with kubeadm", or "Creating Highly Available Clusters with kubeadm" for several control planes. */
export async function initAndJoin(lab: Lab, kubernetesVersion: string): Promise<void> {
  const [first, members, workers] = [lab.machine('cp-0'), named(lab, 'etcd'), named(lab, 'worker')];
  const others = named(lab, 'cp').slice(1);
  const endpoint = endpointOf(lab);
  await Promise.all([first, ...others, ...workers].map(prepareNode));
  if (endpoint !== undefined) await startLoadBalancer([first, ...others], endpoint);
  if (members.length > 0) await startEtcd(lab, kubernetesVersion);
  const external = {
    endpoints: members.map(({ address }) => `https://${address}:2379`),
    caFile: `${PKI}/etcd/ca.crt`,
    certFile: `${PKI}/apiserver-etcd-client.crt`,
    keyFile: `${PKI}/apiserver-etcd-client.key`,
  };
  const certificateKey = await sh(first, 'kubeadm certs certificate-key');
  const config = documents(
    {
      apiVersion: API_VERSION,
      kind: 'InitConfiguration',
      certificateKey,
      localAPIEndpoint: { advertiseAddress: first.address },
    },
    {
      apiVersion: API_VERSION,
      kind: 'ClusterConfiguration',
      kubernetesVersion,
      controlPlaneEndpoint: endpoint,
      networking: { podSubnet: '10.244.0.0/16' },
      etcd: members.length > 0 ? { external } : undefined,
    },
    { apiVersion: 'kubelet.config.k8s.io/v1beta1', kind: 'KubeletConfiguration', ...LAB_KUBELET, maxPods: MAX_PODS },
    { apiVersion: 'kubeproxy.config.k8s.io/v1alpha1', kind: 'KubeProxyConfiguration', ...LAB_KUBE_PROXY },
  );
  await first.writeFile('/root/kubeadm.yaml', config, 0o600);
  await makeOldCas(first, '/root/kubeadm.yaml', PKI, [
    'ca',
    'front-proxy-ca',
    ...(members.length > 0 ? [] : ['etcd/ca']),
  ]);
  await sh(first, `kubeadm init --config /root/kubeadm.yaml ${others.length > 0 ? '--upload-certs' : ''} ${IGNORED}`);
  await first.writeFile(
    '/root/flannel.yaml',
    readFileSync(join(import.meta.dirname, '../../lab/testing/flannel.yaml')),
  );
  await kubectl(first, 'apply', '-f', '/root/flannel.yaml');
  const joins = `${await sh(first, 'kubeadm token create --print-join-command')} ${IGNORED}`;
  const asControlPlane = `--control-plane --certificate-key ${certificateKey}`;
  for (const other of others)
    await sh(other, `${joins} ${asControlPlane} --apiserver-advertise-address ${other.address}`);
  await Promise.all(workers.map((worker) => sh(worker, joins)));
  await routesExist([first, ...others, ...workers]);
}

/** Waits until each node has a route to the pods of each other one. After an outage of the API, flannel can need two minutes to notice a new node. */
async function routesExist(nodes: readonly Machine[]): Promise<void> {
  const routes = 'ip -o route show dev flannel.1 2>/dev/null | wc -l';
  const script = `until [ "$(${routes})" -ge ${nodes.length - 1} ]; do sleep 0.5; done`;
  await Promise.all(nodes.map((node) => sh(node, script)));
}

async function prepareNode(machine: Machine): Promise<void> {
  await machine.writeFile('/etc/sysctl.d/k8s.conf', 'net.ipv4.ip_forward = 1\n');
  await sh(machine, 'sysctl -p /etc/sysctl.d/k8s.conf; systemctl start containerd; systemctl enable kubelet');
}

/** Starts haproxy and keepalived as services on the control planes, and waits for the virtual IP. */
async function startLoadBalancer(controlPlanes: readonly Machine[], endpoint: string): Promise<void> {
  const [virtualIp, port] = endpoint.split(':');
  const haproxy = `defaults
  mode tcp
  timeout connect 5s
  timeout client 35s
  timeout server 35s
frontend apiserver
  bind *:${port}
  default_backend apiservers
backend apiservers
  option httpchk
  http-check connect ssl
  http-check send meth GET uri /readyz
  default-server check inter 1s fall 2 rise 2 verify none
${controlPlanes.map(({ name, address }) => `  server ${name} ${address}:6443\n`).join('')}`;
  const keepalived = (priority: number): string => `vrrp_instance apiserver {
  state BACKUP
  interface host0
  virtual_router_id 51
  priority ${priority}
  virtual_ipaddress {
    ${virtualIp}/24
  }
}
`;
  for (const [n, machine] of controlPlanes.entries()) {
    await machine.writeFile('/etc/haproxy/haproxy.cfg', haproxy);
    await machine.writeFile('/etc/keepalived/keepalived.conf', keepalived(102 - n));
    await sh(machine, 'systemctl enable haproxy keepalived; systemctl restart haproxy keepalived');
    if (n === 0) await sh(machine, `until [ -n "$(ip -o address show to ${virtualIp})" ]; do sleep 0.2; done`);
  }
}

/** Follows "Set up a High Availability etcd Cluster with kubeadm". The CA's key stays on etcd-0. */
async function startEtcd(lab: Lab, kubernetesVersion: string): Promise<void> {
  const [first, members] = [lab.machine('etcd-0'), named(lab, 'etcd')];
  const copy = async (files: readonly string[], to: Machine): Promise<void> => {
    for (const file of files)
      await to.writeFile(
        `${PKI}/${file}`,
        await first.readFile(`${PKI}/${file}`),
        file.endsWith('.key') ? 0o600 : 0o644,
      );
  };
  const pairs = (...names: readonly string[]) => names.flatMap((name) => [`${name}.crt`, `${name}.key`]);
  const leaves = ['etcd/server', 'etcd/peer', 'etcd/healthcheck-client', 'apiserver-etcd-client'];
  await sh(first, `kubeadm init phase certs etcd-ca --kubernetes-version ${kubernetesVersion}`);
  await backdateOn(first, `${PKI}/etcd/ca.crt`);
  // The first machine issues all certificates, its own last.
  for (const member of members.toReversed()) {
    await superviseEtcd(member);
    for (const machine of [first, member])
      await machine.writeFile('/root/kubeadmcfg.yaml', memberConfig(member, members, kubernetesVersion));
    for (const leaf of leaves)
      await sh(first, `kubeadm init phase certs ${leaf.replace('/', '-')} --config /root/kubeadmcfg.yaml`);
    if (member.name !== first.name) {
      await copy(['etcd/ca.crt', ...pairs(...leaves)], member);
      await sh(first, `find ${PKI} -not -name ca.crt -not -name ca.key -type f -delete`);
    }
  }
  await Promise.all(
    members.map((member) => sh(member, 'kubeadm init phase etcd local --config /root/kubeadmcfg.yaml')),
  );
  for (const member of members) await sh(member, 'until curl -fs http://127.0.0.1:2381/health; do sleep 0.5; done');
  await copy(['etcd/ca.crt', ...pairs('apiserver-etcd-client')], lab.machine('cp-0'));
}

/** Lets the kubelet run static pods without an API server. */
async function superviseEtcd(machine: Machine): Promise<void> {
  const folder = '/etc/systemd/system/kubelet.service.d';
  const config = {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    authentication: { anonymous: { enabled: false }, webhook: { enabled: false } },
    authorization: { mode: 'AlwaysAllow' },
    cgroupDriver: 'systemd',
    address: '127.0.0.1',
    containerRuntimeEndpoint: 'unix:///var/run/containerd/containerd.sock',
    staticPodPath: '/etc/kubernetes/manifests',
    ...LAB_KUBELET,
  };
  const start = `${await sh(machine, 'command -v kubelet')} --config=${folder}/kubelet.conf`;
  await machine.writeFile(`${folder}/kubelet.conf`, stringify(config));
  await machine.writeFile(
    `${folder}/20-etcd-service-manager.conf`,
    `[Service]\nExecStart=\nExecStart=${start}\nRestart=always\n`,
  );
  await sh(
    machine,
    'systemctl daemon-reload; systemctl start containerd; systemctl enable kubelet; systemctl restart kubelet',
  );
}

function memberConfig({ name, address }: Machine, members: readonly Machine[], kubernetesVersion: string): string {
  const flags = {
    'initial-cluster': members.map((one) => `${one.name}=https://${one.address}:2380`).join(','),
    'initial-cluster-state': 'new',
    name,
    'listen-peer-urls': `https://${address}:2380`,
    'listen-client-urls': `https://${address}:2379`,
    'advertise-client-urls': `https://${address}:2379`,
    'initial-advertise-peer-urls': `https://${address}:2380`,
  };
  const extraArgs = Object.entries(flags).map(([flag, value]) => ({ name: flag, value }));
  const local = { serverCertSANs: [address], peerCertSANs: [address], extraArgs };
  return documents(
    {
      apiVersion: API_VERSION,
      kind: 'InitConfiguration',
      nodeRegistration: { name },
      localAPIEndpoint: { advertiseAddress: address },
    },
    { apiVersion: API_VERSION, kind: 'ClusterConfiguration', kubernetesVersion, etcd: { local } },
  );
}

/** Puts binaries of a version, by default the default one, in the place of the machines' own. Restarts nothing. */
export async function installNewer(
  machines: readonly Machine[],
  names: readonly string[],
  kubernetesVersion = defaultKubernetesVersion,
): Promise<void> {
  const { dir, manifest } = await ensureBundle({ content: 'cluster', kubernetesVersion });
  for (const file of manifest.files.filter(({ name }) => names.includes(name))) {
    const content = readFileSync(join(dir, file.path));
    await Promise.all(machines.map((machine) => machine.writeFile(file.install, content, 0o755)));
  }
}

/** Gives nodes the images of a version, in place of a registry from which they could pull them. */
export async function offerNewerImages(
  machines: readonly Machine[],
  kubernetesVersion = defaultKubernetesVersion,
): Promise<void> {
  const { dir, manifest } = await ensureBundle({ content: 'cluster', kubernetesVersion });
  const offer = async (machine: Machine): Promise<void> => {
    const present = (await sh(machine, 'ctr --namespace=k8s.io images list --quiet')).split('\n');
    const needed = machine.name.startsWith('cp-') ? /^registry\.k8s\.io\// : /\/(?:kube-proxy|coredns|pause):/;
    for (const { name, path } of manifest.images)
      if (needed.test(name) && !present.includes(name)) await importImage(machine, join(dir, path));
  };
  await Promise.all(machines.map(offer));
}

/** Follows "Upgrading kubeadm clusters" for one control plane and its workers, without the drains. `first` and `others` are the commands of kubeadm. */
export async function upgradeWithKubeadm(lab: Lab, first: string, others: string): Promise<void> {
  await Promise.all([offerNewerImages(lab.machines()), installNewer(lab.machines(), ['kubeadm'])]);
  await sh(lab.machine('cp-0'), `${first} --yes`);
  for (const worker of named(lab, 'worker')) await sh(worker, others);
  await installNewer(lab.machines(), ['kubelet', 'kubectl']);
  for (const machine of lab.machines()) await sh(machine, 'systemctl restart kubelet');
}
