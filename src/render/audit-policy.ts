import { yamlText } from './yaml.ts';

const READS = ['get', 'list', 'watch'];

/**
 * The Kubernetes components, and everything that runs in pods. Users and groups need separate audit rules: a rule that lists both applies only if a request
 * matches both lists.
 */
const programs = [
  { users: ['system:apiserver', 'system:kube-controller-manager', 'system:kube-scheduler'] },
  { userGroups: ['system:nodes', 'system:serviceaccounts'] },
];

/** Controllers write these objects all the time, without any user's request. */
const routine = [
  { group: '', resources: ['events', '*/status'] },
  { group: 'apps', resources: ['*/status'] },
  { group: 'autoscaling', resources: ['*/status'] },
  { group: 'batch', resources: ['*/status'] },
  { group: 'coordination.k8s.io', resources: ['leases'] },
  { group: 'events.k8s.io' },
  { group: 'authentication.k8s.io' },
  { group: 'authorization.k8s.io' },
];

/**
 * The audit policy of `spec.audit`. The first rule that matches a request decides. Only roles and their bindings are recorded with their content. Any other
 * object may hold a password: not only a Secret, but also a pod's environment.
 */
export const AUDIT_POLICY = yamlText({
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  omitManagedFields: true,
  rules: [
    // exec, attach and port-forward need a rule of their own, because kubectl opens these connections with the verb `get`.
    { level: 'Metadata', resources: [{ group: '', resources: ['pods/exec', 'pods/attach', 'pods/portforward'] }] },
    ...programs.map((who) => ({ level: 'None', ...who, verbs: [...READS] })),
    { level: 'Metadata', resources: [{ group: '', resources: ['secrets'] }] },
    { level: 'None', verbs: [...READS] },
    ...programs.map((who) => ({
      level: 'None',
      ...who,
      verbs: ['create', 'update', 'patch'],
      resources: structuredClone(routine),
    })),
    { level: 'Request', resources: [{ group: 'rbac.authorization.k8s.io' }] },
    { level: 'Metadata' },
  ],
});
