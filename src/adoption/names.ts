import { paths } from '../desired/paths.ts';
import { flagsOn, isLoopback, placesIn, type Seen } from '../facts/survey/cluster.ts';
import { tryParseCertificate } from '../model/x509.ts';
import { parsedFields, textAt } from '../render/fields.ts';
import { flagValue } from '../render/flags.ts';

/**
 * Returns the SANs of a certificate, on any of the machines, that kubeadm would not put there by itself. A renewal by kubeadm copies them from the old
 * certificate, so they often stand nowhere else. `endpoints` are further names that need no entry.
 */
export function extraNames(
  machines: readonly Seen[],
  file: string,
  endpoints: readonly (string | undefined)[] = [],
): string[] {
  const known = endpoints.flatMap((endpoint) => placesIn(`https://${endpoint ?? ''}`)).map(({ address }) => address);
  const names = machines.flatMap((machine) => {
    const isServer = file === 'apiserver.crt';
    // An etcd service has one certificate for clients and peers, and its installer has put the names of all members into it.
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

/** Returns the names of the Service `kubernetes`, and its address. kubeadm writes that address first. */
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
