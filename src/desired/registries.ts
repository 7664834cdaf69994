import type { ClusterConfig } from '../config/schema.ts';
import type { Login, RegistryServer } from '../render/registry-hosts.ts';
import type { OperatorFiles } from './operator-files.ts';
import { paths } from './paths.ts';

/** The name under which the vault stores the password for a registry or proxy host. */
export function passwordName(host: string): string {
  return `login ${host}`;
}

/** Lists the accounts in the configuration: those at registries, then the one at the proxy. */
export function loginsOf({
  registries = [],
  proxy,
}: Partial<Pick<ClusterConfig['spec'], 'registries' | 'proxy'>>): readonly Login[] {
  return [
    ...registries.flatMap(({ name, user }) => (user === undefined ? [] : [{ host: name, user }])),
    ...(proxy?.user === undefined ? [] : [{ host: hostIn(proxy.url), user: proxy.user }]),
  ];
}

/** Returns the host and port of a URL: `mirror.example.com:5000` for `https://mirror.example.com:5000/v2/k8s`. */
export function hostIn(url: string): string {
  return url.replace(/^https?:\/\//, '').split('/', 1)[0] ?? '';
}

/** containerd's settings for one registry. */
export interface Registry {
  /** The directory with containerd's settings for this registry. */
  folder: string;
  /** The certificate of the registry's CA, as PEM text. */
  ca: string | null;
  /** The mirrors in the configured order, then the registry itself. */
  servers: readonly RegistryServer[];
}

export function registriesOf({
  config,
  files,
}: {
  config: { spec: Pick<ClusterConfig['spec'], 'registries'> };
  files: Pick<OperatorFiles, 'certificates'>;
}): readonly Registry[] {
  const { registries = [] } = config.spec;
  const serverAt = (host: string, mirror: string | null): RegistryServer => {
    const own = registries.find(({ name }) => name === host);
    return {
      mirror,
      ca: own?.ca === undefined ? null : `${folderOf(host)}/${CA}`,
      login: own?.user === undefined ? null : { host, user: own.user },
    };
  };
  return registries.map(({ name, mirrors = [], ca }) => ({
    folder: folderOf(name),
    ca: ca === undefined ? null : (files.certificates?.[ca] ?? ''),
    servers: [...mirrors.map((url) => serverAt(hostIn(url), url)), serverAt(name, null)],
  }));
}

function folderOf(name: string): string {
  return `${paths.registryFolder}/${name === '*' ? '_default' : name}`;
}

/** The names of the files in a registry's directory. */
export const HOSTS = 'hosts.toml';
export const CA = 'ca.crt';
