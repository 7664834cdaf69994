import { readFileSync, renameSync } from 'node:fs';
import { expect, vi } from 'vitest';
import { CONTROL_PLANES, createHaNodes } from '../e2e/ha-cluster.ts';
import type { TestCluster } from '../e2e/harness.ts';
import { kubectl } from '../e2e/nodes.ts';
import { exchangeAll } from '../e2e/other-times.ts';
import { AGREED, APPLY, type Incident, incident, sh } from './incident.ts';
import { journey } from './journey.ts';
import { becomesHealthy } from './settled.ts';

// Each case breaks the cluster, expects the cause in the first line of `status`, and does what the advice says.

const MANIFESTS = '/etc/kubernetes/manifests';

function create(): Promise<TestCluster> {
  return createHaNodes('incidents', {
    machines: [{ name: 'cp-0' }, { name: 'cp-1' }, { name: 'cp-2', disk: { sizeMiB: 1024 } }, { name: 'worker-0' }],
    config: ({ spec }) => {
      spec.etcd.quotaBackendBytes = '48Mi';
    },
  });
}

/** Runs a script while the machine's etcd is stopped. The kubelet only pauses: a new one would wait for minutes for the API server beside it. */
function withoutEtcd(cluster: TestCluster, on: string, script: string): Promise<void> {
  const stop = `pkill -STOP -x kubelet; pkill -KILL -x etcd; while pgrep -x etcd; do sleep 0.1; done`;
  return sh(cluster, on, `${stop}\ncd /var/lib/etcd/member\n${script}\npkill -CONT -x kubelet`);
}

const OVERWRITE = 'dd if=/dev/urandom conv=notrunc status=none';
const boot = (cluster: TestCluster, names: readonly string[]) =>
  Promise.all(names.map((name) => cluster.machine(name).boot()));

const DEAD_WEBHOOK = `kubectl create -f - <<END
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: policy }
webhooks:
  - name: validate.policy.example.com
    admissionReviewVersions: [v1]
    sideEffects: None
    clientConfig: { service: { namespace: policy, name: engine } }
    rules: [{ apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods] }]
END`;

const DEAD_API_SERVICE = `kubectl create -f - <<END
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1beta1.metrics.k8s.io }
spec: { group: metrics.k8s.io, version: v1beta1, groupPriorityMinimum: 100, versionPriority: 100, insecureSkipTLSVerify: true, service: { namespace: metrics, name: server } }
END
kubectl create namespace shop
kubectl delete namespace shop --wait=false`;

const FILL_ETCD = `head -c 700000 /dev/urandom | base64 -w0 >/root/large
for n in $(seq 100); do
  kubectl create configmap large --from-file=/root/large || break
  kubectl delete configmap large || break
done`;

const OTHER_TOKEN_KEY = `cd /etc/kubernetes/pki
openssl genrsa -out sa.key 2048; openssl rsa -in sa.key -pubout -out sa.pub
pkill -KILL -x kube-apiserver`;

const otherTokenKey: Incident = {
  name: 'an API server has loaded another service account key',
  strike: async (cluster) => {
    await sh(cluster, 'cp-2', OTHER_TOKEN_KEY);
    await expect.poll(() => answerToToken(cluster), { timeout: 120_000 }).toBe('401');
  },
  cause: { code: 'status.certificate-damaged', host: 'cp-2', message: /sa\.key on cp-2 differs/ },
  advice: APPLY,
  follow: async (cluster) => {
    await cluster.keelsonEnds(0, ['apply', ...AGREED], { timeoutMs: 600_000 });
    expect(await answerToToken(cluster)).toBe('200');
  },
};

/** Returns the HTTP status with which the API server on cp-2 answers a token that cp-0 has signed. */
async function answerToToken(cluster: TestCluster): Promise<string> {
  const signer = cluster.machine('cp-0');
  const token = await kubectl(signer, '--server', `https://${signer.address}:6443`, 'create', 'token', 'default');
  const ask = `curl -sk --noproxy '*' -o /dev/null -w '%{http_code}' -H "Authorization: Bearer $0" https://127.0.0.1:6443/api || true`;
  return (await cluster.machine('cp-2').exec(['sh', '-c', ask, token.trim()])).stdout;
}

const twoAreDown: Incident = {
  name: 'two of three control planes are down',
  strike: (cluster) => Promise.all(['cp-1', 'cp-2'].map((name) => cluster.machine(name).powerOff())),
  cause: { code: 'host.unreachable', host: 'cp-1', message: /cp-1/ },
  advice: /^Bring back cp-1 and cp-2.*restore --from-member --destroyed cp-1 --destroyed cp-2/,
  follow: (cluster) => boot(cluster, ['cp-1', 'cp-2']),
};

/** Leaves one control plane, so it is the journey's last case. */
const twoNeverReturn: Incident = {
  ...twoAreDown,
  name: 'two of three control planes never return',
  strike: async (cluster) => {
    await kubectl(cluster.machine('cp-0'), 'create', 'configmap', 'before-the-loss');
    await twoAreDown.strike(cluster);
  },
  follow: async (cluster) => {
    const restore = 'restore --from-member --destroyed cp-1 --destroyed cp-2 --yes --confirm lab';
    const { stderr } = await cluster.keelsonEnds(1, restore.split(' '), { timeoutMs: 600_000 });
    expect(stderr.replace(/\s+/g, ' ')).toContain(
      'from cluster.yaml, and run keelson apply --remove cp-1 --remove cp-2',
    );
    cluster.editConfig(({ spec }) => {
      spec.hosts = spec.hosts.filter(({ name }: { name: string }) => name !== 'cp-1' && name !== 'cp-2');
    });
    const noticed = ['wait', '--for=condition=Ready=Unknown', '--timeout=0', 'node/cp-1', 'node/cp-2'];
    await vi.waitFor(() => kubectl(cluster.machine('cp-0'), ...noticed), { timeout: 180_000, interval: 3_000 });
    await cluster.keelsonEnds(0, ['apply', ...AGREED, '--remove', 'cp-1', '--remove', 'cp-2'], { timeoutMs: 600_000 });
    await kubectl(cluster.machine('cp-0'), 'get', 'configmap', 'before-the-loss');
  },
};

const LEAK_ADDRESSES = `. /run/flannel/subnet.env
mkdir -p /var/lib/cni/networks/cbr0; cd /var/lib/cni/networks/cbr0
for n in $(seq 2 254); do
  address=\${FLANNEL_SUBNET%.*}.$n
  [ -e "$address" ] || printf 'gone%s\\r\\neth0' "$n" >"$address"
done`;

const NEW_POD = `image=$(ctr -n k8s.io images ls -q | grep pause | grep -v @ | head -n 1)
kubectl run new --image="$image" --image-pull-policy=IfNotPresent --overrides='{"spec":{"nodeName":"worker-0"}}'`;

const incidents: readonly Incident[] = [
  {
    name: 'a webhook has lost its Service',
    strike: (cluster) => sh(cluster, 'cp-0', DEAD_WEBHOOK),
    cause: { code: 'status.admission', message: /validate\.policy\.example\.com/ },
    advice: /kubectl delete .*/,
  },
  {
    name: 'kube-proxy and CoreDNS are deleted',
    strike: (cluster) =>
      sh(cluster, 'cp-0', 'kubectl -n kube-system delete daemonset/kube-proxy deployment/coredns service/kube-dns'),
    cause: { code: 'status.workload', message: /kube-proxy/ },
    advice: APPLY,
  },
  {
    name: 'a manifest has a typing error',
    strike: (cluster) =>
      sh(
        cluster,
        'cp-1',
        `sed -i 's/^    - kube-apiserver$/&\\n    - --audit-log-maxag=30/' ${MANIFESTS}/kube-apiserver.yaml`,
      ),
    cause: { code: 'status.api-server', host: 'cp-1', message: /unknown flag: --audit-log-maxag/ },
    advice: APPLY,
  },
  {
    name: 'containerd’s file is replaced by one without CRI',
    strike: (cluster) =>
      sh(
        cluster,
        'worker-0',
        `cd /etc/containerd; cp config.toml /root; echo 'disabled_plugins = ["io.containerd.grpc.v1.cri"]' >config.toml; systemctl restart containerd kubelet`,
      ),
    cause: { code: 'status.container-runtime', host: 'worker-0', message: /cri plug-in disabled/ },
    advice: /disabled_plugins = \[\] of \/etc\/containerd\/config.toml, and restart containerd/,
    follow: (cluster) => sh(cluster, 'worker-0', 'cp /root/config.toml /etc/containerd; systemctl restart containerd'),
  },
  {
    name: 'a disk is full',
    strike: async (cluster) => {
      await cluster.machine('cp-2').fillDisk();
      await withoutEtcd(cluster, 'cp-2', '');
    },
    cause: { code: 'check.disk-space', host: 'cp-2', message: /^the disk of cp-2 is full/ },
    advice: /^Free space on cp-2/,
    follow: (cluster) => cluster.machine('cp-2').freeDisk(),
  },
  {
    name: 'etcd has reached its quota',
    strike: (cluster) => sh(cluster, 'cp-0', FILL_ETCD),
    cause: { code: 'status.alarm-nospace', message: /quota/ },
    advice: APPLY,
  },
  {
    name: 'a member’s database is damaged',
    strike: (cluster) => withoutEtcd(cluster, 'cp-1', `${OVERWRITE} of=snap/db bs=4096 count=4`),
    cause: { code: 'status.member-down', host: 'cp-1', message: /damaged/ },
    advice: APPLY,
  },
  {
    name: 'a member’s data is rolled back',
    strike: async (cluster) => {
      await withoutEtcd(cluster, 'cp-2', 'cp -a . /root/member');
      await becomesHealthy(cluster);
      await withoutEtcd(cluster, 'cp-2', 'rm -r ./*; mv /root/member/* .');
    },
    cause: { code: 'status.member-down', host: 'cp-2', message: /damaged/ },
    advice: APPLY,
  },
  {
    name: 'a Node is deleted',
    strike: (cluster) => kubectl(cluster.machine('cp-0'), 'delete', 'node', 'worker-0'),
    cause: { code: 'status.node-missing', host: 'worker-0', message: /deleted/ },
    advice: APPLY,
  },
  {
    name: 'kubeadm reset has run on a control plane',
    strike: (cluster) => sh(cluster, 'cp-1', 'kubeadm reset --force'),
    cause: { code: 'safety.data-gone', host: 'cp-1', message: /data/ },
    advice: APPLY,
  },
  {
    name: 'a control plane is down',
    strike: (cluster) => cluster.machine('cp-1').powerOff(),
    cause: { code: 'host.unreachable', host: 'cp-1', message: /cp-1/ },
    advice: /^Check that the machine is up/,
    follow: (cluster) => boot(cluster, ['cp-1']),
  },
  twoAreDown,
  {
    name: 'all certificates of the control planes have expired',
    strike: async (cluster) => {
      for (const name of CONTROL_PLANES) await exchangeAll({ validitySeconds: 1 }, cluster.machine(name), []);
    },
    cause: { code: 'status.certificate-invalid', host: 'cp-0', message: /expired/ },
    advice: APPLY,
  },
  {
    name: 'a power cut has damaged the write-ahead logs of two members',
    strike: async (cluster) => {
      for (const name of ['cp-1', 'cp-2'])
        await withoutEtcd(cluster, name, `${OVERWRITE} of="$(ls wal/*.wal | tail -n 1)" bs=40 seek=50 count=1`);
    },
    cause: { code: 'status.member-down', host: 'cp-1', message: /damaged/ },
    advice: /keelson restore --from-member/,
    follow: (cluster) =>
      cluster.keelsonEnds(0, ['restore', '--from-member', '--yes', '--confirm', 'lab'], { timeoutMs: 600_000 }),
  },
  {
    name: 'a dead APIService stops the deletion of a namespace',
    strike: (cluster) => sh(cluster, 'cp-0', DEAD_API_SERVICE),
    cause: { code: 'status.namespace-stuck', message: /v1beta1\.metrics\.k8s\.io/ },
    advice: /kubectl delete .*/,
  },
  {
    name: 'the identity that opens the vault is on another computer',
    strike: async ({ identityFile }) => renameSync(identityFile, `${identityFile}.away`),
    cause: { code: 'vault.identity-missing', message: /vault cannot be opened/ },
    advice: /keelson vault recover/,
    follow: async (cluster) => {
      await cluster.keelsonEnds(0, ['vault', 'recover', ...AGREED]);
      await cluster.keelsonEnds(0, ['apply', ...AGREED], { timeoutMs: 600_000 });
    },
  },
  {
    name: 'a node’s CNI configuration is deleted',
    strike: (cluster) => sh(cluster, 'worker-0', 'rm /etc/cni/net.d/*; systemctl restart containerd'),
    cause: { code: 'status.node-not-ready', host: 'worker-0', message: /net\.d on worker-0 has no CNI configuration/ },
    advice: /kubectl -n kube-flannel delete .*/,
  },
  {
    name: 'a kubelet’s client certificate is lost',
    strike: (cluster) =>
      sh(cluster, 'worker-0', 'rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet || true'),
    cause: { code: 'status.certificate-damaged', host: 'worker-0', message: /kubelet-client-current\.pem is missing/ },
    advice: APPLY,
  },
  {
    name: 'pods that are gone have kept all addresses of a node',
    strike: async (cluster) => {
      await sh(cluster, 'worker-0', LEAK_ADDRESSES);
      await sh(cluster, 'cp-0', NEW_POD);
    },
    cause: { code: 'node.no-pod', host: 'worker-0', message: /no IP addresses available in range set/ },
    advice: /grep -LF .*/,
    follow: async (cluster, command) => {
      await sh(cluster, 'worker-0', command);
      await sh(cluster, 'cp-0', 'kubectl wait --for=condition=Ready --timeout=50s pod/new; kubectl delete pod new');
    },
  },
];

/** Runs the commands of the guide's sections in their order. */
async function stopAndStart(cluster: TestCluster): Promise<void> {
  const guide = readFileSync(new URL('../../docs/guides/stop-and-start.md', import.meta.url), 'utf8');
  const [stop = '', start = ''] = guide.split('## Start');
  const follow = async (section: string): Promise<void> => {
    for (const [, program, first = '', rest = ''] of section.matchAll(/^ *\$ (\S+) (\S+) ?(.*)$/gm)) {
      if (program === 'keelson') await cluster.keelsonEnds(0, [first, ...rest.split(' ').filter(Boolean)]);
      else {
        // The machine may end the command's session.
        await cluster.machine(first).exec(['sh', '-c', rest], { allowFailure: true });
        await expect.poll(() => cluster.machine(first).condition(), { timeout: 180_000 }).toBe('off');
      }
    }
  };
  await kubectl(cluster.machine('cp-0'), 'create', 'configmap', 'last', '--from-literal=is=there');
  await follow(stop);
  expect(cluster.machines().filter((machine) => machine.condition() !== 'off')).toEqual([]);
  await boot(cluster, CONTROL_PLANES);
  await boot(cluster, ['worker-0']);
  await becomesHealthy(cluster);
  await follow(start);
  expect(await kubectl(cluster.machine('cp-2'), 'get', 'configmap/last', '-o', 'jsonpath={.data.is}')).toBe('there');
}

journey(create, [
  { name: 'the cluster is made', needed: true, run: (cluster) => cluster.install() },
  ...[...incidents, otherTokenKey].map(incident),
  { name: 'the whole cluster stops and starts as the guide says', run: stopAndStart },
  incident(twoNeverReturn),
]);
