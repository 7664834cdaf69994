import type { EtcdAdmin } from '../ports/etcd-admin.ts';
import type { KubeApi } from '../ports/kube-api.ts';
import type { StepContext } from '../ports/step-context.ts';
import type { Vault } from '../ports/vault.ts';

/** Marks each method of a port (the interface to etcd, Kubernetes or the vault) as a read or a write. The compiler requires an entry for every method. */
type Calls<P> = { readonly [K in keyof P]: 'reads' | 'writes' };

const etcdCalls: Calls<EtcdAdmin> = {
  status: 'reads',
  members: 'reads',
  alarms: 'reads',
  get: 'reads',
  envelopes: 'reads',
  put: 'writes',
  putFor: 'writes',
  remove: 'writes',
  memberAdd: 'writes',
  memberPromote: 'writes',
  memberRemove: 'writes',
  memberUpdate: 'writes',
  compact: 'writes',
  defragment: 'writes',
  disarm: 'writes',
  hashKv: 'reads',
  moveLeader: 'writes',
  snapshot: 'reads',
  servedCertificate: 'reads',
  servedPeerCertificate: 'reads',
  acceptsOther: 'reads',
};

const kubeCalls: Calls<KubeApi> = {
  get: 'reads',
  list: 'reads',
  apply: 'writes',
  preview: 'reads',
  mergePatch: 'writes',
  create: 'writes',
  remove: 'writes',
  evict: 'writes',
  installChart: 'writes',
  previewChart: 'reads',
  podLog: 'reads',
  kubeletHealth: 'reads',
  readyz: 'reads',
  deprecatedUses: 'reads',
  version: 'reads',
  accepts: 'reads',
  tokenKeys: 'reads',
  servedCertificate: 'reads',
};

export const vaultCalls: Calls<Vault> = {
  read: 'reads',
  create: 'writes',
  updateEtcd: 'writes',
  etcdRestored: 'writes',
  beginAnew: 'writes',
  backupDatabase: 'reads',
  backupAccess: 'reads',
  seal: 'reads',
  unseal: 'reads',
  storeBackupAccess: 'writes',
  finishAdoption: 'writes',
  storeChains: 'writes',
  renewCa: 'writes',
  recordTheft: 'writes',
  sealedCopy: 'reads',
  restartFounding: 'writes',
  storeEtcdCa: 'writes',
  etcdCa: 'reads',
  beginRotation: 'writes',
  moveRotation: 'writes',
  endRotation: 'writes',
  otherEtcdCa: 'reads',
  lentClient: 'reads',
  storeClusterKey: 'writes',
  clusterKey: 'reads',
  otherClusterKey: 'reads',
  beginKeyRotation: 'writes',
  moveKeyRotation: 'writes',
  endKeyRotation: 'writes',
  encryptionKeys: 'reads',
  storeEncryption: 'writes',
  saveInventory: 'writes',
  appliedConfig: 'reads',
  applies: 'reads',
  recordApplies: 'writes',
  saveJoining: 'writes',
  saveTold: 'writes',
  forgetHostKeys: 'writes',
  reseal: 'writes',
  recordChange: 'writes',
  recordDestroyed: 'writes',
  saveRemovals: 'writes',
  recordDrill: 'writes',
  recordRehearsal: 'writes',
  recordRelease: 'writes',
  retire: 'writes',
};

/** The interfaces through which a step can write, apart from the connection to its own machine: etcd, the Kubernetes API and the vault. */
export type Fenced = Pick<StepContext, 'etcd' | 'kube' | 'vault'>;

/** Wraps etcd, Kubernetes and the vault so that `mayWrite` is called before each write. If `mayWrite` rejects, the write fails without being sent. */
export function fencedPorts({ etcd, kube, vault }: Fenced, mayWrite: () => Promise<void>): Fenced {
  return {
    etcd: fence(etcd, etcdCalls, mayWrite),
    kube: fence(kube, kubeCalls, mayWrite),
    vault: fence(vault, vaultCalls, mayWrite),
  };
}

type Method = (...args: readonly unknown[]) => unknown;

function fence<P extends object>(port: P, calls: Calls<P>, mayWrite: () => Promise<void>): P {
  const methods = port as Readonly<Record<string, Method>>;
  const made = Object.entries(calls).map(([name, does]): [string, Method | undefined] => {
    const method = methods[name];
    if (does === 'reads' || method === undefined) return [name, method];
    const guarded: Method = async (...args) => {
      await mayWrite();
      return method(...args);
    };
    return [name, guarded];
  });
  return Object.fromEntries(made) as P;
}
