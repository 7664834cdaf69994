import { afterAll, beforeAll, expect, it } from 'vitest';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultKubernetesVersion } from '../../lab/bundle/versions.ts';
import { createLab, type Lab } from '../../lab/index.ts';
import { tryServer } from '../../src/ports/commands/upgrade/other-version.ts';
import { manifestCommand, manifestImage, manifestMounts } from '../../src/render/manifest.ts';
import { realSubject } from './handler-subject.ts';

let lab: Lab;
beforeAll(async () => {
  const { dir } = await ensureBundle({ content: 'cluster' });
  lab = await createLab({
    name: 'e2e-try-server',
    machines: [{ name: 'cp-0' }],
    software: 'preinstalled',
    bundle: dir,
  });
});
afterAll(() => lab?.down());

it('a real API server is tried without an etcd, and leaves nothing', async () => {
  const machine = lab.machine('cp-0');
  const { run } = realSubject(machine);
  await machine.exec(['kubeadm', 'init', 'phase', 'certs', 'all']);
  await machine.exec([
    'kubeadm',
    'init',
    'phase',
    'control-plane',
    'apiserver',
    `--kubernetes-version=${defaultKubernetesVersion}`,
  ]);
  const text = await machine.readFile('/etc/kubernetes/manifests/kube-apiserver.yaml');
  const ends = async (...more: readonly string[]): Promise<readonly unknown[]> => {
    const argv = [...manifestCommand(text), ...more];
    const socket = '/run/containerd/containerd.sock';
    const { exitCode, stdout } = await run(tryServer(socket, manifestImage(text) ?? '', manifestMounts(text), argv));
    return [exitCode, /err="(.*)"/.exec(stdout)?.[1] ?? stdout.trim()];
  };
  expect(await ends()).toEqual([0, '']);
  expect(await ends('--service-account-max-token-expiration=1m')).toEqual([
    1,
    expect.stringMatching(/^the service-account-max-token-expiration must be /),
  ]);
  expect(await ends('--audit-policy-file=/etc/kubernetes/pki/none.yaml', '--audit-log-path=-')).toEqual([
    1,
    expect.stringContaining('/etc/kubernetes/pki/none.yaml: no such file'),
  ]);
  expect(await ends('--no-such-flag')).toEqual([1, expect.stringContaining('unknown flag: --no-such-flag')]);
  const left = 'ctr -n k8s.io containers ls -q; ctr -n k8s.io tasks ls -q; ls -d /tmp/tmp.* 2>/dev/null; true';
  expect((await machine.exec(['sh', '-c', left])).stdout).toBe('');
});
