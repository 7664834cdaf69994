import { stringify } from 'yaml';
import type { Machine } from '../../lab/index.ts';
import { setKernelDefaults } from '../../lab/kernel-defaults.ts';
import { LAB_KUBELET } from './nodes.ts';
import { sh } from './plain-kubeadm.ts';

// Writes the files that Kubespray puts on a node before kubeadm runs. kubespray.ts makes the cluster.

export const SSL = '/etc/kubernetes/ssl';
export const DNS = '10.233.0.3';

const SYSCTLS = `net.ipv4.ip_forward=1
net.ipv4.ip_local_reserved_ports=30000-32767
net.bridge.bridge-nf-call-iptables=1
net.bridge.bridge-nf-call-arptables=1
net.bridge.bridge-nf-call-ip6tables=1
kernel.keys.root_maxbytes=25000000
kernel.keys.root_maxkeys=1000000
kernel.panic=10
kernel.panic_on_oops=1
vm.overcommit_memory=1
vm.panic_on_oom=0
`;

/** The environment file sets only some of these variables. */
const VARIABLES =
  `KUBE_LOGTOSTDERR KUBE_LOG_LEVEL KUBELET_API_SERVER KUBELET_ADDRESS KUBELET_PORT KUBELET_HOSTNAME KUBELET_ARGS
  DOCKER_SOCKET KUBELET_NETWORK_PLUGIN KUBELET_VOLUME_PLUGIN KUBELET_CLOUDPROVIDER`.split(/\s+/);

const KUBELET_UNIT = `[Unit]
Description=Kubernetes Kubelet Server
After=containerd.service
Wants=containerd.service

[Service]
EnvironmentFile=-/etc/kubernetes/kubelet.env
ExecStart=/usr/local/bin/kubelet${VARIABLES.map((name) => ` \\\n\t\t$${name}`).join('')}
Restart=always
RestartSec=10s

[Install]
WantedBy=multi-user.target
`;

function kubeletEnvironment({ name, address }: Machine): string {
  return `KUBE_LOG_LEVEL="--v=2"
KUBELET_ADDRESS="--node-ip=${address}"
KUBELET_HOSTNAME="--hostname-override=${name}"

KUBELET_ARGS="--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \\
--config=/etc/kubernetes/kubelet-config.yaml \\
--kubeconfig=/etc/kubernetes/kubelet.conf \\
--runtime-cgroups=/system.slice/containerd.service \\
 "
KUBELET_CLOUDPROVIDER=""

PATH=/usr/local/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
`;
}

function kubeletConfig({ address }: Machine): object {
  const reserved = { 'ephemeral-storage': '500Mi', pid: '1000' };
  return {
    apiVersion: 'kubelet.config.k8s.io/v1beta1',
    kind: 'KubeletConfiguration',
    nodeStatusUpdateFrequency: '10s',
    authentication: {
      anonymous: { enabled: false },
      webhook: { enabled: true },
      x509: { clientCAFile: `${SSL}/ca.crt` },
    },
    authorization: { mode: 'Webhook' },
    staticPodPath: '/etc/kubernetes/manifests',
    cgroupDriver: 'systemd',
    containerLogMaxFiles: 5,
    containerLogMaxSize: '10Mi',
    containerRuntimeEndpoint: 'unix:///var/run/containerd/containerd.sock',
    maxPods: 110,
    podPidsLimit: -1,
    address,
    readOnlyPort: 0,
    healthzPort: 10248,
    healthzBindAddress: '127.0.0.1',
    kubeletCgroups: '/system.slice/kubelet.service',
    clusterDomain: 'cluster.local',
    protectKernelDefaults: true,
    rotateCertificates: true,
    clusterDNS: [DNS],
    kubeReserved: { cpu: '100m', memory: '256Mi', ...reserved },
    systemReserved: { cpu: '500m', memory: '512Mi', ...reserved },
    resolvConf: '/etc/resolv.conf',
    eventRecordQPS: 50,
    shutdownGracePeriod: '60s',
    shutdownGracePeriodCriticalPods: '20s',
    maxParallelImagePulls: 1,
    ...LAB_KUBELET,
  };
}

/** Turns the layout of the lab's preinstalled software into Kubespray's. Starts no kubelet. */
export async function prepareNode(machine: Machine): Promise<void> {
  await setKernelDefaults(machine);
  await machine.writeFile('/etc/sysctl.conf', SYSCTLS);
  await machine.writeFile('/etc/kubernetes/kubelet-config.yaml', stringify(kubeletConfig(machine)), 0o600);
  await machine.writeFile('/etc/kubernetes/kubelet.env', kubeletEnvironment(machine), 0o600);
  await machine.writeFile('/etc/systemd/system/kubelet.service', KUBELET_UNIT, 0o600);
  await sh(
    machine,
    `sysctl --ignore --load /etc/sysctl.conf
    rm -r /usr/lib/systemd/system/kubelet.service{,.d} /etc/default/kubelet /etc/kubernetes/manifests/.kubelet-keep
    ${machine.name.startsWith('cp-') ? '' : 'rm /usr/local/bin/kubectl'}
    mv /usr/local/sbin/runc /usr/local/bin; chmod 640 /etc/containerd/config.toml
    mv /usr/lib/systemd/system/containerd.service /etc/systemd/system
    ln -sf /etc/systemd/system/containerd.service /etc/systemd/system/multi-user.target.wants
    useradd --system kube
    mkdir -p ${SSL} /etc/cni/net.d /usr/libexec/kubernetes; ln -sT ${SSL} /etc/kubernetes/pki
    chown kube /etc/kubernetes{,/manifests}; chown -R kube /etc/cni /opt/cni /usr/libexec/kubernetes
    systemctl daemon-reload; systemctl enable kubelet`,
  );
}

/** Gives a worker the static pod that forwards port 6443 of localhost to all API servers. */
export async function writeProxy(worker: Machine, servers: readonly Machine[]): Promise<void> {
  const config = `global
  maxconn 400
defaults
  mode tcp
  retries 3
  option redispatch 1
  timeout connect 1s
  timeout client 10m
  timeout server 10m
frontend health
  bind :8081
  mode http
  monitor-uri /healthz
listen apiservers
  bind 127.0.0.1:6443
  balance leastconn
${servers.map(({ name, address }) => `  server ${name} ${address}:6443\n`).join('')}`;
  const probe = () => ({ httpGet: { path: '/healthz', port: 8081 } });
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'nginx-proxy', namespace: 'kube-system', labels: { 'k8s-app': 'kube-nginx' } },
    spec: {
      hostNetwork: true,
      dnsPolicy: 'ClusterFirstWithHostNet',
      priorityClassName: 'system-node-critical',
      containers: [
        {
          name: 'nginx-proxy',
          image: 'keelson.dev/lab/haproxy:2.6.12',
          command: ['haproxy', '-W', '-db', '-f', '/etc/nginx/nginx.conf'],
          resources: { requests: { cpu: '25m', memory: '32M' } },
          livenessProbe: probe(),
          readinessProbe: probe(),
          volumeMounts: [{ name: 'etc-nginx', mountPath: '/etc/nginx', readOnly: true }],
        },
      ],
      volumes: [{ name: 'etc-nginx', hostPath: { path: '/etc/nginx' } }],
    },
  };
  await worker.writeFile('/etc/nginx/nginx.conf', config);
  await worker.writeFile('/etc/kubernetes/manifests/nginx-proxy.yml', stringify(pod), 0o640);
}
