import { patienceOf } from '../../config/patience.ts';
import { API_SERVER_PORT } from '../../desired/kubeadm-cluster.ts';
import type { Software } from '../../desired/types.ts';
import type { Ports } from '../../engine/types.ts';
import { createEtcdAdmin } from '../../etcd/admin.ts';
import { sharedAtOnce } from '../../etcd/connection.ts';
import { localShell } from '../../host/local-shell.ts';
import type { Machines } from '../../host/machines.ts';
import { createKubeApi } from '../../kube/api.ts';
import { askOver } from '../../kube/dns.ts';
import { hasExpired } from '../../model/authority.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { RunEvent } from '../../model/events.ts';
import type { HostId } from '../../model/ids.ts';
import { createIssuer, ephemeralClientCertificate, etcdClient, kubernetesClient } from '../../pki/issuer.ts';
import type { Plan } from '../../plan/types.ts';
import type { Vault } from '../../ports/vault.ts';
import type { VaultCache } from '../../ports/vault-versions.ts';
import { createRunStore } from '../../vault/run-store.ts';
import { createVault, type VaultOptions } from '../../vault/vault.ts';
import type { Located } from './context.ts';
import { dialMember } from './dial-member.ts';
import { factCache } from './fact-cache.ts';
import { localKubeadm, operatorName, systemClock, systemRandom } from './local.ts';
import { resolvePath } from './paths.ts';

export function openVault(located: Located): Vault & { readonly cache: VaultCache } {
  return createVault(vaultOptions(located));
}

export function vaultOptions({ config, vaultFolder, identityFile, closed }: Located): VaultOptions {
  return {
    folder: vaultFolder,
    cluster: config.metadata.name,
    identityFile,
    recipients: config.spec.vault.recipients,
    config,
    clock: systemClock,
    ...(closed && { closed }),
  };
}

/** The timeout of one request to one etcd member. It is shorter than etcd's own limit: etcd lets a linearizable read wait about 7 s for a quorum. */
const ETCD_TIMEOUT_MS = 5_000;
const KUBE_TIMEOUT_MS = 10_000;
/**
 * The timeout for connecting to a server. It includes the time to read credentials from the vault and to log in over SSH. On a busy computer, these tasks may
 * take this long.
 */
const WAY_MS = 10_000;
const DNS_PORT = 53;

export interface ReachedHost {
  readonly address: string;
  readonly countsForLock: boolean;
}

/** Creates the real adapters for the engine's ports. `close` closes the connections to etcd and the API servers. The caller must close the SSH connections. */
export async function openPorts(
  located: Located,
  software: Software,
  reached: ReadonlyMap<HostId, ReachedHost>,
  machines: Machines,
): Promise<{ ports: Ports; close: () => void }> {
  const { folder, vaultFolder } = located;
  const { answers } = patienceOf(located.config);
  const ids = [...reached.keys()];
  const clock = systemClock;
  const { cache: vaultCache, ...vault } = openVault(located);
  const issuer = createIssuer({ clock });
  const etcd = createEtcdAdmin({
    dial: dialMember(ids, (host) => machines.get(host)),
    credentials: sharedAtOnce(async () => {
      const lent = await vault.lentClient();
      if (lent?.signs === true) return { ca: lent.trusted, cert: lent.client.certificate, key: lent.client.key };
      const ca = await vault.etcdCa();
      const { certificate, key } = await ephemeralClientCertificate(etcdClient, ca, clock);
      return { ca: ca.certificate, cert: certificate, key };
    }),
    otherCredentials: async () => {
      const other = await vault.otherEtcdCa();
      if (other === null) return null;
      const state = await vault.read();
      const hasNoClient = state.is === 'open' && state.rotation?.outright === true;
      if (hasNoClient || hasExpired(other.certificate, clock.now())) return 'expired';
      const lent = await vault.lentClient();
      const { certificate, key } =
        lent?.signs === false ? lent.client : await ephemeralClientCertificate(etcdClient, other, clock);
      return { ca: other.certificate, cert: certificate, key };
    },
    timeoutMs: ETCD_TIMEOUT_MS * answers,
    wayMs: WAY_MS * answers,
  });
  const kube = createKubeApi({
    dial: async (host, signal, port) => {
      const { spec } = located.config;
      const address = reached.get(host)?.address;
      if (address === undefined) throw new Error(`${host} is not one of the machines`);
      return machines.get(host).dial(address, port ?? spec.controlPlane?.apiServerPort ?? API_SERVER_PORT, signal);
    },
    credentials: async () => {
      const { public: certificate, key: caKey } = await vault.clusterKey('kubernetes-ca');
      if (hasExpired(certificate, clock.now())) throw new KeelsonError('kube.tls', 'the Kubernetes CA has expired');
      const made = await ephemeralClientCertificate(kubernetesClient, { certificate, key: caKey }, clock);
      return { ca: certificate, cert: made.certificate, key: made.key };
    },
    clock,
    operator: operatorName(),
    timeoutMs: KUBE_TIMEOUT_MS * answers,
    wayMs: WAY_MS * answers,
  });
  const ports: Ports = {
    machines: new Map(
      [...reached].map(([id, { countsForLock: counts }]) => {
        const machine = machines.get(id);
        return [id, { ...machine, lock: { ...machine.lock, counts } }];
      }),
    ),
    etcd,
    kube,
    pki: {
      ...issuer,
      loadCa: ({ certificate, key }, leaves) =>
        issuer.loadCa({ certificate: resolvePath(certificate, folder), key: resolvePath(key, folder) }, leaves),
    },
    vault: {
      ...vault,
      moveKeyRotation: (to) => vault.moveKeyRotation(to).finally(kube.renewCredentials),
      renewCa: (name, certificate) => vault.renewCa(name, certificate).finally(kube.renewCredentials),
    },
    vaultCache,
    clock,
    random: systemRandom,
    cache: factCache(vaultFolder),
    runStore: createRunStore<RunEvent, Plan>({ folder: vaultFolder }),
    bundleKubeadm: await localKubeadm(software),
    runLocally: localShell(folder),
    dns: async ({ on, server, name }, signal) =>
      askOver(await machines.get(on).dial(server, DNS_PORT, signal), name, signal),
  };
  return {
    ports,
    close: () => {
      etcd.close();
      kube.close();
    },
  };
}
