import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { KubeObject } from '../../src/model/kube-object.ts';
import type { WriteCommand } from '../../src/ports/command.ts';

interface Ended {
  exitCode: number | null;
  stdout: string;
  stderr: string;
}

/** A node that real kubeadm has made. It has files and a network of its own, so this computer's stay untouched. */
export interface KubeadmNode {
  run: (command: Pick<WriteCommand, 'argv' | 'stdin'>) => Ended;
  /** Runs a program, and returns its output. Throws if it fails. */
  must: (argv: WriteCommand['argv'], stdin?: string) => string;
  write: (path: string, text: string) => void;
  /** Runs kubectl in the namespace kube-system. */
  kubectl: (...args: string[]) => string;
  get: (name: string) => KubeObject;
  stop: () => void;
}

/** Starts the node. `folders` contain kubeadm, kubelet, kubectl, containerd, etcd and kube-apiserver. An `empty` node needs only kubeadm, which has not run there yet. Needs root. */
export async function startKubeadmNode(
  folders: readonly string[],
  state: 'made' | 'empty' = 'made',
): Promise<KubeadmNode> {
  const PATH = ['/mnt/bin', ...folders, '/usr/sbin:/usr/bin:/sbin:/bin'].join(':');
  const env = { PATH, HOME: '/mnt', KUBECONFIG: '/etc/kubernetes/admin.conf' };
  const apart = ['--mount', '--net', '--pid', '--fork', '--kill-child', '--mount-proc'];
  const script = join(import.meta.dirname, 'kubeadm-node.sh');
  const holder = spawn('unshare', [...apart, 'sh', script, state], { env, stdio: ['pipe', 'pipe', 'inherit'] });
  const [first] = await Promise.race([once(holder.stdout, 'data'), once(holder, 'exit')]);
  if (String(first) !== 'ready\n') throw new Error(`the node did not start: ${first}`);
  const ns = `/proc/${holder.pid}/ns`;
  const inside = [`--mount=${ns}/mnt`, `--net=${ns}/net`, `--pid=${ns}/pid_for_children`, '--'];

  const run: KubeadmNode['run'] = ({ argv, stdin }) => {
    const input = typeof stdin === 'string' ? stdin : '';
    const { status, stdout, stderr } = spawnSync('nsenter', [...inside, ...argv], {
      env,
      input,
      encoding: 'utf8',
      timeout: 120_000,
    });
    return { exitCode: status, stdout, stderr };
  };
  const must: KubeadmNode['must'] = (argv, stdin) => {
    const { exitCode, stdout, stderr } = run({ argv, stdin });
    if (exitCode !== 0) throw new Error(`exit code ${exitCode}: ${stdout}${stderr}`);
    return stdout;
  };
  const kubectl = (...args: string[]) => must(['kubectl', '--namespace=kube-system', ...args]);
  return {
    run,
    must,
    write: (path, text) => void must(['sh', '-c', 'mkdir -p "$(dirname "$1")" && cat >"$1"', 'sh', path], text),
    kubectl,
    get: (name) => JSON.parse(kubectl('get', name, '--output=json')) as KubeObject,
    stop: () => holder.stdin.end(),
  };
}
