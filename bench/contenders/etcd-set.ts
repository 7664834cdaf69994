import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import { defaultEtcdVersion } from '../../lab/bundle/versions.ts';
import { storageClass } from '../../lab/etcd-set-nodes.ts';
import type { MeasuredCommand } from '../lib/measured.ts';
import type { Site } from '../lib/site.ts';
import { keelsonCommand } from './keelson.ts';
import { cleanEnvironment } from './types.ts';

/** One way from a Kubernetes cluster to an etcd of three pods that are ready. */
export interface SetContender {
  readonly name: 'keelson-set' | 'kubectl-set';
  readonly description: string;
  readonly prepare: (site: Site, kubectl: Kubectl) => MeasuredCommand;
  /** Removes it, which is not measured. */
  readonly remove: (site: Site, kubectl: Kubectl) => MeasuredCommand;
}

export interface Kubectl {
  /** The directory of the program. */
  readonly folder: string;
  readonly kubeconfig: string;
}

const tag = `${defaultEtcdVersion}-0`;
const page = 'page.yaml';
// Nothing selects pods that are not there yet, and waits for them.
const apply = `kubectl apply -f ${page} && kubectl wait --for=create pod/page-0 pod/page-1 pod/page-2 --timeout=60s && kubectl wait --for=condition=Ready pod -l app=page --timeout=180s`;
const remove = `kubectl delete --wait -f ${page} && kubectl delete pvc -l app=page`;

export function setContenders(version: string): readonly SetContender[] {
  return [
    {
      name: 'kubectl-set',
      description:
        'the page “Running etcd clusters as a Kubernetes StatefulSet”: `kubectl apply` of its example, and `kubectl wait` (bench/contenders/etcd-set.yaml)',
      prepare: (site, kubectl) => {
        const example = readFileSync(join(import.meta.dirname, 'etcd-set.yaml'), 'utf8');
        writeFileSync(join(site.folder, page), example.replace(':TAG', `:${tag}`));
        return withKubectl(shell(site, apply), kubectl);
      },
      remove: (site, kubectl) => withKubectl(shell(site, remove), kubectl),
    },
    {
      name: 'keelson-set',
      description: `keelson ${version}: \`apply --yes\` of the smallest etcd.yaml without TLS`,
      prepare: (site, kubectl) => {
        writeFileSync(join(site.folder, 'etcd.yaml'), stringify(config));
        return withKubectl(keelsonCommand(site, ['apply', '--yes', '-f', 'etcd.yaml']), kubectl);
      },
      remove: (site, kubectl) =>
        withKubectl(keelsonCommand(site, ['reset', '--skip-backup', '--confirm', 'etcd', '-f', 'etcd.yaml']), kubectl),
    },
  ];
}

const config = {
  apiVersion: 'keelson.dev/v1alpha1',
  kind: 'EtcdCluster',
  metadata: { name: 'etcd' },
  spec: {
    version: `v${defaultEtcdVersion}`,
    image: { repository: 'registry.k8s.io/etcd', tag },
    tls: { clients: false, peers: false },
    storage: { size: '8Gi', storageClass: storageClass.metadata.name },
  },
};

function shell(site: Site, script: string): MeasuredCommand {
  return { argv: ['sh', '-c', script], cwd: site.folder, env: cleanEnvironment(site) };
}

function withKubectl(command: MeasuredCommand, { folder, kubeconfig }: Kubectl): MeasuredCommand {
  const { PATH = '' } = command.env;
  return { ...command, env: { ...command.env, PATH: `${folder}:${PATH}`, KUBECONFIG: kubeconfig } };
}
