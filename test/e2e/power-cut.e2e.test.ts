import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { TestCluster } from './harness.ts';
import { KILLED } from './keelson-process.ts';
import { applyKilledAt } from './killed-apply.ts';
import { createNodes, kubectl } from './nodes.ts';

const LONG = { timeout: 600_000 };

// containerd, kubeadm and the kubelet do not sync what they write. The cases follow one another in one installation.
describe('a control plane that loses in a power cut what was not synced', () => {
  let cluster: TestCluster;
  const cp = () => cluster.machine('cp-0');
  const sizeOf = (path: string): number => statSync(join(cp().rootDir, path)).size;

  beforeAll(async () => {
    const machines = [{ name: 'cp-0', disk: { sizeMiB: 8192, holds: 'root' as const } }];
    cluster = await createNodes({ name: 'e2e-power-cut', source: 'bundle', machines });
    await cluster.keelsonEnds(0, ['hosts', 'trust', '--yes']);
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** Runs `apply` until a step of this kind is done, and cuts the power. */
  async function cutAfter(kind: string): Promise<void> {
    let id: string | undefined;
    const { exitCode, stderr } = await applyKilledAt(cluster, ({ type, step, outcome, plan }) => {
      id ??= plan?.steps.find((one) => one.kind === kind)?.id;
      return type === 'step.finished' && step === id && outcome === 'changed';
    }).done;
    expect(exitCode, stderr).toBe(KILLED);
    await cp().powerOff();
  }

  it('keeps the programs of the images that were just imported', LONG, async () => {
    await cutAfter('bundle-images');
    const snapshots = '/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots';
    const programs = ['(', '-name', 'pause', '-o', '-name', 'etcd', '-o', '-name', 'kube-*', ')'];
    const { stdout } = await cp().exec(['find', snapshots, '-type', 'f', ...programs, '-printf', '%f %s\\n']);
    expect(stdout).toMatch(/^kube-apiserver \d+$/m);
    expect(stdout).not.toMatch(/ 0$/m);
    await cp().boot();
  });

  it('has empty keys after a cut in the middle of kubeadm init', LONG, async () => {
    const running = applyKilledAt(cluster, () => false);
    const isConfigured = () => existsSync(join(cp().rootDir, '/var/lib/kubelet/config.yaml'));
    await vi.waitUntil(isConfigured, { timeout: 500_000, interval: 20 });
    running.kill('SIGKILL');
    await cp().powerOff();
    await running.done;
    expect(sizeOf('/etc/kubernetes/pki/apiserver.key')).toBe(0);
    await cp().boot();
  });

  it('repeats that init, and keeps its files through the next cut', LONG, async () => {
    await cutAfter('kubeadm-init');
    const { stdout } = await cp().exec([
      'sh',
      '-c',
      'find /etc/kubernetes /var/lib/kubelet/pki /var/lib/kubelet/*.* -type f -empty ! -name ".*"',
    ]);
    expect(stdout).toBe('');
    await cp().boot();
  });

  it('becomes a cluster with the same command', LONG, async () => {
    await cluster.keelsonEnds(0, ['apply', '--yes'], { timeoutMs: 500_000 });
    await kubectl(cp(), '-n', 'kube-system', 'rollout', 'status', 'deployment/coredns', '--timeout=180s');
    expect((await cluster.document(0, ['plan'])).steps).toEqual([]);
  });
});
