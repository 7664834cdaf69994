import { readFileSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { parse, stringify } from 'yaml';
import { ensureBundle } from '../../lab/bundle/index.ts';
import { defaultEtcdVersion } from '../../lab/bundle/versions.ts';
import { ensureProgram } from '../../lab/ecosystem/programs.ts';
import { prepareForEtcdSets, storageClass } from '../../lab/etcd-set-nodes.ts';
import type { Machine } from '../../lab/machine.ts';
import { parseEvent } from './events.ts';
import type { ClusterYaml, TestCluster } from './harness.ts';
import { ended, KILLED, type Ran, type Running } from './keelson-process.ts';
import { createNodes, kubectl } from './nodes.ts';

// The first build takes minutes, which must not count against the time limit of a test.
await ensureProgram('cert-manager');

/** An etcd on Kubernetes, and keelson as a person runs it for that etcd. */
export interface TestSet {
  readonly edit: (change: (spec: ClusterYaml) => void) => void;
  readonly start: (args: readonly string[], onLine?: (line: string) => void) => Running;
  readonly keelsonEnds: (exitCode: number, args: readonly string[]) => Promise<Ran>;
  readonly document: (exitCode: number, args: readonly string[]) => Promise<ClusterYaml>;
  /** Kills `apply` after each step that has ended, until one comes to its end. Returns how often it was killed. */
  readonly applyKilledAgainAndAgain: () => Promise<number>;
  readonly kubeconfig: string;
  readonly file: string;
}

/** An issuer of one's own, as cert-manager's page about bootstrapping shows it. */
export const company = `
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: company-root }
spec: { selfSigned: {} }
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata: { name: company }
spec:
  secretName: company
  isCA: true
  commonName: company
  privateKey: { rotationPolicy: Always }
  issuerRef: { name: company-root }
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata: { name: company }
spec: { ca: { secretName: company } }
`;

/** Makes nodes that take pods, one of them a control plane, with volumes and cert-manager. */
export async function createSetNodes(name: string, workers = 2): Promise<TestCluster> {
  const cluster = await createNodes({
    name,
    machines: [{ name: 'cp-0' }, ...Array.from({ length: workers }, (_, n) => ({ name: `worker-${n}` }))],
    config: (file) => {
      file.spec.hosts[0].taints = [];
      // By default nodes bring a renewed certificate only after a minute.
      file.spec.kubelet = { ...file.spec.kubelet, syncFrequency: '5s' };
    },
  });
  await cluster.install();
  await prepareForEtcdSets(cluster.machines(), 'cp-0');
  return cluster;
}

/** keelson has only the permissions of the Role that it writes itself. */
export async function createSet(cluster: TestCluster, name: string, more: object = {}): Promise<TestSet> {
  const file = join(cluster.folder, `${name}.yaml`);
  const kubeconfig = join(cluster.folder, `${name}.kubeconfig`);
  const { dir } = await ensureBundle({ content: 'cluster' });
  const env = { KUBECONFIG: kubeconfig, PATH: `${join(dir, 'files')}${delimiter}${process.env.PATH ?? ''}` };
  const config: ClusterYaml = {
    apiVersion: 'keelson.dev/v1alpha1',
    kind: 'EtcdCluster',
    metadata: { name, namespace: 'default' },
    spec: {
      version: `v${defaultEtcdVersion}`,
      image: { repository: 'registry.k8s.io/etcd', tag: `${defaultEtcdVersion}-0` },
      storage: { size: '8Gi', storageClass: storageClass.metadata.name },
      ...more,
    },
  };
  const save = (): void => writeFileSync(file, stringify(config));
  save();
  const manifests = join(cluster.folder, `${name}-manifests`);
  ended(await cluster.start(['render', manifests, '--rbac', '-f', file]).done, 0);
  const role = readFileSync(join(manifests, 'role.yaml'), 'utf8');
  writeFileSync(kubeconfig, await kubeconfigWith(role, cluster.machine('cp-0'), `${name}-keelson`), { mode: 0o600 });
  const start: TestSet['start'] = (args, onLine) =>
    cluster.start([...args, '-f', file], { env, timeoutMs: 600_000, ...(onLine === undefined ? {} : { onLine }) });
  const keelsonEnds = async (exitCode: number, args: readonly string[]): Promise<Ran> =>
    ended(await start(args).done, exitCode);
  return {
    file,
    kubeconfig,
    start,
    edit: (change) => {
      change(config.spec);
      save();
    },
    keelsonEnds,
    document: async (exitCode, args) => JSON.parse((await keelsonEnds(exitCode, [...args, '-o', 'json'])).stdout),
    applyKilledAgainAndAgain: async () => {
      for (let kills = 0; ; kills += 1) {
        const running = start(['apply', '--yes', '-o', 'json'], (line) => {
          const event = parseEvent(line);
          if (event?.type === 'step.finished' && event.outcome === 'changed') running.kill('SIGKILL');
        });
        const ran = await running.done;
        if (ran.exitCode === KILLED && kills < 50) continue;
        ended(ran, 0);
        return kills;
      }
    },
  };
}

/** Makes a user with the permissions of one Role, and returns its kubeconfig. */
async function kubeconfigWith(role: string, machine: Machine, user: string): Promise<string> {
  await machine.writeFile('/root/role.yaml', role);
  await kubectl(machine, 'apply', '-f', '/root/role.yaml');
  await kubectl(machine, 'create', 'serviceaccount', user);
  await kubectl(machine, 'create', 'rolebinding', user, `--role=${user}`, `--serviceaccount=default:${user}`);
  const token = (await kubectl(machine, 'create', 'token', user, '--duration=2h')).trim();
  const config = parse(await machine.readFile('/etc/kubernetes/admin.conf'));
  config.users[0].user = { token };
  return stringify(config);
}

/** Has cert-manager issue a certificate again, as its own command does. */
export async function renew(cluster: TestCluster, certificate: string): Promise<void> {
  const issuing = { type: 'Issuing', status: 'True', reason: 'ManuallyTriggered', message: 'renewed' };
  const patch = [{ op: 'add', path: '/status/conditions/-', value: issuing }];
  const args = ['patch', 'certificate', certificate, '--subresource=status', '--type=json', '--patch'];
  await kubectl(cluster.machine('cp-0'), ...args, JSON.stringify(patch));
}

/** Takes away what is on a member's volume, and lets its pod start anew. */
export async function wipe(cluster: TestCluster, pod: string): Promise<void> {
  const ctl = (...args: readonly string[]) => kubectl(cluster.machine('cp-0'), ...args);
  const node = (await ctl('get', 'pod', pod, '-o', 'jsonpath={.spec.nodeName}')).trim();
  const claim = await ctl('get', 'pvc', `etcd-data-${pod}`, '-o', 'jsonpath={.spec.volumeName}');
  const folder = `/srv/${claim.trim().slice(-1)}`;
  await cluster.machine(node).exec(['sh', '-c', `rm -rf ${folder}/member ${folder}/wal`]);
  await ctl('delete', 'pod', pod, '--grace-period=0', '--force');
}
