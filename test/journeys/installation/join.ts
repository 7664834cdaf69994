import { expect } from 'vitest';
import { stringify } from 'yaml';
import { kubeadmFailure, mayBeExplained } from '../../../src/diagnosis/kubeadm-failure.ts';
import { hostId } from '../../../src/model/ids.ts';
import { deleteSecrets, failedApply } from '../../e2e/failed-apply.ts';
import type { TestCluster } from '../../e2e/harness.ts';
import { kubectl } from '../../e2e/nodes.ts';
import type { Case } from '../journey.ts';

const TOKENS = 'type=bootstrap.kubernetes.io/token';
const UNKNOWN_TOKEN = 'the cluster does not know the bootstrap token of worker-0, or has already removed it';

export const lostTokenCase: Case = {
  name: 'a join fails, because its bootstrap token is gone before kubeadm has used it',
  needed: true,
  beforeCluster: true,
  run: async (cluster) => {
    // The clean-up job starts long before there is a token, because a join uses its token within a second.
    const stop = await deleteSecrets(cluster.machine('cp-0'), TOKENS);
    await using _cleaner = {
      [Symbol.asyncDispose]: async () => {
        await stop();
      },
    };
    const told = await failedApply(cluster);
    expect.soft(told).toMatchObject({ code: 'kubeadm.failed', host: 'worker-0', step: 'join the worker worker-0' });
    expect.soft(told.message).toContain(UNKNOWN_TOKEN);
    expect.soft(told.action).toContain('Run the same command again');
    expect.soft(told.output).toMatch(/could not find a JWS signature in the cluster-info ConfigMap|: Unauthorized/);
  },
};

export const oldSecretsCase: Case = {
  name: 'keelson understands what kubeadm says of old tokens and certificate keys',
  run: async (cluster) => {
    expect(await joinWith(cluster, ['preflight'], 'abcdef.0123456789abcdef')).toContain(UNKNOWN_TOKEN);
    const controlPlane = cluster.machine('cp-0');
    const { stdout } = await controlPlane.exec(['kubeadm', 'token', 'create', '--ttl', '5m']);
    const download = () => joinWith(cluster, ['control-plane-prepare', 'download-certs'], stdout.trim());
    expect(await download()).toContain('may not fetch the uploaded keys');
    await controlPlane.exec(['kubeadm', 'init', 'phase', 'upload-certs', '--upload-certs']);
    expect(await download()).toContain('encrypted with another certificate key');
    await kubectl(controlPlane, '-n', 'kube-system', 'delete', 'secret', 'kubeadm-certs');
    expect(await download()).toContain(
      'the keys that were uploaded for worker-0 are gone: their certificate key has expired',
    );
    await kubectl(controlPlane, '-n', 'kube-system', 'delete', 'secrets', `--field-selector=${TOKENS}`);
  },
};

const CA_HASH =
  'openssl x509 -pubkey -noout -in /etc/kubernetes/pki/ca.crt | openssl pkey -pubin -outform der | openssl dgst -sha256 -r | cut -d " " -f 1';

/** Runs kubeadm with old secrets, as a person might, but with a shorter time-out than usual. Returns what keelson makes of kubeadm's output. */
async function joinWith(cluster: TestCluster, phase: readonly string[], token: string): Promise<string> {
  const [controlPlane, worker] = [cluster.machine('cp-0'), cluster.machine('worker-0')];
  const { stdout: hash } = await controlPlane.exec(['sh', '-c', CA_HASH]);
  const config = joinConfig(`${controlPlane.address}:6443`, token, hash.trim(), worker.address);
  await worker.writeFile('/root/join.yaml', config, 0o600);
  const join = ['kubeadm', 'join', 'phase', ...phase, '--config', '/root/join.yaml'] as const;
  const { code, stdout, stderr } = await worker.exec(join, { allowFailure: true });
  const failed = { verb: 'join', host: hostId('worker-0'), exitCode: code, output: `${stdout}\n${stderr}` } as const;
  expect(mayBeExplained(failed), failed.output).toBe(false);
  return kubeadmFailure(failed, null).message;
}

function joinConfig(endpoint: string, token: string, hash: string, address: string): string {
  const ignored = ['FileAvailable--etc-kubernetes-kubelet.conf', 'FileAvailable--etc-kubernetes-pki-ca.crt'];
  return stringify({
    apiVersion: 'kubeadm.k8s.io/v1beta4',
    kind: 'JoinConfiguration',
    discovery: { bootstrapToken: { apiServerEndpoint: endpoint, token, caCertHashes: [`sha256:${hash}`] } },
    nodeRegistration: { ignorePreflightErrors: ['SystemVerification', 'Port-10250', ...ignored] },
    controlPlane: { localAPIEndpoint: { advertiseAddress: address }, certificateKey: '0'.repeat(64) },
    timeouts: { discovery: '5s' },
  });
}
