import { base64, text } from './handler.ts';
import type { SimMachine } from './machine.ts';
import { runsOwnProxy } from './own-proxy.ts';
import { unitOf } from './systemd.ts';

/** The file that stands for the connections of other programs to localhost. It has a line `PORT|PROGRAM` for each. */
export const LOCAL_CLIENTS = '/run/local-clients';

const HOSTS_TEMPLATE = '/etc/cloud/templates/hosts.debian.tmpl';

/** Returns the addresses that a file in the format of /etc/hosts has for the name. */
function addressesIn(m: SimMachine, path: string, name: string): readonly string[] {
  const lines = (m.files.get(path)?.content ?? '').split('\n').map((line) => line.split(/\s+/));
  return lines.flatMap(([address = '', ...names]) => (name !== '' && names.includes(name) ? [address] : []));
}

/** Returns what the command `endpoint-name` prints. `record` is the name's address in DNS. */
export function endpointNameOf(m: SimMachine, name: string, record: string): string {
  const [listed] = addressesIn(m, '/etc/hosts', name);
  const address = listed ?? (m.lacksDns ? undefined : record);
  const isRewritten = m.files.get('/etc/cloud/cloud.cfg')?.content.includes('manage_etc_hosts: true') === true;
  const isDropped = isRewritten && addressesIn(m, HOSTS_TEMPLATE, name).length === 0;
  return text([
    ...(address === undefined ? [] : [`address=${address}`]),
    ...(isDropped ? [`template=${HOSTS_TEMPLATE}`] : []),
    ...(isDropped && listed !== undefined && m.lacksDns ? ['lostAtBoot=yes'] : []),
  ]);
}

/** Returns what the command `traits` prints. A simulated machine has no DNS and no open ports but that of a proxy, and a file stands for a plug-in's socket. */
export function traitsOf(m: SimMachine, [name = '', encryption = '', ...files]: readonly string[]): string {
  const content = (path: string): string => m.files.get(path)?.content ?? '';
  const entries = addressesIn(m, '/etc/hosts', name);
  const sockets = [...content(encryption).matchAll(/endpoint: unix:\/\/(\S+)/g)].map(([, socket = '']) => socket);
  const config = unitOf(m, 'kubelet.service').argv.find((arg) => arg.startsWith('--config='));
  return text([
    ...(config === undefined ? [] : [`kubelet=${base64(content(config.slice('--config='.length)))}`]),
    ...entries.map((address) => `hosts=${address}`),
    ...(entries.length > 0 && !m.files.has('/etc/kubernetes/kubelet.conf') ? ['resolves=yes'] : []),
    ...(runsOwnProxy(m) ? [`port=${(6443).toString(16)}`] : []),
    ...(content(LOCAL_CLIENTS).match(/.+/g) ?? []).map((line) => `client=${line}`),
    ...sockets.map((socket) => `kms=${socket}|${m.files.has(socket) ? 'listens' : ''}`),
    ...files.filter((file) => !m.files.has(file)).map((file) => `lacks=${file}`),
  ]);
}
