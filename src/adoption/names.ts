import { paths } from '../desired/paths.ts';
import { flagsOn, isLoopback, parseHostPorts, type Seen } from '../facts/survey/cluster.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { parsedFields, textAt } from '../render/fields.ts';
import { flagValue } from '../render/flags.ts';

/**
 * Returns the extra SANs of the certificate `file`, collected from all machines. A SAN is extra if kubeadm would not add it by itself. Such SANs are often
 * recorded only in the certificate, because kubeadm copies them from the old certificate at each renewal. The hosts of `endpoints` do not count as extra.
 */
export function extraNames(
  machines: readonly Seen[],
  file: string,
  endpoints: readonly (string | undefined)[] = [],
): string[] {
  const known = endpoints
    .flatMap((endpoint) => parseHostPorts(`https://${endpoint ?? ''}`))
    .map(({ address }) => address);
  const names = machines.flatMap((machine) => {
    const isServer = file === 'apiserver.crt';
    // An etcd that runs as a systemd service uses one certificate (`--cert-file`) for clients and peers. Its installer has put the names of all members into
    // that certificate.
    const ofService =
      !isServer && machine.seen.etcd?.unit ? flagValue(flagsOn(machine.seen, 'etcd'), 'cert-file') : undefined;
    const { dns = [], ips = [] } =
      tryParseCertificate(machine.seen.certificates.get(ofService ?? `${paths.pkiDirectory}/${file}`) ?? '') ?? {};
    const own = (ofService === undefined ? [machine] : machines).flatMap(({ id, address }) => [id, address]);
    const usual = [...own, ...known, ...(isServer ? serviceNames(machine, ips) : [])];
    return [...dns, ...ips].filter((name) => !usual.includes(name) && (isServer || !isLoopback(name)));
  });
  return [...new Set(names)];
}

/**
 * Returns the DNS names and the ClusterIP of the Service `kubernetes`. The ClusterIP is the first address of the Service subnet, such as 10.96.0.1. It is
 * looked up in `ips`, the addresses in the API server's certificate. The first match is used, because kubeadm lists the ClusterIP first.
 */
function serviceNames({ seen }: Seen, ips: readonly string[]): string[] {
  const domain = textAt(parsedFields(seen.kubeletConfig?.text ?? ''), ['clusterDomain']) ?? 'cluster.local';
  const [network = ''] = flagValue(flagsOn(seen, 'kube-apiserver'), 'service-cluster-ip-range')?.split('/') ?? [];
  const address = ips.find((ip) => ip.slice(0, -1) === network.replace(/0$/, '') && ip.endsWith('1'));
  return [
    'kubernetes',
    'kubernetes.default',
    'kubernetes.default.svc',
    `kubernetes.default.svc.${domain}`,
    address ?? '',
  ];
}
