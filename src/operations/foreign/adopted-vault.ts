import { notAdopted } from '../../adoption/refusals.ts';
import type { Ports } from '../../engine/types.ts';
import { seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';
import { settingsDigest } from '../../state/adoption.ts';
import type { RecoveredVault } from '../../vault/recover.ts';
import { contentsOf } from '../recover/contents.ts';
import { inventoryOf } from '../recover/judge.ts';
import { keysOf } from '../recover/keys.ts';
import { runningSettings } from '../recover/running.ts';
import { readAll, refused, type Subject } from '../run/run.ts';

const NO_VAULT = { identity: null, inventory: null, etcdCa: null, joining: [], told: null, backupAccess: new Map() };

/** Returns the vault of a cluster that cluster.yaml describes already. Its keys come from the machines, as in a recovery. */
export async function adoptedVault(
  subject: Subject,
  ports: Ports,
  survey: Survey,
  signal: AbortSignal,
): Promise<RecoveredVault> {
  const view = await readAll(subject, ports, signal);
  const own = view.desired.machines.map(({ id }) => id);
  const digests = own.map((host) => {
    const [digest, files] = [settingsDigest(view, host), view.facts.hosts.get(host)?.files];
    if (digest !== null) return [host, digest] as const;
    const { code = 'host.unreachable', because = `${host} was not asked` } = files?.is === 'unknown' ? files : {};
    throw new KeelsonError(code, because, { host });
  });
  const { keys, problems, rotation } = keysOf(view, own);
  const ca = keys.find(({ name }) => name === 'etcd-ca');
  if (problems.length > 0 || ca === undefined) throw refused(problems);
  if (rotation !== null)
    throw refused([
      notAdopted(
        'the control planes trust two CAs or service account keys',
        'Finish the rotation of these keys first.',
      ),
    ]);
  const now = ports.clock.now().toISOString();
  // A shutdown delay of an adopted API server is one of its extraArgs. etcd's keys may be of another kind than the API servers' keys.
  const running = { ...runningSettings(view, own), drains: false, algorithm: subject.config.spec.pki.algorithm };
  const [clusterId = ''] = seenIn(survey).flatMap(
    ({ id, seen }) => (view.desired.hosts.has(id) && seen.etcdClusterId) || [],
  );
  const identity: ClusterIdentity = {
    clusterUid: ports.random.uuid(),
    clusterToken: running.token ?? `${subject.config.metadata.name}-${ports.random.hex(8)}`,
    createdAt: now,
    etcd: { phase: 'handed-over', clusterId },
    adopted: { at: now, unfinished: Object.fromEntries(digests) },
  };
  const inventory = inventoryOf(view, { own, running, ca: ca.public, uid: identity.clusterUid }, NO_VAULT, {
    except: [],
    now,
  });
  return contentsOf(view, ports, { identity, inventory, keys, rotation }, NO_VAULT, signal);
}
