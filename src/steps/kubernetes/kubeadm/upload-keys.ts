import { KeelsonError } from '../../../model/errors.ts';
import type { HostId } from '../../../model/ids.ts';
import type { KubeObject } from '../../../model/kube-object.ts';
import { Secret } from '../../../model/secret.ts';
import type { StepContext } from '../../../ports/step-context.ts';
import { clusterKeyNames } from '../../../ports/vault.ts';
import type { BootstrapToken } from './bootstrap-token.ts';

const NAMESPACE = 'kube-system';
const NAME = 'kubeadm-certs';
const RBAC = 'rbac.authorization.k8s.io';

/** The names of the keys in kubeadm's Secret. */
const FILES = {
  'kubernetes-ca': { public: 'ca.crt', key: 'ca.key' },
  'front-proxy-ca': { public: 'front-proxy-ca.crt', key: 'front-proxy-ca.key' },
  'service-account': { public: 'sa.pub', key: 'sa.key' },
} as const;

/**
 * Uploads the keys that a joining control plane with a stacked etcd needs, as `kubeadm init phase upload-certs` does. The keys are stored in a Secret,
 * encrypted with a certificate key. Only the joining machine gets the certificate key. Anyone with the bootstrap token `token` may read the Secret, and
 * Kubernetes deletes the Secret when the token is deleted. Returns the certificate key.
 */
export async function uploadKeys(ctx: StepContext, through: HostId, token: BootstrapToken): Promise<string> {
  const certificateKey = ctx.random.hex(32);
  const key = new Secret(certificateKey);
  const data: Record<string, string> = {};
  for (const name of clusterKeyNames) {
    const pair = await ctx.vault.clusterKey(name);
    data[FILES[name].public] = ctx.pki.encryptForUpload(pair.public, key);
    data[FILES[name].key] = ctx.pki.encryptForUpload(pair.key, key);
  }
  const ca = await ctx.vault.etcdCa();
  data['etcd-ca.crt'] = ctx.pki.encryptForUpload(ca.certificate, key);
  data['etcd-ca.key'] = ctx.pki.encryptForUpload(ca.key, key);
  for (const object of objects(data, token)) {
    const applied = await ctx.kube.apply({ on: through, signal: ctx.signal }, object, { force: true });
    if (applied.is === 'ok') continue;
    throw new KeelsonError('kube.refused', `${object.kind} ${object.metadata.name}: ${applied.message}`, {
      host: through,
    });
  }
  return certificateKey;
}

function objects(data: Readonly<Record<string, string>>, token: BootstrapToken): KubeObject[] {
  const role = `kubeadm:${NAME}`;
  return [
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'Role',
      metadata: { name: role, namespace: NAMESPACE },
      rules: [{ apiGroups: [''], resources: ['secrets'], resourceNames: [NAME], verbs: ['get'] }],
    },
    {
      apiVersion: `${RBAC}/v1`,
      kind: 'RoleBinding',
      metadata: { name: role, namespace: NAMESPACE },
      roleRef: { apiGroup: RBAC, kind: 'Role', name: role },
      subjects: [{ kind: 'Group', apiGroup: RBAC, name: 'system:bootstrappers:kubeadm:default-node-token' }],
    },
    {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: {
        name: NAME,
        namespace: NAMESPACE,
        // Kubernetes deletes this Secret when its owner, the bootstrap token, is deleted.
        ownerReferences: [
          {
            apiVersion: 'v1',
            kind: 'Secret',
            name: token.name,
            uid: token.uid,
            controller: true,
            blockOwnerDeletion: true,
          },
        ],
      },
      data,
    },
  ];
}
