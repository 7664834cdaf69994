import { describe, expect, it } from 'vitest';
import { hostId } from '../model/ids.ts';
import { causeIn } from './component-cause.ts';
import { errorIn, kubeadmFailure, mayBeExplained } from './kubeadm-failure.ts';
import { nodeLogsIn } from './node-logs.ts';

const host = hostId('cp-0');

function told(output: string, words: readonly string[] | null = null, verb: 'init' | 'join' = 'init', exitCode = 1) {
  const error = kubeadmFailure({ verb, host, exitCode, output }, words === null ? null : nodeLogsIn(words.join('\n')));
  return { code: error.code, message: error.message, action: error.action, output: error.details.output };
}

/** The output of kubeadm 1.36.3 when the control plane does not come up. */
const WAITED = `[wait-control-plane] Waiting for the kubelet to boot up the control plane as static Pods from directory "/etc/kubernetes/manifests"
[kubelet-check] The kubelet is healthy after 501.2ms
[control-plane-check] kube-apiserver is not healthy after 4m0.000s
error: error execution phase wait-control-plane: failed while waiting for the control plane to start: [kube-apiserver check failed at https://10.77.0.20:6443/livez: Get "https://10.77.0.20:6443/livez": dial tcp 10.77.0.20:6443: connect: connection refused]`;

const stamp = '2026-11-21T23:00:00.123456789Z stderr F ';
// The beginning of a line that the kubelet 1.36.3 wrote on a lab machine.
const kubelet = 'E1122 01:04:33.808604    5229 pod_workers.go:1338] "Error syncing pod, skipping" err=';

describe('a component that does not come up', () => {
  it('is named with its container’s own last words, and the field that they are about', () => {
    const { code, message, action, output } = told(WAITED, [
      'runs|etcd',
      `log|kube-apiserver|3|${stamp}Error: invalid argument "soon" for "--min-request-timeout" flag: strconv.ParseInt: parsing "soon": invalid syntax`,
      'kubelet-is|active',
      `pods|${kubelet}"failed to \\"StartContainer\\" for \\"kube-apiserver\\" with CrashLoopBackOff: \\"back-off 20s restarting failed container=kube-apiserver pod=kube-apiserver-cp-0_kube-system(f580fe8c013ba386e2c39acc6fe3be8e)\\"" pod="kube-system/kube-apiserver-cp-0" podUID="f580fe8c013ba386e2c39acc6fe3be8e"`,
      `log|kube-scheduler|1|${stamp}E1121 23:00:00.000000       1 run.go:72] "command failed" err="dial tcp 10.77.0.20:6443: connect: connection refused"`,
    ]);
    expect(code).toBe('kubeadm.component');
    expect(message).toBe(
      'kubeadm init on cp-0 failed at wait-control-plane: kube-apiserver on cp-0 exits as soon as it starts: invalid argument "soon" for "--min-request-timeout" flag: strconv.ParseInt: parsing "soon": invalid syntax',
    );
    expect(action).toBe(
      'Correct spec.controlPlane.apiServer.extraArgs in cluster.yaml, then run the same command again.',
    );
    expect(output).toContain('--- kube-apiserver, container 3\nError: invalid argument "soon"');
    expect(output).toContain('[kubelet-check]');
  });

  it('is etcd where etcd is the one that ends: the API server fails for its sake', () => {
    const { message } = told(WAITED, [
      `log|etcd|2|${stamp}{"level":"fatal","ts":"2026","caller":"etcdmain/etcd.go:204","msg":"discovery failed","error":"member count is unequal"}`,
      `log|kube-apiserver|2|${stamp}E1121 23:00:00.000000       1 run.go:72] "command failed" err="context deadline exceeded"`,
      'kubelet-is|active',
    ]);
    expect(message).toContain('etcd on cp-0 exits as soon as it starts: discovery failed: member count is unequal');
  });

  it('is told with the image that the runtime cannot get, and its reason', () => {
    const { code, message, action } = told(WAITED, [
      'runs|etcd',
      'kubelet-is|active',
      `pods|${kubelet}"failed to \\"StartContainer\\" for \\"kube-apiserver\\" with ErrImagePull: \\"rpc error: code = NotFound desc = failed to pull and unpack image \\\\\\"registry.k8s.io/kube-apiserver:v1.36.3\\\\\\": failed to resolve image: registry.k8s.io/kube-apiserver:v1.36.3: not found\\"" pod="kube-system/kube-apiserver-cp-0" podUID="1"`,
      `pods|${kubelet}"failed to \\"StartContainer\\" for \\"kube-apiserver\\" with ImagePullBackOff: \\"Back-off pulling image \\\\\\"registry.k8s.io/kube-apiserver:v1.36.3\\\\\\"\\"" pod="kube-system/kube-apiserver-cp-0" podUID="1"`,
    ]);
    expect(code).toBe('kubeadm.component');
    expect(message).toContain(
      'cp-0 cannot get the image registry.k8s.io/kube-apiserver:v1.36.3 (kube-apiserver): failed to resolve image: registry.k8s.io/kube-apiserver:v1.36.3: not found',
    );
    expect(action).toContain('spec.controlPlane.imageRepository');
  });

  it('is not blamed on a pull that has succeeded since', () => {
    const start = `pods|${kubelet}"failed to \\"StartContainer\\" for \\"kube-apiserver\\" with`;
    const pull = `${start} ErrImagePull: \\"not found\\""`;
    const message = (...lines: string[]) => told(WAITED, ['runs|etcd', 'kubelet-is|active', ...lines]).message;
    expect(message(pull)).toContain('cannot get the image');
    expect(message(pull, `${start} CrashLoopBackOff: \\"back-off 20s\\""`)).not.toContain('image');
  });

  it('is the sandbox of all pods, where that is the image that is missing', () => {
    const { message } = told(WAITED, [
      'kubelet-is|active',
      `pods|E1121 23:00:00.000000    1234 log.go:32] "RunPodSandbox from runtime service failed" err="rpc error: code = Unknown desc = failed to start sandbox \\"abc\\": failed to get sandbox image \\"registry.k8s.io/pause:3.10.2\\": failed to pull image \\"registry.k8s.io/pause:3.10.2\\": dial tcp: lookup registry.k8s.io: no such host"`,
    ]);
    expect(message).toContain('cp-0 cannot get the image registry.k8s.io/pause:3.10.2');
    expect(message).toContain('lookup registry.k8s.io: no such host');
  });

  it('is the kubelet itself, where kubeadm has waited for that', () => {
    const output = WAITED.replace(/\[kubelet-check\].*/, '[kubelet-check] The kubelet is not healthy after 4m0.000s');
    const { message, action } = told(output, [
      'kubelet-is|activating',
      'kubelet|E1121 23:00:00.000000    1234 run.go:72] "command failed" err="failed to load kubelet config file, path: /var/lib/kubelet/config.yaml, error: unknown field \\"maxPodss\\""',
    ]);
    expect(message).toContain(
      'the kubelet on cp-0 does not become healthy (activating): failed to load kubelet config file',
    );
    expect(action).toContain('spec.kubelet');
  });

  it('is left to kubeadm’s own words where the machine’s say nothing', () => {
    const { code, message } = told(WAITED, ['runs|etcd', 'runs|kube-apiserver', 'kubelet-is|active']);
    expect(code).toBe('kubeadm.failed');
    expect(message).toContain('ended with exit code 1: error execution phase wait-control-plane');
    expect(told(WAITED).code).toBe('kubeadm.failed');
  });
});

describe('a check that fails before kubeadm begins', () => {
  const text = (lines: readonly string[]) =>
    [
      '[preflight] Some fatal errors occurred:',
      ...lines.map((line) => `\t[ERROR ${line}`),
      'error: error execution phase preflight: preflight checks failed',
    ].join('\n');

  it('is named, each with what to do', () => {
    const { code, message, action } = told(
      text(['Port-10259]: Port 10259 is in use', 'Mem]: the system RAM (900 MB) is less than the minimum 1700 MB']),
    );
    expect(code).toBe('kubeadm.preflight');
    expect(message).toBe(
      'kubeadm init on cp-0: Port-10259: Port 10259 is in use; Mem: the system RAM (900 MB) is less than the minimum 1700 MB',
    );
    expect(action).toBe(
      'Stop the program that uses port 10259 on cp-0: ss -ltnp shows it. Give cp-0 more CPUs or memory, as the check says. To ignore the check, add Port-10259, Mem to spec.kubeadm.ignorePreflightErrors.',
    );
  });

  it('has the image and the runtime’s words, and is not to be ignored', () => {
    const { code, message, action } = told(
      text([
        'ImagePull]: failed to pull image registry.k8s.io/kube-apiserver:v1.36.3: failed to pull image registry.k8s.io/kube-apiserver:v1.36.3: rpc error: code = Unavailable desc = failed to pull and unpack image "registry.k8s.io/kube-apiserver:v1.36.3": failed to resolve image: failed to do request: Head "https://registry.k8s.io/v2/": dial tcp: lookup registry.k8s.io on 10.77.0.1:53: read: connection refused',
      ]),
    );
    expect(message).toContain('cp-0 cannot get the image registry.k8s.io/kube-apiserver:v1.36.3');
    expect(message).toContain('lookup registry.k8s.io on 10.77.0.1:53: read: connection refused');
    expect(code).toBe('kubeadm.component');
    expect(message).not.toContain('rpc error');
    expect(action).not.toContain('ignorePreflightErrors');
  });

  it('needs nothing else of the machine', () => {
    expect(mayBeExplained({ verb: 'init', host, exitCode: 1, output: text(['NumCPU]: x']) })).toBe(false);
    expect(mayBeExplained({ verb: 'init', host, exitCode: 1, output: WAITED })).toBe(true);
  });
});

describe('a join', () => {
  it.each([
    [
      'with a stale token',
      `error: error execution phase preflight: couldn't validate the identity of the API Server: could not find a JWS signature in the cluster-info ConfigMap for token ID "abcdef"`,
      'kubeadm join on cp-0 failed at preflight: the cluster does not know the bootstrap token of cp-0, or has already removed it',
      /each join gets a token of its own/,
    ],
    [
      'with an expired certificate key',
      'error: error execution phase control-plane-prepare/download-certs: error downloading certs: error downloading the secret: Secret "kubeadm-certs" was not found in the "kube-system" Namespace. This Secret might have expired. Please, run `kubeadm init phase upload-certs --upload-certs` on a control plane to generate a new one',
      'kubeadm join on cp-0 failed at control-plane-prepare/download-certs: the keys that were uploaded for cp-0 are gone: their certificate key has expired',
      /keelson uploads the keys again for each join/,
    ],
    [
      'with a token that went after it was signed',
      'error: error execution phase preflight: unable to fetch the kubeadm-config ConfigMap: failed to get config map: Unauthorized',
      'kubeadm join on cp-0 failed at preflight: the cluster does not know the bootstrap token of cp-0, or has already removed it',
      /each join gets a token of its own/,
    ],
    [
      'with a token that may not have them',
      'error: error execution phase control-plane-prepare/download-certs: error downloading certs: error downloading the secret: secrets "kubeadm-certs" is forbidden: User "system:bootstrap:k2oq84" cannot get resource "secrets" in API group "" in the namespace "kube-system"',
      'kubeadm join on cp-0 failed at control-plane-prepare/download-certs: the bootstrap token of cp-0 may not fetch the uploaded keys',
      /kubeadm:kubeadm-certs/,
    ],
    [
      'with another certificate key',
      'error: error execution phase control-plane-prepare/download-certs: error downloading certs: error decoding secret data with provided key: cipher: message authentication failed',
      'kubeadm join on cp-0 failed at control-plane-prepare/download-certs: the keys in the cluster are encrypted with another certificate key than the one given to cp-0',
      /nobody else uploads/,
    ],
    [
      'that reaches nothing',
      `error: error execution phase preflight: couldn't validate the identity of the API Server: failed to request the cluster-info ConfigMap: Get "https://10.77.0.100:8443/api": dial tcp 10.77.0.100:8443: connect: no route to host`,
      'kubeadm join on cp-0 failed at preflight: cp-0 does not reach the API server at the cluster’s endpoint: Get "https://10.77.0.100:8443/api": dial tcp 10.77.0.100:8443: connect: no route to host',
      /load balancer, virtual IP, firewall/,
    ],
    [
      'that is led to another cluster',
      `error: error execution phase preflight: couldn't validate the identity of the API Server: cluster CA found in cluster-info ConfigMap is invalid: none of the public keys "sha256:00" are pinned`,
      'kubeadm join on cp-0 failed at preflight: the server that cp-0 reaches at the cluster’s endpoint has a different Kubernetes CA from the vault: it belongs to another cluster',
      /virtual IP lead/,
    ],
  ])('%s is told so', (_when, output, message, action) => {
    const error = told(output, null, 'join');
    expect([error.code, error.message]).toEqual(['kubeadm.failed', message]);
    expect(error.action).toMatch(action);
    expect(mayBeExplained({ verb: 'join', host, exitCode: 1, output })).toBe(false);
  });
});

it('a kubeadm that was killed is not explained by what it has left', () => {
  const killed = {
    verb: 'init',
    host,
    exitCode: 137,
    output: '[certs] Generating "apiserver" certificate and key',
  } as const;
  expect(mayBeExplained(killed)).toBe(false);
  expect(kubeadmFailure(killed, null).message).toMatch(/^kubeadm init on cp-0 was ended by signal 9/);
  const inVain = {
    ...killed,
    exitCode: 143,
    output: 'keelson: kube-apiserver ends again and again; kubeadm need not wait for it',
  };
  expect(mayBeExplained(inVain)).toBe(true);
});

it('is looked for only among those that may be the cause', () => {
  const words = nodeLogsIn(
    ['runs|etcd', 'runs|kube-apiserver', `log|kube-controller-manager|4|${stamp}leaderelection lost`].join('\n'),
  );
  expect(causeIn(words, 'cp-1', '')?.message).toContain('kube-controller-manager on cp-1 exits');
  // kube-controller-manager ends because the API server is not ready.
  expect(causeIn(words, 'cp-1', '', ['etcd', 'kube-apiserver'])).toBeNull();
});

it('is read as well where nothing stands in front of the error, as before 1.34', () => {
  const trace = 'To see the stack trace of this error execute with --v=5 or higher';
  const phase = 'error execution phase upload-config/kubeadm: could not create the ConfigMap: timed out';
  expect(told(`[upload-config] Storing\n${phase}\n${trace}\n`).message).toBe(
    `kubeadm init on cp-0 ended with exit code 1: ${phase}`,
  );
  expect(told(`error execution phase kubelet-start: Unauthorized\n${trace}\n`, null, 'join').message).toBe(
    'kubeadm join on cp-0 failed at kubelet-start: the cluster does not know the bootstrap token of cp-0, or has already removed it',
  );
});

it('names the checks that have failed, which kubeadm lists above its error', () => {
  const output =
    '[preflight] Some fatal errors occurred:\n\t[ERROR CreateJob]: Job "x" did not complete in 15s\nerror: error execution phase preflight: preflight checks failed\n';
  expect(errorIn(output)).toBe(
    'error execution phase preflight: preflight checks failed: Job "x" did not complete in 15s',
  );
});
