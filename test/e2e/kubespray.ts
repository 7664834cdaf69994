import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { olderKubernetesVersion as kubernetesVersion } from '../../lab/bundle/versions.ts';
import type { Lab, Machine } from '../../lab/index.ts';
import type { TestCluster } from './harness.ts';
import { DNS, prepareNode, SSL, writeProxy } from './kubespray-node.ts';
import { createNodes, kubectl, LAB_KUBE_PROXY } from './nodes.ts';
import { backdateOn, makeOldCas } from './old-cas.ts';
import { named, sh } from './plain-kubeadm.ts';

// The fixture "a cluster of Kubespray": its paths, owners, units and flags, as Kubespray 2.29 sets them by default. Secrets are encrypted too.
// The lab has no Calico, nginx or DNS cache. So the pod network is flannel, the workers' proxy is haproxy under nginx's names, and pods ask CoreDNS directly.

export const ETCD_SSL = '/etc/ssl/etcd/ssl';
const PODS = '10.233.64.0/18';
const KUBEADM = 'kubeadm.k8s.io/v1beta4';
const IGNORED = '--ignore-preflight-errors=SystemVerification';

const lines = (...all: readonly string[]): string => `${all.join('\n')}\n`;
const documents = (...all: readonly object[]): string => all.map((one) => stringify(one)).join('---\n');
const listed = (flags: Readonly<Record<string, string | number | boolean>>) =>
  Object.entries(flags).map(([name, value]) => ({ name, value: String(value) }));

/** Returns three control planes and a worker. The cluster's directory has no cluster.yaml. */
export async function createAsKubespray(name: string): Promise<TestCluster> {
  const machines = ['cp-0', 'cp-1', 'cp-2', 'worker-0'].map((one) => ({ name: one }));
  const cluster = await createNodes({ name, machines, kubernetesVersion });
  try {
    rmSync(cluster.configFile);
    const { lab } = cluster;
    await issueEtcdCertificates(lab);
    await Promise.all(lab.machines().map(prepareNode));
    await Promise.all(named(lab, 'cp').map((one) => Promise.all([startEtcd(lab, one), prepareControlPlane(one)])));
    await writeProxy(lab.machine('worker-0'), named(lab, 'cp'));
    await initAndJoin(lab);
    return cluster;
  } catch (error) {
    console.error(await logsOf(cluster));
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
}

/** Returns what explains a failure on the machines. */
async function logsOf({ machines }: TestCluster): Promise<string> {
  const script = `journalctl --no-pager -n 12 -u etcd; journalctl --no-pager -n 25 -u kubelet; ls -l /etc/kubernetes /etc/kubernetes/manifests
    tail -n 8 /var/log/pods/kube-system_{etcd,kube-apiserver}-*/*/*.log`;
  const all = machines().map(
    async (one) => `${one.name}\n${await sh(one, `set +e; { ${script}; } 2>&1 | cut -c1-300; :`)}`,
  );
  return (await Promise.all(all)).join('\n');
}

/** Gives every member all certificates and the CA's key. The worker gets a client certificate, as with flannel or Cilium. */
async function issueEtcdCertificates(lab: Lab): Promise<void> {
  const [first, all] = [lab.machine('cp-0'), named(lab, 'cp')];
  const ofService = ['.kube-system.svc.cluster.local', '.kube-system.svc', '.kube-system', ''].map(
    (end) => `etcd${end}`,
  );
  const names = ['localhost', ...all.map(({ name }) => name), 'lb-apiserver.kubernetes.local', ...ofService].map(
    (one) => `DNS:${one}`,
  );
  const addresses = [...all.map(({ address }) => address), '127.0.0.1', '::1'].map((one) => `IP:${one}`);
  const extensions = ['extendedKeyUsage=clientAuth,serverAuth', `subjectAltName=${[...names, ...addresses].join()}`];
  await first.writeFile('/root/leaf.conf', lines('basicConstraints=CA:FALSE', ...extensions));
  await sh(
    first,
    `mkdir -p ${ETCD_SSL}; cd ${ETCD_SSL}
    openssl genrsa -out ca-key.pem 2048
    openssl req -x509 -new -key ca-key.pem -days 36500 -subj /CN=etcd-ca -out ca.pem`,
  );
  await backdateOn(first, `${ETCD_SSL}/ca.pem`, `${ETCD_SSL}/ca-key.pem`);
  const archive = await sh(
    first,
    `cd ${ETCD_SSL}
    for leaf in {member,admin,node}-cp-{0,1,2} node-worker-0; do
      openssl req -new -newkey rsa:2048 -nodes -keyout $leaf-key.pem -subj /CN=etcd-$leaf |
        openssl x509 -req -CA ca.pem -CAkey ca-key.pem -set_serial $RANDOM$RANDOM -days 36500 -extfile /root/leaf.conf -out $leaf.pem
    done
    tar c . | base64 -w0`,
  );
  for (const machine of lab.machines()) {
    const own = machine.name.startsWith('cp-') ? '' : `./ca.pem ./node-${machine.name}{,-key}.pem`;
    await machine.writeFile('/root/etcd.tar', Buffer.from(archive, 'base64'), 0o600);
    await sh(
      machine,
      `useradd --system etcd
      mkdir -p ${ETCD_SSL}; tar xf /root/etcd.tar -C ${ETCD_SSL} ${own}; rm /root/etcd.tar
      chown -R etcd:root /etc/ssl/etcd; chmod -R 700 /etc/ssl/etcd`,
    );
  }
}

const ETCD_UNIT = `[Unit]
After=network.target

[Service]
Type=notify
User=root
EnvironmentFile=/etc/etcd.env
ExecStart=/usr/local/bin/etcd
NotifyAccess=all
Restart=always
RestartSec=10s

[Install]
WantedBy=multi-user.target
`;

async function startEtcd(lab: Lab, machine: Machine): Promise<void> {
  const { name, address } = machine;
  const memberOf = (one: Machine): string => `etcd${Number(one.name.at(-1)) + 1}`;
  const tls = { TRUSTED_CA_FILE: 'ca', CERT_FILE: `member-${name}`, KEY_FILE: `member-${name}-key` };
  const settings = {
    NAME: memberOf(machine),
    DATA_DIR: '/var/lib/etcd',
    ADVERTISE_CLIENT_URLS: `https://${address}:2379`,
    LISTEN_CLIENT_URLS: `https://${address}:2379,https://127.0.0.1:2379`,
    INITIAL_ADVERTISE_PEER_URLS: `https://${address}:2380`,
    LISTEN_PEER_URLS: `https://${address}:2380`,
    INITIAL_CLUSTER: named(lab, 'cp')
      .map((one) => `${memberOf(one)}=https://${one.address}:2380`)
      .join(),
    INITIAL_CLUSTER_STATE: 'new',
    INITIAL_CLUSTER_TOKEN: 'k8s_etcd',
    METRICS: 'basic',
    ELECTION_TIMEOUT: 5000,
    HEARTBEAT_INTERVAL: 250,
    PROXY: 'off',
    ENABLE_V2: true,
    AUTO_COMPACTION_RETENTION: 8,
    SNAPSHOT_COUNT: 100_000,
    QUOTA_BACKEND_BYTES: 2 ** 31,
    MAX_REQUEST_BYTES: 1_572_864,
    LOG_LEVEL: 'info',
    MAX_SNAPSHOTS: 5,
    MAX_WALS: 5,
    CLIENT_CERT_AUTH: true,
    PEER_CLIENT_CERT_AUTH: 'True',
    EXPERIMENTAL_INITIAL_CORRUPT_CHECK: 'True',
    EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL: '5s',
  };
  const variables = [
    ...Object.entries(settings).map(([key, value]) => `ETCD_${key}=${value}`),
    ...Object.entries(tls).flatMap(([key, file]) =>
      ['', 'PEER_'].map((of) => `ETCD_${of}${key}=${ETCD_SSL}/${file}.pem`),
    ),
  ];
  const ofEtcdctl = [
    'ETCDCTL_ENDPOINTS=https://127.0.0.1:2379',
    `ETCDCTL_CACERT=${ETCD_SSL}/ca.pem`,
    `ETCDCTL_KEY=${ETCD_SSL}/admin-${name}-key.pem`,
    `ETCDCTL_CERT=${ETCD_SSL}/admin-${name}.pem`,
  ];
  await machine.writeFile('/etc/etcd.env', lines(...variables, ...ofEtcdctl), 0o640);
  await machine.writeFile('/etc/systemd/system/etcd.service', ETCD_UNIT);
  // The binary comes from the image, because the lab has no release archive of etcd. The image also gets that binary's version as a tag, as in a registry.
  await sh(
    machine,
    `mkdir /root/image; cd /root/image
    image=$(kubeadm config images list --kubernetes-version ${kubernetesVersion} | grep /etcd:)
    ctr -n k8s.io images export image.tar "$image"
    tar xf image.tar
    for blob in blobs/sha256/*; do tar xf $blob 2>/dev/null || :; done
    install usr/local/bin/etcd /usr/local/bin/etcd; cd; rm -r /root/image
    ctr -n k8s.io images tag --force "$image" "\${image%:*}:v$(etcd --version | sed -n 's/^etcd Version: //p')"
    install -d -m 700 /var/lib/etcd
    systemctl enable --now etcd
    sed -i 's/CLUSTER_STATE=new/CLUSTER_STATE=existing/' /etc/etcd.env`,
  );
}

const encryption = stringify({
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'EncryptionConfiguration',
  resources: [
    {
      resources: ['secrets'],
      providers: [
        { secretbox: { keys: [{ name: 'key', secret: randomBytes(32).toString('base64') }] } },
        { identity: {} },
      ],
    },
  ],
});

async function prepareControlPlane(machine: Machine): Promise<void> {
  await machine.writeFile(
    '/etc/kubernetes/kubescheduler-config.yaml',
    stringify({
      apiVersion: 'kubescheduler.config.k8s.io/v1',
      kind: 'KubeSchedulerConfiguration',
      clientConnection: { kubeconfig: '/etc/kubernetes/scheduler.conf' },
    }),
  );
  await machine.writeFile(`${SSL}/secrets_encryption.yaml`, encryption, 0o640);
}

function clusterConfiguration(lab: Lab): object {
  const machines = named(lab, 'cp');
  const scheduler = '/etc/kubernetes/kubescheduler-config.yaml';
  const external = {
    endpoints: machines.map(({ address }) => `https://${address}:2379`),
    caFile: `${ETCD_SSL}/ca.pem`,
    certFile: `${ETCD_SSL}/node-cp-0.pem`,
    keyFile: `${ETCD_SSL}/node-cp-0-key.pem`,
  };
  const common = { 'bind-address': '::', profiling: 'False' };
  return {
    apiVersion: KUBEADM,
    kind: 'ClusterConfiguration',
    clusterName: 'cluster.local',
    kubernetesVersion,
    encryptionAlgorithm: 'RSA-2048',
    certificatesDir: SSL,
    controlPlaneEndpoint: `${lab.machine('cp-0').address}:6443`,
    etcd: { external },
    networking: { dnsDomain: 'cluster.local', serviceSubnet: '10.233.0.0/18', podSubnet: PODS },
    apiServer: {
      certSANs: [
        'localhost',
        '127.0.0.1',
        '::1',
        'lb-apiserver.kubernetes.local',
        ...machines.flatMap(({ name, address }) => [name, address]),
      ],
      extraArgs: listed({
        ...common,
        'etcd-compaction-interval': '5m0s',
        'default-not-ready-toleration-seconds': 300,
        'default-unreachable-toleration-seconds': 300,
        'anonymous-auth': 'True',
        'authorization-mode': 'Node,RBAC',
        'apiserver-count': machines.length,
        'endpoint-reconciler-type': 'lease',
        'service-node-port-range': '30000-32767',
        'service-cluster-ip-range': '10.233.0.0/18',
        'kubelet-preferred-address-types': 'InternalDNS,InternalIP,Hostname,ExternalDNS,ExternalIP',
        'request-timeout': '1m0s',
        'enable-aggregator-routing': 'False',
        'service-account-lookup': 'True',
        'encryption-provider-config': `${SSL}/secrets_encryption.yaml`,
        'storage-backend': 'etcd3',
        'allow-privileged': true,
        'event-ttl': '1h0m0s',
      }),
      extraVolumes: [
        {
          name: 'usr-share-ca-certificates',
          hostPath: '/usr/share/ca-certificates',
          mountPath: '/usr/share/ca-certificates',
          readOnly: true,
        },
      ],
    },
    controllerManager: {
      extraArgs: listed({
        ...common,
        'node-monitor-grace-period': '40s',
        'node-monitor-period': '5s',
        'cluster-cidr': PODS,
        'service-cluster-ip-range': '10.233.0.0/18',
        'node-cidr-mask-size-ipv4': 24,
        'terminated-pod-gc-threshold': 12_500,
        'leader-elect-lease-duration': '15s',
        'leader-elect-renew-deadline': '10s',
        'configure-cloud-routes': false,
      }),
    },
    scheduler: {
      extraArgs: listed({ ...common, config: scheduler }),
      extraVolumes: [{ name: 'kubescheduler-config', hostPath: scheduler, mountPath: scheduler, readOnly: true }],
    },
  };
}

async function initAndJoin(lab: Lab): Promise<void> {
  const first = lab.machine('cp-0');
  const certificateKey = await sh(first, 'kubeadm certs certificate-key');
  const config = (dns: object): string =>
    documents(
      {
        apiVersion: KUBEADM,
        kind: 'InitConfiguration',
        certificateKey,
        localAPIEndpoint: { advertiseAddress: first.address },
      },
      { ...clusterConfiguration(lab), dns },
      {
        apiVersion: 'kubelet.config.k8s.io/v1beta1',
        kind: 'KubeletConfiguration',
        failCgroupV1: false,
        clusterDNS: [DNS],
      },
      { apiVersion: 'kubeproxy.config.k8s.io/v1alpha1', kind: 'KubeProxyConfiguration', ...LAB_KUBE_PROXY },
    );
  await first.writeFile('/root/kubeadm.yaml', config({ disabled: true }), 0o600);
  await first.writeFile('/root/dns.yaml', config({}), 0o600);
  await makeOldCas(first, '/root/kubeadm.yaml', SSL, ['ca', 'front-proxy-ca']);
  // Kubespray's own CoreDNS has a Service of another name, at the third address.
  await sh(
    first,
    `kubeadm init --config /root/kubeadm.yaml --upload-certs ${IGNORED}
    kubeadm init phase addon coredns --config /root/dns.yaml
    export KUBECONFIG=/etc/kubernetes/admin.conf
    kubectl -n kube-system get service kube-dns -o yaml | sed 's/^  name: kube-dns/  name: coredns/; s/10.233.0.10/${DNS}/; /^  resourceVersion:/d; /^  uid:/d' | kubectl create -f -
    kubectl -n kube-system delete service kube-dns
    kubectl create clusterrolebinding kubespray:system:node --clusterrole=system:node --group=system:nodes`,
  );
  const joins = `${await sh(first, 'kubeadm token create --print-join-command')} ${IGNORED}`;
  const asControlPlane = `--control-plane --certificate-key ${certificateKey} --apiserver-advertise-address`;
  await Promise.all([
    ...named(lab, 'cp')
      .slice(1)
      .map((other) => sh(other, `${joins} ${asControlPlane} ${other.address}`)),
    sh(lab.machine('worker-0'), `${joins},DirAvailable--etc-kubernetes-manifests`),
  ]);
  await useLocalhost(lab);
  await kubectl(first, 'create', 'secret', 'generic', 'kept', '--from-literal=is=there');
  await startFlannel(lab);
}

/** Each control plane's clients use its own API server, and those of a worker use its proxy. */
async function useLocalhost(lab: Lab): Promise<void> {
  const to = (host: string): string => `'s#server: .*#server: https://${host}:6443#'`;
  const move = (machine: Machine, host: string, files: string) =>
    sh(machine, `sed -i ${to(host)} /etc/kubernetes/${files}.conf; systemctl restart kubelet`);
  await Promise.all([
    ...named(lab, 'cp').map((one) => move(one, '127.0.0.1', '{admin,kubelet,scheduler,controller-manager}')),
    move(lab.machine('worker-0'), 'localhost', 'kubelet'),
  ]);
  await sh(
    lab.machine('cp-0'),
    `export KUBECONFIG=/etc/kubernetes/admin.conf
    kubectl -n kube-system get configmap kube-proxy -o yaml | sed ${to('127.0.0.1')} | kubectl replace -f -
    kubectl -n kube-system delete pods --selector=k8s-app=kube-proxy
    kubectl -n kube-system rollout status daemonset/kube-proxy --timeout=300s`,
  );
}

async function startFlannel(lab: Lab): Promise<void> {
  const first = lab.machine('cp-0');
  const [, ...withoutNamespace] = readFileSync(join(import.meta.dirname, '../../lab/testing/flannel.yaml'), 'utf8')
    .replaceAll('namespace: kube-flannel', 'namespace: kube-system')
    .replace('10.244.0.0/16', PODS)
    .split('---\n');
  await first.writeFile('/root/flannel.yaml', withoutNamespace.join('---\n'));
  await kubectl(first, 'apply', '-f', '/root/flannel.yaml');
  // flannel looks ready at once, but exits after 30 s if it has started before kube-proxy.
  await Promise.all(lab.machines().map((one) => sh(one, 'until [ -f /run/flannel/subnet.env ]; do sleep 0.5; done')));
  await kubectl(first, 'wait', 'nodes', '--all', '--for=condition=Ready', '--timeout=300s');
  await kubectl(first, 'wait', 'pods', '--all', '--all-namespaces', '--for=condition=Ready', '--timeout=300s');
}
