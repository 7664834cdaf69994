import { posix } from 'node:path';
import { hostFilesOf } from '../desired/host-files.ts';
import { PROXY_MANIFESTS, setAsidePath } from '../desired/installers.ts';
import { paths } from '../desired/paths.ts';
import { secretKeysFile } from '../desired/secret-keys.ts';
import { parseIp } from '../model/ip.ts';
import { readFiles } from '../ports/commands/files/files.ts';
import { STATIC_PODS } from '../ports/commands/node/node-logs.ts';
import { survey } from '../ports/commands/survey.ts';
import { traits } from '../ports/commands/traits.ts';
import { parseTexts } from './files.ts';
import { packageSourcesIn } from './package-sources.ts';
import { defineProbe, keyValues } from './probe.ts';
import type { TraitsFact } from './types.ts';

/** The usual configuration files of load balancers in front of API servers. */
const BALANCERS = [paths.haproxyConfig, '/etc/kubekey/haproxy/haproxy.cfg', '/etc/nginx/nginx.conf'];
const SET_ASIDE = PROXY_MANIFESTS.map(setAsidePath);

/** Reads what the owner of an adopted cluster has set up on a machine besides kubeadm. If the cluster was not adopted, the probe runs no command. */
export const traitsProbe = defineProbe<TraitsFact | null>({
  commands: ({ cluster, config, endpoint, controlPlanes }, on) => {
    if (cluster.adoptedAt === undefined) return [];
    const name = endpoint === null || parseIp(endpoint.host) !== null ? '' : endpoint.host.toLowerCase();
    const own = controlPlanes.has(on) ? traits(name, secretKeysFile(config) ?? '', hostFilesOf(config)) : null;
    return [survey(), own ?? traits(name, '', []), readFiles([...BALANCERS, ...SET_ASIDE])];
  },
  parse: ([surveyed, own, balancers]) => {
    if (surveyed === undefined) return null;
    const found = keyValues(`${surveyed.stdout}\n${own?.stdout}`);
    const all = (key: string): readonly string[] => found.get(key) ?? [];
    const pairs = (key: string) => all(key).map((line) => line.trim().split('|', 2) as [string, string]);
    const pods = [...parseTexts(all('manifest').join('\n'))]
      .map(([path, text]) => [posix.basename(path), text] as const)
      .filter(([file]) => !STATIC_PODS.some((pod) => file.startsWith(`${pod}.`)));
    const texts = parseTexts(balancers?.stdout ?? '');
    const configs = [...texts].filter(([path]) => BALANCERS.includes(path));
    const settings = [...pods, ...configs].map(([, text]) => text.replaceAll(/#.*/g, ''));
    return {
      servers: new Map(pairs('server')),
      staticPods: new Map(pods.map(([file, text]) => [file, /\/etc\/kubernetes\/[\w-]+\.conf\b/.test(text)])),
      backends: new Set(settings.join('\n').match(/(?:\[[\da-f:]+\]|[\w.-]+):\d+/g)),
      hadProxy: SET_ASIDE.some((path) => texts.has(path)),
      packageSources: packageSourcesIn(all('source')),
      renewalJobs: pairs('job').flatMap(([does, job]) =>
        does === 'renewal' && !job.startsWith('keelson-') ? job : [],
      ),
      endpointInHosts: all('hosts'),
      resolvesEndpoint: found.has('resolves'),
      ports: all('port').map((hex) => Number.parseInt(hex, 16)),
      localClients: pairs('client').map(([port, program]) => ({ port: port === '' ? null : Number(port), program })),
      kmsSockets: new Map(pairs('kms').map(([socket, state]) => [socket, state === 'listens'])),
      kubeletConfig: Buffer.from(all('kubelet').join(''), 'base64').toString(),
      lacking: all('lacks'),
    };
  },
});
