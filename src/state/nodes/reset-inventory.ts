import { certificateFiles, etcdCa } from '../../desired/certificates.ts';
import { type MetricsUnits, metricsUnits } from '../../desired/metrics.ts';
import { type OwnTimer, ownTimers } from '../../desired/own-timers.ts';
import { paths } from '../../desired/paths.ts';
import type { Program } from '../../desired/units.ts';
import { CONTAINERD, HAPROXY, KEEPALIVED, KUBELET, LOCAL_HAPROXY } from '../../desired/units.ts';
import { notEtcds } from '../../facts/files.ts';
import type { FilesFact, UnitFacts, View } from '../../facts/types.ts';
import type { HostId } from '../../model/ids.ts';
import { chainsTo, tryParseCertificate, verifyPair } from '../../model/x509.ts';
import { factOf, fileExists } from '../fact.ts';
import { LOCAL_BALANCER_FILES } from '../network/local-balancer.ts';
import { isMarked } from '../owner.ts';
import { registryFiles } from '../software/registry-files.ts';
import { isListedNode } from './known-machine.ts';
import { type NodeRemains, nodeRemainsOf } from './node-remains.ts';

/** Everything that keelson has created on one of its machines, and foreign files in the same directories. */
export interface Remains {
  dataDir: string;
  /**
   * The parts of etcd that exist on the machine. Null if neither keelson nor kubeadm has begun to set up etcd there. In that case, any etcd data on the machine
   * belongs to somebody else.
   */
  member: { manifest: boolean; process: boolean; data: boolean } | null;
  /** The files of a Kubernetes node that kubeadm and keelson have left on the machine; null if the machine was never a node. */
  node: NodeRemains | null;
  /** The kubelet service. `ran` is true if the kubelet ran for this cluster. `state` is true if all of the kubelet's data belongs to this cluster. */
  kubelet: { stop: boolean; disable: boolean; ran: boolean; state: boolean };
  /** The containerd service, if keelson installed it from a bundle. */
  containerd: { stop: boolean; disable: boolean } | null;
  /** keelson's load balancers. keepalived comes first, so that the virtual IP moves before haproxy stops. */
  balancer: readonly BalancerService[];
  /** keelson's systemd timers, for example for backups. */
  timers: readonly OwnTimer[];
  /** The systemd sockets that expose metrics for `spec.monitoring`. */
  sockets: readonly MetricsUnits[];
  /** Whether keelson's apt source exists. If so, keelson has put packages on hold, and a reset releases them. */
  packages: boolean;
  /**
   * The certificates and keys that keelson issued for this machine. The CA certificate is listed last, so that a reset removes it last. While that file exists,
   * keelson can still recognise a key without a certificate as its own.
   */
  pki: readonly string[];
  /** keelson's other small files. */
  files: readonly string[];
  /** Large files that keelson installed, and that nobody has changed since. */
  programs: readonly string[];
  /** Files in keelson's directories that keelson has not created. A reset keeps them. */
  foreign: readonly string[];
}

interface BalancerService {
  /** The program whose packaged unit this is, which others may use too. Null for the local load balancer, which has a unit of its own. */
  program: Program | null;
  unit: string;
  stop: boolean;
  disable: boolean;
  files: readonly string[];
  socket?: string;
}

const ETCD_SERVER_CERTIFICATE = `${paths.etcdPkiDirectory}/server.crt`;

export function remainsOf(view: View, on: HostId): Remains {
  const files = factOf(view, on, 'files');
  const units = factOf(view, on, 'units');
  const record = factOf(view, on, 'record');
  const made = (path: string): boolean => isMarked(files, path);
  const node = nodeRemainsOf(view, on);
  const ofEtcd = pkiFiles(view, files);
  // Whether keelson or kubeadm has begun to set up etcd on this machine. The evidence is:
  // - On a dedicated etcd machine: kubeadm's configuration file, or the etcd cluster id in keelson's host record. The file is written before etcd's manifest.
  //   The id is added after etcd has run.
  // - On a Kubernetes node: etcd's manifest or server certificate. kubeadm first checks that the data directory is empty, then issues the certificate, and then
  //   writes the manifest.
  const reached =
    fileExists(files, paths.kubeadmConfig) ||
    (node === null
      ? record.is === 'record' && record.record.etcdClusterId !== undefined && !isListedNode(view, on)
      : node.manifests.includes(paths.manifest) || ofEtcd.includes(ETCD_SERVER_CERTIFICATE));
  const service = (name: string, applies: boolean) => toEnd(units.get(name), applies);
  const configured =
    made(paths.kubeletDropIn) || fileExists(files, paths.kubeletConfig) || made(paths.kubeletUnit) || node !== null;
  const pki = [...(node?.pki ?? []), ...ofEtcd];
  const sockets = metricsUnits.filter(({ socketPath }) => fileExists(files, socketPath));
  const single = [
    ...sockets.flatMap(({ servicePath, socketPath }) => [servicePath, socketPath]),
    ...[
      ...ownTimers.flatMap(({ servicePath, timerPath }) => [servicePath, timerPath]),
      paths.kubeletDropIn,
      paths.kubeletUnit,
      paths.containerdUnit,
      paths.containerdConfig,
      paths.aptSource,
      paths.dnfSource,
      paths.proxyDropIn,
      paths.runtimeDropIn,
      // A tool such as nvidia-ctk may rewrite containerd's configuration, and drop keelson's marker line. The file still counts as keelson's if containerd's
      // unit has the marker.
    ].filter(
      (path) =>
        made(path) || (path === paths.containerdConfig && made(paths.containerdUnit) && fileExists(files, path)),
    ),
    ...registryFiles(files),
    // A repository's key file cannot contain keelson's marker line. So it counts as keelson's if the repository's source file has the marker.
    ...(made(paths.aptSource) && fileExists(files, paths.aptKey) ? [paths.aptKey] : []),
    ...(made(paths.dnfSource) && fileExists(files, paths.dnfKey) ? [paths.dnfKey] : []),
    ...(node?.kubeconfigs ?? []),
    ...(node?.files ?? []),
  ];
  const programs = [...factOf(view, on, 'artefacts').keys()].filter((path) => !path.startsWith(paths.stateDirectory));
  const data = factOf(view, on, 'etcdData');
  const { dataDir } = view.desired.config.spec.etcd;
  const member = {
    manifest: fileExists(files, paths.manifest),
    process: factOf(view, on, 'etcdProcess').is === 'running',
    data: data.is !== 'absent',
  };
  return {
    dataDir,
    member: reached ? member : null,
    node,
    kubelet: {
      // Installing the kubelet's package starts the service before keelson configures it. So the service counts as keelson's if keelson has added the package
      // repository.
      ...service(KUBELET, configured || made(paths.aptSource) || made(paths.dnfSource)),
      ran: configured,
      state: made(paths.kubeletUnit) || made(paths.aptSource) || made(paths.dnfSource) || node !== null,
    },
    containerd: made(paths.containerdUnit) ? service(CONTAINERD, true) : null,
    balancer: balancerRemainsOf(view, on),
    timers: ownTimers.filter(({ timerPath }) => made(timerPath)),
    sockets,
    packages: made(paths.aptSource),
    pki,
    files: single,
    programs,
    foreign: [
      ...foreignEntries(files, [...pki, ...single, ...(node?.manifests ?? []), ...(reached ? [paths.manifest] : [])]),
      ...notEtcds(data).map((name) => foreignData(dataDir, name)),
    ],
  };
}

function toEnd(unit: UnitFacts | undefined, applies: boolean): { stop: boolean; disable: boolean } {
  const runs = unit?.loaded === true && unit.active !== 'inactive' && unit.active !== 'failed';
  return { stop: applies && runs, disable: applies && unit?.enabled === true };
}

export function balancerRemainsOf(view: View, on: HostId): Remains['balancer'] {
  const units = factOf(view, on, 'units');
  const made = (path: string): boolean => isMarked(factOf(view, on, 'files'), path);
  const services: readonly BalancerService[] = [
    {
      program: 'keepalived',
      unit: KEEPALIVED,
      ...toEnd(units.get(KEEPALIVED), made(paths.keepalivedConfig)),
      files: [paths.keepalivedConfig, paths.checkScript].filter(made),
    },
    {
      program: 'haproxy',
      unit: HAPROXY,
      ...toEnd(units.get(HAPROXY), true),
      files: [paths.haproxyConfig].filter(made),
      socket: paths.haproxySocket,
    },
    {
      program: null,
      unit: LOCAL_HAPROXY,
      ...toEnd(units.get(LOCAL_HAPROXY), true),
      files: LOCAL_BALANCER_FILES.filter(made),
      socket: paths.localHaproxySocket,
    },
  ];
  return services.filter(({ files }) => files.length > 0);
}

/**
 * Returns the paths of the etcd certificates and keys that keelson has issued. These are:
 * - each certificate signed by the cluster's CA, and its key
 * - each unreadable certificate and its key, if the machine has that CA's certificate
 * - each key whose certificate was not written yet, on the same condition
 */
function pkiFiles(view: View, files: FilesFact): string[] {
  const { vault } = view.facts;
  // Prefers the vault's CA, because that CA has issued the machine's certificates. cluster.yaml may name another CA by now.
  const held = vault.is === 'known' && vault.value.is !== 'absent' ? vault.value.caCertificate : undefined;
  const ca = held ?? view.desired.caCertificate;
  if (ca === null) return [];
  const caIsOurs = files.text.get(etcdCa.certPath) === ca;
  const found: string[] = [];
  for (const { certPath, keyPath } of certificateFiles) {
    const pem = files.text.get(certPath);
    const issued = pem !== undefined && (chainsTo(pem, ca) || (caIsOurs && tryParseCertificate(pem) === null));
    if (fileExists(files, keyPath) && (issued || (pem === undefined && caIsOurs))) found.push(keyPath);
    if (issued) found.push(certPath);
  }
  const caKey = files.publicKeys.get(etcdCa.keyPath);
  if (caKey !== undefined && verifyPair(ca, caKey)) found.push(etcdCa.keyPath);
  if (caIsOurs) found.push(etcdCa.certPath);
  return found;
}

/**
 * Returns the full path of an entry in etcd's data directory that does not belong to etcd. If `dataDir` is a file instead of a directory, `name` is already the
 * full path.
 */
function foreignData(dataDir: string, name: string): string {
  return name === dataDir ? name : `${dataDir}/${name}`;
}

/**
 * Returns the files in keelson's directories that keelson has not created. Two kinds of file are left out:
 * - Hidden files. They are either a package's placeholder in an empty directory, or keelson's partial uploads, which are removed anyway.
 * - Patch files, because they are removed together with /etc/keelson.
 */
function foreignEntries(files: FilesFact, ours: readonly string[]): string[] {
  return files.entries
    .filter(({ path }) => path !== paths.etcdPkiDirectory && !ours.includes(path) && !/\/\.[^/]*$/.test(path))
    .map((entry) => entry.path)
    .filter((path) => !path.startsWith(paths.patchDirectory));
}
