import { expect } from 'vitest';
import type { Machine } from '../../lab/index.ts';
import type { TestCluster } from './harness.ts';
import { KILLED } from './keelson-process.ts';
import { applyKilledAt } from './killed-apply.ts';

/** A machine with this disk loses in a power cut what was not synced. */
export const disk = { sizeMiB: 8192, holds: 'root' } as const;

/** Runs `apply`, or another command, until a step of this kind is done. Then it cuts the machine's power. */
export async function cutAfter(
  cluster: TestCluster,
  kind: string,
  machine: Machine,
  command?: readonly string[],
): Promise<void> {
  let id: string | undefined;
  const { exitCode, stderr } = await applyKilledAt(
    cluster,
    ({ type, step, outcome, plan }) => {
      id ??= plan?.steps.find((one) => one.kind === kind)?.id;
      return type === 'step.finished' && step === id && outcome === 'changed';
    },
    command,
  ).done;
  expect(exitCode, stderr).toBe(KILLED);
  await machine.powerOff();
}

/** Lists the files of kubeadm and the kubelet that are empty. */
export async function emptyFiles(machine: Machine): Promise<string> {
  const find = 'find /etc/kubernetes /var/lib/kubelet/pki /var/lib/kubelet/*.* -type f -empty ! -name ".*"';
  return (await machine.exec(['sh', '-c', find])).stdout;
}

/** Lists the binaries in containerd's images, each with its size. */
export async function unpackedPrograms(machine: Machine): Promise<string> {
  const snapshots = '/var/lib/containerd/io.containerd.snapshotter.v1.overlayfs/snapshots';
  const programs = ['(', '-name', 'pause', '-o', '-name', 'etcd', '-o', '-name', 'kube-*', ')'];
  return (await machine.exec(['find', snapshots, '-type', 'f', ...programs, '-printf', '%f %s\\n'])).stdout;
}
