import type { EtcdClusterConfig } from '../../config/etcd-cluster/schema.ts';
import type { KubeObject } from '../../model/kube-object.ts';
import { shellFile } from '../../model/shell-file.ts';
import { metadataOf, peerUrl } from './names.ts';
import { membersSecurity } from './stateful-set.ts';
import type { TlsMode } from './tls-form.ts';
import { restoreContainer, toolContainer, toolMetadata } from './tool-container.ts';

/** The container that receives the snapshot, and the path where it expects the file. */
export const receiver = { container: 'receive', path: '/snapshot/etcd.db' } as const;

/** The name of the last container of a restore pod. The work is done when it exits: the pod itself may keep running because of a service mesh sidecar. */
export const LAST = 'replace';

export interface RestoredMember {
  pod: string;
  /** All members of the restored cluster. */
  all: readonly string[];
  peers: TlsMode;
  /** Whether the write-ahead log has a separate volume. */
  hasLogVolume: boolean;
  token: string;
  /** The number by which the restore raises etcd's revision (`--bump-revision` of etcdutl). */
  bump: number;
}

const scripts = {
  receive: shellFile(import.meta.url, './receive-snapshot.sh'),
  replace: shellFile(import.meta.url, './replace-data.sh'),
};

/** The arguments of the restore pod's containers, in the order in which the containers run. */
interface Tasks {
  /** The script that receives the snapshot, and its arguments. */
  receive: readonly string[];
  /** Arguments of etcdutl. */
  restore: readonly string[];
  /** The script that replaces the old data, and its arguments. */
  replace: readonly string[];
}

/**
 * Returns a pod that restores a snapshot onto the volumes of one etcd member. etcdutl writes the new data beside the old data, and the old data is removed only
 * afterwards. The volumes have enough space for these two databases. The snapshot itself takes no space there, because it is stored in an `emptyDir` on the
 * node.
 */
export function restorePod(config: EtcdClusterConfig, member: RestoredMember): KubeObject {
  const { pod, all, peers, hasLogVolume, token, bump } = member;
  const data = '/data';
  const logVolume = hasLogVolume ? '/wal' : data;
  const fresh = { data: `${data}/.restored`, log: `${logVolume}/.restored-wal` };
  const tasks = {
    receive: [scripts.receive, 'receive', receiver.path, fresh.data, fresh.log],
    restore: [
      'snapshot',
      'restore',
      receiver.path,
      `--data-dir=${fresh.data}`,
      `--wal-dir=${fresh.log}`,
      `--name=${pod}`,
      `--initial-cluster=${all.map((one) => `${one}=${peerUrl(config, one, peers)}`).join(',')}`,
      `--initial-advertise-peer-urls=${peerUrl(config, pod, peers)}`,
      `--initial-cluster-token=${token}`,
      `--bump-revision=${bump}`,
      '--mark-compacted',
    ],
    replace: [scripts.replace, 'replace', fresh.data, fresh.log, data, `${logVolume}/wal`],
  };
  return podWith(config, member, tasks);
}

/**
 * Returns a pod that tests whether the restore pod could run. It has the same images and volumes, but its commands change nothing.
 *
 * If the member is running on `node`, the trial pod runs there too, with empty volumes instead of the member's. This is because some container runtimes
 * transfer the ownership of a volume's files to the pod that started last.
 */
export function trialPod(config: EtcdClusterConfig, member: RestoredMember, node: string | undefined): KubeObject {
  const pod = podWith(config, member, { receive: ['true'], restore: ['version'], replace: ['true'] });
  if (node === undefined) return pod;
  const spec = pod.spec as { volumes: readonly { name: string }[] };
  const matchFields = [{ key: 'metadata.name', operator: 'In', values: [node] }];
  const required = { nodeSelectorTerms: [{ matchFields }] };
  return {
    ...pod,
    spec: {
      ...spec,
      affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: required } },
      volumes: spec.volumes.map(({ name }) => ({ name, emptyDir: {} })),
    },
  };
}

function podWith(config: EtcdClusterConfig, { pod, hasLogVolume }: RestoredMember, tasks: Tasks): KubeObject {
  const { image, backup, pods } = config.spec;
  const volumeMounts = [
    { name: 'snapshot', mountPath: '/snapshot' },
    { name: 'etcd-data', mountPath: '/data' },
    ...(hasLogVolume ? [{ name: 'etcd-wal', mountPath: '/wal' }] : []),
  ];
  const shell = (name: string, task: readonly string[]) =>
    toolContainer(config, name, backup?.image ?? '', ['sh', '-ec', ...task], { volumeMounts });
  const claim = (name: string) => ({ name, persistentVolumeClaim: { claimName: `${name}-${pod}` } });
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadataOf(config, restorePodName(pod)),
      ...toolMetadata(config, { 'app.kubernetes.io/component': 'restore' }),
    },
    spec: {
      ...(image.pullSecrets === undefined ? {} : { imagePullSecrets: image.pullSecrets.map((name) => ({ name })) }),
      ...(pods.tolerations === undefined ? {} : { tolerations: pods.tolerations }),
      restartPolicy: 'Never',
      automountServiceAccountToken: false,
      enableServiceLinks: false,
      securityContext: membersSecurity(config),
      initContainers: [
        shell(receiver.container, tasks.receive),
        restoreContainer(config, { args: tasks.restore, volumeMounts }),
      ],
      containers: [shell(LAST, tasks.replace)],
      volumes: [{ name: 'snapshot', emptyDir: {} }, claim('etcd-data'), ...(hasLogVolume ? [claim('etcd-wal')] : [])],
    },
  };
}

export function restorePodName(pod: string): string {
  return `${pod}-restore`;
}
