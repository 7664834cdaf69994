import { ETCD_SERVICE } from '../../desired/installers.ts';
import { hasExpired } from '../../model/authority.ts';
import { base64, type HandlerWorld, text } from './handler.ts';
import type { SimMachine } from './machine.ts';
import { unitOf } from './systemd.ts';

/** Returns what the command `survey` prints. A simulated machine has jobs only in /etc/cron.d, and its etcd.service has flags instead of variables. */
export function surveyOf(m: SimMachine, { etcd, wallMs }: HandlerWorld): string {
  const manifests = [...m.files].filter(([path]) => /^\/etc\/kubernetes\/manifests\/[^./][^/]*$/.test(path));
  const servers = ['kubelet', 'admin'].flatMap((name) => {
    const url = /^ *server: *(\S+)/m.exec(m.files.get(`/etc/kubernetes/${name}.conf`)?.content ?? '')?.[1];
    return url === undefined ? [] : [`server=${name}|${url}`];
  });
  const [process, data] = [etcd.process(m.id), etcd.data(m.id)];
  const unit = unitOf(m, ETCD_SERVICE).state === 'active' ? ETCD_SERVICE : '';
  const certificate = m.files.get('/etc/kubernetes/pki/etcd/server.crt')?.content;
  const stored = certificate !== undefined && hasExpired(certificate, new Date(wallMs())) ? (data?.members ?? []) : [];
  return text([
    ...stored.map(({ name, peerUrl }) => `member=${name}=${peerUrl}`),
    ...manifests.map(([path, { content }]) => `manifest=${path}|${base64(content)}`),
    ...servers,
    ...['/etc/apt/sources.list.d', '/etc/yum.repos.d']
      .flatMap((directory) => m.children(directory))
      .filter((path) => /\.(?:list|sources|repo)$/.test(path))
      .map((path) => `source=${path}|${base64(m.files.get(path)?.content ?? '')}`),
    ...m
      .children('/etc/cron.d')
      .flatMap((job) => (m.files.get(job)?.content.includes('certs renew') ? `job=renewal|${job}` : [])),
    ...(process === null ? [] : [`etcd=${base64(`${process.argv.join('\0')}\0`)}||${unit}`]),
    ...(data === undefined ? [] : [`log=${Buffer.from(logStart(data.clusterId)).toString('base64')}`]),
  ]);
}

/** Returns the first two frames of a write-ahead log: the checksum, and the ids. */
function logStart(clusterId: string): Uint8Array {
  const id: number[] = [];
  for (let rest = BigInt(`0x${clusterId}`); rest > 0n; rest >>= 7n)
    id.push(Number(rest & 0x7fn) | (rest > 0x7fn ? 0x80 : 0));
  const frame = (record: readonly number[]): number[] => [
    record.length,
    ...Array.from({ length: 7 }, () => 0),
    ...record,
    ...Array.from({ length: -record.length & 7 }, () => 0),
  ];
  return Uint8Array.from([...frame([8, 4, 16, 0]), ...frame([8, 1, 16, 0, 26, id.length + 3, 8, 1, 16, ...id])]);
}
