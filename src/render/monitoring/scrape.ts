import { urlHost } from '../../model/ip.ts';

export interface ScrapeTarget {
  name: string;
  address: string;
  port: number;
}

export interface ScrapeJob {
  /** The label `job`. Kubernetes' and etcd's own dashboards expect the same names. */
  name: string;
  /** The targets come from cluster.yaml and not from the API, so that Prometheus knows them even while the API is down. */
  targets: readonly ScrapeTarget[];
  /** How Prometheus connects. `verified` and `unverified` use TLS and the ServiceAccount's token. `unverified` is for servers with self-signed certificates. */
  access: 'open' | 'verified' | 'unverified';
  interval?: string;
}

/** Kubernetes mounts the token and the CA here, in every pod. */
const ACCOUNT = '/var/run/secrets/kubernetes.io/serviceaccount';

/** Returns Prometheus' `scrape_configs`. The label `instance` is always the machine's name. */
export function scrapeConfigs(jobs: readonly ScrapeJob[]): readonly object[] {
  return jobs.map(({ name, targets, access, interval }) => ({
    job_name: name,
    ...(interval === undefined ? {} : { scrape_interval: interval, scrape_timeout: '30s' }),
    ...(access === 'open'
      ? {}
      : {
          scheme: 'https',
          authorization: { credentials_file: `${ACCOUNT}/token` },
          tls_config: access === 'verified' ? { ca_file: `${ACCOUNT}/ca.crt` } : { insecure_skip_verify: true },
        }),
    static_configs: targets.map(staticConfig),
  }));
}

function staticConfig({ name, address, port }: ScrapeTarget): object {
  return { targets: [`${urlHost(address)}:${port}`], labels: { instance: name } };
}
