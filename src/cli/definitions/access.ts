import type { CommandSpec } from '../define.ts';
import { countOption, momentOption } from './options.ts';

export const auditCommand: CommandSpec = {
  name: 'audit',
  summary: 'Show who did what in the cluster, from the audit logs of all control planes',
  details:
    'Needs spec.audit. Each control plane searches its own log, with the rotated files; no API server has to answer. Shows the newest matching requests, the oldest first. Ends with exit code 3 if a control plane did not answer, because its events are missing then.',
  options: [
    { flags: '-n, --namespace <NAME>', description: 'only objects in this namespace' },
    { flags: '--verb <VERB>', description: 'only this verb: create, update, patch, delete, get, list' },
    { flags: '--user <NAME>', description: 'only this user, such as dora or system:serviceaccount:shop:ci' },
    { flags: '--resource <NAME>', description: 'only this kind of object, in the plural: secrets, pods/exec' },
    {
      flags: '--since <TIME>',
      description: 'from this time on: 2h or 7d ago, or 2026-03-01T14:00 in UTC',
      parse: momentOption,
    },
    { flags: '--until <TIME>', description: 'before this time', parse: momentOption },
    { flags: '--limit <N>', description: 'the maximum number of events (default: 1000)', parse: countOption },
  ],
  examples: [
    { says: 'Who has deleted something in shop', line: 'keelson audit --namespace shop --verb delete --since 2h' },
    { says: 'Who has opened a shell in a pod', line: 'keelson audit --resource pods/exec --since 7d' },
  ],
  load: async () => (await import('../commands/audit.ts')).audit,
};

export const kubeconfigCommand: CommandSpec = {
  name: 'kubeconfig',
  summary: 'Write a kubeconfig for yourself or for somebody else, or merge it into yours',
  details:
    'Issues a client certificate from the Kubernetes CA in the vault. By default it is an administrator’s, through the ClusterRoleBinding keelson:kubeconfigs, which keelson reads or creates over SSH; --revoke and every restore revoke it. With --user, --login or --super-admin, it also works when no machine answers. In a git checkout, the file is added to .gitignore. A new file has mode 0600; with --merge, an existing file keeps its owner and mode. An entry of another cluster with the same name is never replaced. -o json prints paths and names, but never the key.',
  options: [
    {
      flags: '--out <FILE>',
      description: 'where to write; - is standard output (default: CLUSTER.kubeconfig in this directory)',
      values: 'files',
    },
    {
      flags: '--merge',
      description:
        'merge into the file that kubectl would write to (from KUBECONFIG, or ~/.kube/config), and keep its other entries',
    },
    {
      flags: '--use',
      description: 'with --merge: make it the current context, even if another context is current',
    },
    {
      flags: '--user <NAME>',
      description: 'for a user to whom spec.access or spec.namespaces gives permissions; the certificate has no others',
    },
    {
      flags: '--revoke',
      description: 'first revoke all earlier kubeconfigs of kubernetes-admin, such as a lost one',
    },
    {
      flags: '--login',
      description: 'one file for everybody, without a secret: kubectl logs in at the OIDC issuer of spec.access.login',
    },
    {
      flags: '--validity <DURATION>',
      description:
        'how long the certificate is good: 24h, 8760h (default: spec.pki.leafValidity; with --super-admin 24h)',
    },
    {
      flags: '--server <HOST:PORT>',
      description:
        'where kubectl finds the API, such as a DNS name from apiServer.certSANs (default: the endpoint; with loadBalancer kind local, the first control plane that answers)',
    },
    {
      flags: '--super-admin',
      description:
        'group system:masters, which bypasses RBAC: for emergencies in which RBAC is broken or no API server answers; it cannot be revoked',
    },
  ],
  examples: [
    { says: 'A file for this cluster', line: 'keelson kubeconfig && kubectl --kubeconfig lab.kubeconfig get nodes' },
    { says: 'Into the kubeconfig that kubectl uses', line: 'keelson kubeconfig --merge --use' },
    {
      says: 'For a colleague, for a day',
      line: 'keelson kubeconfig --user alice --validity 24h --out alice.kubeconfig',
    },
    { says: 'After a kubeconfig was lost', line: 'keelson kubeconfig --revoke' },
    { says: 'For everybody who logs in with OIDC', line: 'keelson kubeconfig --login --out shop.kubeconfig' },
  ],
  load: async () => (await import('../commands/kubeconfig.ts')).kubeconfig,
};
