import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { stringify } from 'yaml';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { kubeadmFailure, mayBeExplained } from '../../src/diagnosis/kubeadm-failure.ts';
import { hostId } from '../../src/model/ids.ts';
import { deleteSecrets, type Failure, failedApply } from './failed-apply.ts';
import type { TestCluster } from './harness.ts';
import { createNodes, kubectl } from './nodes.ts';

// Tests one cluster whose installation fails for one reason after another. Each error names the machine, the step, the cause in the words of the program that
// knows it, and what to do. The next `apply` goes on from there.

describe('an installation that fails', () => {
  let cluster: TestCluster;
  beforeAll(async () => {
    cluster = await createNodes({
      name: 'e2e-errors',
      source: 'bundle',
      machines: [{ name: 'cp-0' }, { name: 'worker-0' }],
      config: (file) => {
        file.spec.network = { cni: { kind: 'manifest', manifests: ['./flannel.yaml'] } };
      },
    });
    podNetwork('10.99.0.0/16');
    // The machines reach no registry in any case. With these entries a pull fails at once.
    for (const machine of cluster.machines())
      await machine.exec(['sh', '-c', 'echo 127.0.0.1 registry.k8s.io ghcr.io >>/etc/hosts']);
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  }, 200_000);
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** Writes flannel's manifest as a user brings it. Its subnet is in a place where keelson does not find it beforehand. */
  const podNetwork = (subnet: string): void => {
    const text = readFileSync(join(import.meta.dirname, '../../lab/testing/flannel.yaml'), 'utf8')
      .replace('net-conf.json: |', 'ours.json: |')
      .replace('"Network": "10.244.0.0/16"', `"Network": "${subnet}"`)
      .replace('--kube-subnet-mgr', '--kube-subnet-mgr, --net-config-path=/etc/kube-flannel/ours.json');
    writeFileSync(join(cluster.folder, 'flannel.yaml'), text);
  };

  const failure = (title?: string, at?: () => Promise<unknown>): Promise<Failure> => failedApply(cluster, title, at);

  it('because an image cannot be had', { timeout: 300_000 }, async () => {
    const remove = [
      'ctr',
      '-n',
      'k8s.io',
      'images',
      'rm',
      '--sync',
      `registry.k8s.io/kube-scheduler:${defaultKubernetesVersion}`,
    ] as const;
    const told = await failure('place the control plane’s shared keys on cp-0', () =>
      cluster.machine('cp-0').exec(remove),
    );
    expect(told).toMatchObject({
      code: 'kubeadm.component',
      host: 'cp-0',
      step: 'create the first control plane on cp-0',
    });
    expect(told.message).toContain(
      `ImagePull: cp-0 cannot get the image registry.k8s.io/kube-scheduler:${defaultKubernetesVersion}`,
    );
    // The runtime's own words.
    expect(told.message).toContain('dial tcp 127.0.0.1:443: connect: connection refused');
    expect(told.action).toContain('import the image on');
  });

  it('because a check of kubeadm’s fails', { timeout: 120_000 }, async () => {
    // keelson makes its own check only before a founding, and this cluster is founded by now.
    const machine = cluster.machine('cp-0');
    await machine.exec(['systemd-run', '--unit=squatter', 'socat', 'TCP-LISTEN:10259,fork,reuseaddr', 'PIPE']);
    const told = await failure();
    await machine.exec(['systemctl', 'stop', 'squatter.service']);
    expect(told).toMatchObject({
      code: 'kubeadm.preflight',
      host: 'cp-0',
      step: 'create the first control plane on cp-0',
    });
    expect(told.message).toContain('Port-10259: Port 10259 is in use');
    expect(told.action).toContain('Stop the program that uses port 10259 on cp-0');
    expect(told.action).toContain('spec.kubeadm.ignorePreflightErrors');
  });

  it('because the API server takes no such flag, and says so itself', { timeout: 250_000 }, async () => {
    cluster.editConfig(({ spec }) => {
      spec.controlPlane = {
        ...spec.controlPlane,
        apiServer: { extraArgs: [{ name: 'min-request-timeout', value: 'soon' }] },
      };
    });
    const told = await failure();
    cluster.editConfig(({ spec }) => {
      delete spec.controlPlane.apiServer;
    });
    expect(told).toMatchObject({
      code: 'kubeadm.component',
      host: 'cp-0',
      step: 'create the first control plane on cp-0',
    });
    expect(told.message).toContain('kube-apiserver on cp-0 exits as soon as it starts: invalid argument "soon"');
    expect(told.action).toContain('spec.controlPlane.apiServer.extraArgs');
    // The error keeps its evidence: the container's log, and kubeadm's own output.
    expect(told.output).toMatch(/--- kube-apiserver, container \d+\nError: invalid argument "soon"/);
    expect(told.output).toContain('[control-plane] Creating static Pod manifest for "kube-apiserver"');
  });

  it('because the worker’s bootstrap token is gone before kubeadm has used it', { timeout: 200_000 }, async () => {
    let stop: (() => Promise<unknown>) | undefined;
    // The clean-up job starts long before there is a token, because a join uses its token within a second.
    const told = await failure('create the first control plane on cp-0', async () => {
      stop = await deleteSecrets(cluster.machine('cp-0'), 'type=bootstrap.kubernetes.io/token');
    });
    await stop?.();
    expect(told).toMatchObject({ code: 'kubeadm.failed', host: 'worker-0', step: 'join the worker worker-0' });
    expect(told.message).toContain(
      'the cluster does not know the bootstrap token of worker-0, or has already removed it',
    );
    expect(told.action).toContain('Run the same command again');
    expect(told.output).toMatch(/could not find a JWS signature in the cluster-info ConfigMap|: Unauthorized/);
  });

  it('because a worker’s pod network has no image', { timeout: 300_000 }, async () => {
    const worker = cluster.machine('worker-0');
    const remove =
      'for i in $(ctr -n k8s.io images ls -q | grep flannel); do ctr -n k8s.io images rm --sync "$i"; done';
    const told = await failure('join the worker worker-0', () => worker.exec(['sh', '-c', remove]));
    expect(told).toMatchObject({ code: 'node.not-ready', host: 'worker-0', step: 'wait until every node is Ready' });
    expect(told.message).toContain('worker-0 is not Ready');
    expect(told.message).toMatch(
      /The pod kube-flannel\/flannel-\w+: worker-0 cannot get the image ghcr\.io\/flannel-io\/\S+/,
    );
    expect(told.action).toContain('import the image on');
  });

  it('because the pod network has another subnet than the cluster', { timeout: 200_000 }, async () => {
    const told = await failure();
    // A node may be called Ready without a pod network, so either of two steps may fail.
    const found = `${told.code} on ${told.host} at ${told.step}`;
    expect(found).toMatch(
      /^node\.(?:not-ready on worker-0 at wait until every node is Ready|network on (\S+) at check that \1 reaches Services and DNS)$/,
    );
    // flannel’s own words.
    expect(told.message).toMatch(
      /The pod kube-flannel\/flannel-\w+: its container flanneld exits .* subnet "10\.99\.0\.0\/16" specified in the flannel net config doesn't contain "10\.244\.\d\.0\/24"/,
    );
    expect(told.action).toContain('spec.network.podSubnet the same');
    podNetwork('10.244.0.0/16');
  });

  it('and is finished by the next apply, once the cause is gone', { timeout: 200_000 }, async () => {
    await cluster.keelsonEnds(0, ['apply', '--yes']);
    await cluster.keelsonEnds(0, ['plan', '--detailed-exitcode']);
  });

  /** Runs kubeadm with old secrets, as a person might, but with a shorter time-out than usual. Returns what keelson makes of kubeadm's output. */
  async function joinWith(phase: readonly string[], token: string, certificateKey: string) {
    const { machine } = cluster;
    const { stdout: hash } = await machine('cp-0').exec(['sh', '-c', CA_HASH]);
    const worker = machine('worker-0');
    const endpoint = `${machine('cp-0').address}:6443`;
    await worker.writeFile(
      '/root/join.yaml',
      joinConfig(endpoint, token, hash.trim(), worker.address, certificateKey),
      0o600,
    );
    const { code, stdout, stderr } = await worker.exec(
      ['kubeadm', 'join', 'phase', ...phase, '--config', '/root/join.yaml'],
      {
        allowFailure: true,
      },
    );
    const failed = { verb: 'join', host: hostId('worker-0'), exitCode: code, output: `${stdout}\n${stderr}` } as const;
    expect(mayBeExplained(failed), failed.output).toBe(false);
    return kubeadmFailure(failed, null).message;
  }

  it('and what kubeadm says of old tokens and certificate keys is understood', { timeout: 60_000 }, async () => {
    const key = '0'.repeat(64);
    expect(await joinWith(['preflight'], 'abcdef.0123456789abcdef', key)).toContain(
      'the cluster does not know the bootstrap token of worker-0, or has already removed it',
    );
    const controlPlane = cluster.machine('cp-0');
    const { stdout } = await controlPlane.exec(['kubeadm', 'token', 'create', '--ttl', '5m']);
    const download = ['control-plane-prepare', 'download-certs'];
    expect(await joinWith(download, stdout.trim(), key)).toContain('may not fetch the uploaded keys');
    await controlPlane.exec(['kubeadm', 'init', 'phase', 'upload-certs', '--upload-certs']);
    expect(await joinWith(download, stdout.trim(), key)).toContain('encrypted with another certificate key');
    await kubectl(controlPlane, '-n', 'kube-system', 'delete', 'secret', 'kubeadm-certs');
    expect(await joinWith(download, stdout.trim(), key)).toContain(
      'the keys that were uploaded for worker-0 are gone: their certificate key has expired',
    );
  });
});

const CA_HASH =
  'openssl x509 -pubkey -noout -in /etc/kubernetes/pki/ca.crt | openssl pkey -pubin -outform der | openssl dgst -sha256 -r | cut -d " " -f 1';

function joinConfig(endpoint: string, token: string, hash: string, address: string, certificateKey: string): string {
  const ignored = ['FileAvailable--etc-kubernetes-kubelet.conf', 'FileAvailable--etc-kubernetes-pki-ca.crt'];
  return stringify({
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'JoinConfiguration',
    discovery: { bootstrapToken: { apiServerEndpoint: endpoint, token, caCertHashes: [`sha256:${hash}`] } },
    nodeRegistration: { ignorePreflightErrors: ['SystemVerification', 'Port-10250', ...ignored] },
    controlPlane: { localAPIEndpoint: { advertiseAddress: address }, certificateKey },
    timeouts: { discovery: '5s' },
  });
}
