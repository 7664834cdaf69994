import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Image, imageOf } from './ecosystem/images.ts';
import { modules, sourceOf } from './ecosystem/programs.ts';

const NAMESPACE = 'cert-manager';
const IMAGE = `quay.io/jetstack/cert-manager-controller:${modules['cert-manager'].version}`;

export function certManagerImage(): Promise<Image> {
  return imageOf(IMAGE, '/cert-manager');
}

/**
 * Returns the manifests of cert-manager, as one text. The definitions of its kinds come from the module that its program is built from. It may do everything in
 * the cluster, which is a lab.
 */
export async function certManagerManifests(): Promise<string> {
  const definitions = await sourceOf('cert-manager', 'deploy/crds');
  const files = readdirSync(definitions).filter((name) => name.endsWith('.yaml'));
  // They are templates of a chart: without its lines they are what the chart makes.
  const kinds = files.map((name) =>
    readFileSync(join(definitions, name), 'utf8')
      .split('\n')
      .filter((line) => !line.includes('{{'))
      .join('\n'),
  );
  return [...kinds, controller].join('\n---\n');
}

const controller = `
apiVersion: v1
kind: Namespace
metadata: { name: ${NAMESPACE} }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: cert-manager, namespace: ${NAMESPACE} }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: cert-manager }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: cert-manager, namespace: ${NAMESPACE} }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: cert-manager, namespace: ${NAMESPACE} }
spec:
  selector: { matchLabels: { app: cert-manager } }
  template:
    metadata: { labels: { app: cert-manager } }
    spec:
      serviceAccountName: cert-manager
      tolerations: [{ operator: Exists }]
      containers:
        - name: cert-manager
          image: ${IMAGE}
          args: [--cluster-resource-namespace=${NAMESPACE}, --leader-elect=false]
`;
