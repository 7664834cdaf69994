import { flagsSetBy } from '../../config/extra-args.ts';
import { memberHosts } from '../../config/members.ts';
import type { ClusterConfig } from '../../config/schema.ts';
import { supportedUntil } from '../../desired/kubernetes-versions.ts';
import { endpointOf } from '../../desired/load-balancer.ts';
import { nodesOf } from '../../desired/nodes.ts';
import { secretKeysFile } from '../../desired/secret-keys.ts';
import { size } from '../../model/text.ts';
import { restoreTried } from './restore-tried.ts';
import type { DemandCheck } from './types.ts';

const part = 'control plane';

const controlPlanesOf = (config: ClusterConfig) => nodesOf(config).filter(({ role }) => role === 'control-plane');

export const controlPlaneDemands: readonly DemandCheck[] = [
  {
    id: 'control-plane.apart',
    part,
    demand: 'control plane apart from workers',
    fault: 'control planes run ordinary pods',
    judge: ({ config }) => apart(config),
  },
  {
    id: 'control-plane.replicated',
    part,
    demand: 'several control planes',
    fault: 'too few control planes',
    judge: ({ config }) => {
      const { length } = controlPlanesOf(config);
      if (length >= 3) return { is: 'met', found: `${length} control planes` };
      return {
        is: 'missing',
        found: length === 1 ? 'one control plane: while it is down, nobody can change anything' : 'two control planes',
        next:
          endpointOf(config) === null
            ? 'add controlPlane.loadBalancer: { kind: local }, and machines with roles: [control-plane], three in all'
            : 'hosts: add machines with roles: [control-plane], three in all',
      };
    },
  },
  {
    id: 'control-plane.load-balancer',
    part,
    demand: 'a load balancer in front of the API servers',
    fault: 'no reliable load balancer in front of the API servers',
    judge: ({ config }) => {
      const { controlPlane } = config.spec;
      const kind = controlPlane?.loadBalancer?.kind;
      if (kind === 'local')
        return { is: 'met', found: 'a haproxy on each node; clients outside use the control planes’ addresses' };
      if (kind !== undefined) return { is: 'met', found: `${kind}, at ${controlPlane?.endpoint}` };
      if (controlPlane?.endpoint !== undefined)
        return {
          is: 'yours',
          found: `clients use ${controlPlane.endpoint}`,
          next: 'make sure that it leads to every API server that is ready',
        };
      return {
        is: 'missing',
        found: 'clients use the address of the only control plane',
        next: 'controlPlane.loadBalancer: { kind: local }, or another kind with controlPlane.endpoint',
      };
    },
  },
  {
    id: 'control-plane.etcd',
    part,
    demand: 'etcd replicated',
    fault: 'etcd has too few members',
    judge: ({ config }) => {
      const { length } = memberHosts(config);
      if (length >= 3) return { is: 'met', found: `${length} members, and ${Math.floor((length - 1) / 2)} may fail` };
      return {
        is: 'missing',
        found: `${length === 1 ? '1 member' : `${length} members`}: the loss of any machine stops the cluster`,
        next: 'hosts: add machines until etcd has three members',
      };
    },
  },
  {
    id: 'control-plane.backups',
    part,
    demand: 'etcd backed up regularly',
    fault: 'etcd is not backed up regularly',
    judge: ({ config }) => {
      const { backup } = config.spec;
      if (backup?.schedule === undefined)
        return {
          is: 'missing',
          found: 'no machine saves etcd’s data by itself',
          next: 'backup: { schedule: 6h, to: [{ kind: ssh, url: "backup@nas.example.com:/srv/etcd" }] }',
        };
      if ((backup.to ?? []).length === 0)
        return {
          is: 'missing',
          found: `saved every ${backup.schedule}, but only on etcd’s own machines`,
          next: 'backup.to: [{ kind: ssh, url: "backup@nas.example.com:/srv/etcd" }]',
        };
      return { is: 'met', found: `saved by schedule ${backup.schedule}, and copied elsewhere` };
    },
  },
  {
    id: 'control-plane.restore-tried',
    part,
    demand: 'a restore that was tried',
    fault: 'no recent drill has passed',
    judge: restoreTried,
  },
  {
    id: 'control-plane.certificates',
    part,
    demand: 'certificates renewed in time',
    fault: 'certificates may not be renewed in time',
    judge: ({ config }) =>
      config.spec.pki.autoRenew === true
        ? { is: 'met', found: 'machines renew them by themselves' }
        : {
            is: 'missing',
            found: 'only keelson apply renews them: if nobody runs it for a year, the cluster stops',
            next: 'pki: { autoRenew: true }',
          },
  },
  {
    id: 'control-plane.zones',
    part,
    demand: 'control planes in several zones',
    fault: 'control planes in too few zones',
    judge: ({ config }) => zones(config),
  },
  {
    id: 'control-plane.version',
    part,
    demand: 'a version that gets security fixes',
    fault: 'a version without security fixes',
    judge: ({ config, now }) => {
      const { kubernetesVersion } = config.spec;
      const until = supportedUntil(kubernetesVersion);
      if (until === null)
        return { is: 'yours', found: `${kubernetesVersion}, whose end of support keelson does not know` };
      const found = `${kubernetesVersion}, supported until ${until}`;
      if (Date.parse(until) > now.getTime()) return { is: 'met', found };
      return {
        is: 'missing',
        found,
        next: 'kubernetesVersion: choose a later one; keelson plan shows the upgrade path',
      };
    },
  },
  {
    id: 'control-plane.secrets',
    part,
    demand: 'Secrets encrypted in etcd',
    fault: 'unencrypted Secrets in etcd',
    judge: ({ config }) =>
      config.spec.encryption?.resources.includes('secrets') === true
        ? { is: 'met', found: 'with a key from the vault' }
        : secretKeysFile(config) === null
          ? {
              is: 'missing',
              found: 'whoever reads a disk or an unprotected snapshot reads all Secrets',
              next: 'encryption: { resources: [secrets] }',
            }
          : { is: 'met', found: 'by the keys in encryption-provider-config, which backups keep' },
  },
  {
    id: 'control-plane.audit',
    part,
    demand: 'a record of who changed what',
    fault: 'no record of who changed what',
    judge: ({ config: { spec } }) => {
      if (spec.audit !== undefined)
        return { is: 'met', found: `each control plane keeps ${size(spec.audit.space)} of it; keelson audit reads it` };
      const flags = flagsSetBy(spec.controlPlane?.apiServer.extraArgs ?? []).map(({ name }) => name);
      if (flags.includes('audit-policy-file')) return { is: 'met', found: 'API servers write an audit log' };
      return { is: 'missing', found: 'API servers write no audit log', next: 'audit: { space: 5Gi }' };
    },
  },
  {
    id: 'control-plane.hardening',
    part,
    demand: 'components hardened',
    fault: 'components are not hardened',
    judge: ({ config }) =>
      config.spec.hardening === undefined
        ? {
            is: 'missing',
            found: 'kubeadm’s defaults fail some checks of the CIS Benchmark that can be fixed without harm',
            next: 'hardening: cis',
          }
        : { is: 'met', found: 'as the CIS Benchmark asks; the guide cis.md lists the checks that remain' },
  },
  {
    id: 'control-plane.monitoring',
    part,
    demand: 'metrics that somebody can watch',
    fault: 'no metrics that somebody can watch',
    judge: ({ config }) =>
      config.spec.monitoring === undefined
        ? {
            is: 'missing',
            found: 'keelson does not open the metrics of etcd, scheduler and controller manager to other machines',
            next: 'monitoring: { readers: [monitoring/prometheus-k8s] }',
          }
        : { is: 'met', found: 'keelson render --monitoring writes the files for Prometheus and Grafana' },
  },
];

/** Finds control planes that take ordinary pods. The role `worker` asks for that, so only the user can judge it. */
export function apart(config: ClusterConfig): ReturnType<DemandCheck['judge']> {
  const open = controlPlanesOf(config).filter(({ taints }) => taints.length === 0);
  if (open.length === 0) return { is: 'met', found: 'control planes take no ordinary pods' };
  const found = `${open.map(({ name }) => name).join(', ')} ${open.length === 1 ? 'takes' : 'take'} ordinary pods`;
  return open.every(({ isAlsoWorker }) => isAlsoWorker)
    ? { is: 'yours', found, next: 'to keep pods off them, add workers, and give these hosts roles: [control-plane]' }
    : { is: 'missing', found, next: 'remove taints: [] from these hosts, or from their group' };
}

/** Finds a zone whose loss would stop the cluster, because it contains the majority of etcd's members, or all API servers. */
function zones(config: ClusterConfig): ReturnType<DemandCheck['judge']> {
  const zoneOf = new Map(config.spec.hosts.map(({ name, zone }) => [name, zone]));
  const members = memberHosts(config).map(({ name }) => zoneOf.get(name));
  const servers = controlPlanesOf(config).map(({ name }) => zoneOf.get(name));
  if ([...members, ...servers].some((zone) => zone === undefined))
    return {
      is: 'missing',
      found: 'cluster.yaml does not say where the machines are',
      next: 'hosts: give each machine its zone, such as zone: room-1; with three zones, the cluster survives the loss of one',
    };
  const all = [...new Set([...members, ...servers])];
  const losses = (zone: string | undefined): readonly string[] => [
    ...(members.filter((one) => one !== zone).length <= members.length / 2 ? ['etcd’s quorum'] : []),
    ...(servers.every((one) => one === zone) ? ['all API servers'] : []),
  ];
  const fatal = all.find((zone) => losses(zone).length > 0);
  if (fatal === undefined) return { is: 'met', found: `${all.length} zones, and any one may fail` };
  return {
    is: 'missing',
    found: `the loss of ${fatal} would take down ${losses(fatal).join(' and ')}`,
    next: 'hosts: spread members and control planes evenly over three zones',
  };
}
