import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { ensureControlPlanePrograms } from '../../lab/bundle/index.ts';
import { createKubeApi, type OpenKubeApi } from '../../src/kube/api.ts';
import { hostId } from '../../src/model/ids.ts';
import { reveal } from '../../src/model/reveal.ts';
import { systemClock as clock } from '../../src/operations/open/local.ts';
import { createIssuer, kubernetesClient } from '../../src/pki/issuer.ts';
import type { CertificatePair, LeafSpec } from '../../src/ports/issuer.ts';
import type { KubeCall } from '../../src/ports/kube-api.ts';
import { freePorts, type Processes } from './processes.ts';

/** Further flags for each server. A later flag overrides an earlier one. */
type Flags = Partial<Record<'kube-apiserver' | 'kube-controller-manager' | 'kube-scheduler', readonly string[]>>;

export interface Servers {
  /** keelson's own client. */
  readonly api: OpenKubeApi;
  readonly call: KubeCall;
  readonly port: number;
  readonly ca: CertificatePair;
  readonly admin: CertificatePair;
  /** The path of a kubeconfig for other programs. */
  readonly kubeconfig: string;
  /** The URL of etcd, which needs no credentials. */
  readonly etcd: string;
}

const issuer = createIssuer({ clock });
const forOneDay = { algorithm: 'ecdsa-p256', validitySeconds: 86_400 } as const;
const START_MS = 150_000;

export function issue(ca: CertificatePair, leaf: Pick<LeafSpec, 'commonName' | 'ekus'> & Partial<LeafSpec>) {
  return issuer.issue({ dns: [], ips: [], ...forOneDay, ...leaf }, ca);
}

export interface Options {
  flags?: Flags;
  /** A directory with another version of the API server, the controller manager and the scheduler. */
  components?: string;
  /** Runs when only the API server is up. Objects are several times cheaper to create while no controller reacts. */
  seed?: (servers: Servers) => Promise<void>;
}

/** Starts etcd, the API server, the controller manager, the scheduler and KWOK on loopback. */
export async function startServers(processes: Processes, { flags = {}, seed, components }: Options): Promise<Servers> {
  const servers = await startApiServer(processes, flags, components);
  await seed?.(servers);

  const start = await starter(processes, flags, components);
  const client = ['--kubeconfig=admin.conf', '--secure-port=0', '--leader-elect=false'];
  const unthrottled = ['--kube-api-qps=2000', '--kube-api-burst=2000'];
  // Nodes send no heartbeats. A test makes a node NotReady by its status.
  start('kube-controller-manager', ...client, ...unthrottled, '--node-monitor-grace-period=24h');
  start('kube-scheduler', ...client, ...unthrottled);
  const stages = `--config=${join(import.meta.dirname, 'kwok.yaml')}`;
  start('kwok', '--kubeconfig=admin.conf', '--manage-all-nodes', '--node-lease-duration-seconds=0', stages);
  return servers;
}

async function starter(processes: Processes, flags: Flags, components?: string) {
  const programs = await ensureControlPlanePrograms();
  return (name: string, ...args: readonly string[]): void =>
    processes.start(join((name.startsWith('kube-') && components) || programs, name), [
      ...args,
      ...(flags[name as keyof Flags] ?? []),
    ]);
}

/** Starts only etcd and the API server, so that no controller changes an object. */
export async function startApiServer(processes: Processes, flags: Flags = {}, components?: string): Promise<Servers> {
  const start = await starter(processes, flags, components);
  const [port = 0, etcdPort, peerPort] = await freePorts(3);
  const { ca, admin } = await writeCredentials(processes.dir, port);
  const etcd = `http://127.0.0.1:${etcdPort}`;
  start(
    'etcd',
    '--data-dir=etcd',
    '--unsafe-no-fsync',
    '--log-level=warn',
    '--quota-backend-bytes=8589934592',
    `--listen-client-urls=${etcd}`,
    `--advertise-client-urls=${etcd}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
  );
  start(
    'kube-apiserver',
    `--etcd-servers=${etcd}`,
    '--bind-address=127.0.0.1',
    `--secure-port=${port}`,
    '--advertise-address=127.0.0.1',
    '--endpoint-reconciler-type=none',
    '--tls-cert-file=api.crt',
    '--tls-private-key-file=api.key',
    '--client-ca-file=ca.crt',
    '--service-account-key-file=sa.key',
    '--service-account-signing-key-file=sa.key',
    '--service-account-issuer=https://kubernetes',
    ...(flags['kube-apiserver']?.some((flag) => flag.startsWith('--authorization-config='))
      ? []
      : ['--authorization-mode=RBAC']),
    '--allow-privileged',
    // Services have loopback addresses, so a server in the test can stand behind one without kube-proxy.
    '--service-cluster-ip-range=127.0.0.0/16',
    // No container runs that could use a token, and pods need not wait for their namespace's service account.
    '--disable-admission-plugins=ServiceAccount',
    '--enable-admission-plugins=PodNodeSelector',
  );
  const api = clientOf({ port, ca, admin });
  const call = { on: hostId('cp-0'), signal: new AbortController().signal };
  for (const end = clock.monotonicMs() + START_MS; ; await clock.sleep(200)) {
    const answer = await api.readyz(call).catch((error: Error) => ({ is: 'failed' as const, error: error.message }));
    if (answer.is === 'ok' && answer.ready) break;
    processes.requireRunning();
    if (clock.monotonicMs() > end) throw new Error(`the API server is not ready: ${JSON.stringify(answer)}`);
  }
  return { api, call, port, ca, admin, etcd, kubeconfig: join(processes.dir, 'admin.conf') };
}

export function clientOf({ port, ca, admin }: Pick<Servers, 'port' | 'ca' | 'admin'>, operator?: string): OpenKubeApi {
  return createKubeApi({
    operator,
    dial: async () => {
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      await once(socket, 'connect');
      return socket;
    },
    credentials: async () => ({ ca: ca.certificate, cert: admin.certificate, key: admin.key }),
    clock,
    timeoutMs: 60_000,
    wayMs: 60_000,
  });
}

/** Writes the certificates and keys, and `admin.conf`, which also works with kubectl. */
async function writeCredentials(dir: string, port: number): Promise<Pick<Servers, 'ca' | 'admin'>> {
  const ca = await issuer.createCa({ commonName: 'kubernetes', ...forOneDay });
  const admin = await issue(ca, { ...kubernetesClient, ekus: ['clientAuth'] });
  const api = await issue(ca, { commonName: 'api', ekus: ['serverAuth'], dns: ['kubernetes'], ips: ['127.0.0.1'] });
  const write = (name: string, text: string): void => writeFileSync(join(dir, name), text, { mode: 0o600 });
  for (const [name, { certificate, key }] of Object.entries({ ca, admin, api })) {
    write(`${name}.crt`, certificate);
    write(`${name}.key`, reveal(key));
  }
  write('sa.key', reveal((await issuer.createKeyPair(forOneDay.algorithm)).key));
  const name = 'test';
  const kubeconfig = {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name, cluster: { server: `https://127.0.0.1:${port}`, 'certificate-authority': 'ca.crt' } }],
    users: [{ name, user: { 'client-certificate': 'admin.crt', 'client-key': 'admin.key' } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  };
  write('admin.conf', JSON.stringify(kubeconfig));
  return { ca, admin };
}
