import { serviceCaOn, servicesIn } from '../../adoption/installers.ts';
import { notAdopted } from '../../adoption/refusals.ts';
import { etcdCa } from '../../desired/certificates.ts';
import { clusterKeyFiles } from '../../desired/cluster-keys.ts';
import type { Ports } from '../../engine/types.ts';
import { parseTexts } from '../../facts/files.ts';
import { manifestPaths, seenIn } from '../../facts/survey/cluster.ts';
import type { Survey } from '../../facts/survey/types.ts';
import type { View } from '../../facts/types.ts';
import { KeelsonError } from '../../model/errors.ts';
import type { Finding } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { publicHalvesIn } from '../../model/trusted.ts';
import { runRead } from '../../ports/answer.ts';
import { readFiles } from '../../ports/commands/files/files.ts';
import type { ClusterIdentity } from '../../ports/vault.ts';
import { settingsDigest } from '../../state/adoption/adoption.ts';
import { factIfKnown, textOn } from '../../state/fact.ts';
import type { RecoveredVault } from '../../vault/recover.ts';
import { contentsOf } from '../recover/contents.ts';
import { inventoryOf } from '../recover/judge.ts';
import { type FoundKey, keysOf } from '../recover/keys.ts';
import { runningSettings } from '../recover/running.ts';
import { readAll, refused, type Subject } from '../run/run.ts';

const NO_VAULT = { identity: null, inventory: null, etcdCa: null, joining: [], told: null, backupAccess: new Map() };

/** Refuses a file with several CAs or service account keys. The vault has one of each, so the first apply would remove the others. */
function severalIn(text: string, path: string, host: HostId): readonly Finding[] {
  const { length } = publicHalvesIn(text);
  const message = `${path} on ${host} has ${length} certificates or keys, and keelson would keep only the first`;
  const action =
    'Finish any rotation first. Remove the others only if no client needs them: tokens and certificates that they have signed stop working, and OpenSSL needs the root of an intermediate CA.';
  return length > 1 ? [notAdopted(message, action, host)] : [];
}

function severalKeys(view: View, host: HostId): readonly Finding[] {
  const { controlPlanes, hosts } = view.desired;
  const shared = controlPlanes.has(host) ? clusterKeyFiles.map((file) => file.public) : [];
  const files = [...shared, ...(controlPlanes.has(host) || hosts.has(host) ? [etcdCa.certPath] : [])];
  return files.flatMap((path) => severalIn(textOn(view, host, path) ?? '', path, host));
}

/** Returns etcd's CA if etcd runs as a systemd service; undefined if etcd runs as static pods. */
async function serviceCa(survey: Survey, ports: Ports, signal: AbortSignal): Promise<FoundKey | undefined> {
  for (const machine of servicesIn(survey)) {
    const { path, key } = serviceCaOn(machine);
    const host = ports.machines.get(machine.id)?.read;
    if (key === undefined || host === undefined) continue;
    const text = parseTexts((await runRead(host, readFiles([path]), signal)).stdout).get(path) ?? '';
    const several = severalIn(text, path, machine.id);
    if (several.length > 0) throw refused(several);
    return { name: 'etcd-ca', public: text, path: key, on: machine.id };
  }
  return undefined;
}

/**
 * Returns the contents of a new vault for a cluster that is being adopted. cluster.yaml must have been written already. The keys are read from the machines, as
 * in the recovery of a lost vault.
 */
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
  const edited = seenIn(survey).find(({ id, seen }) => {
    const files = factIfKnown(view.facts, id, 'files');
    return (
      files !== undefined &&
      Object.values(manifestPaths).some(
        (path) => files.text.has(path) && files.text.get(path) !== seen.manifests.get(path),
      )
    );
  });
  if (edited !== undefined)
    throw new KeelsonError(
      'adopt.changed',
      `a manifest on ${edited.id} has changed while keelson was reading the cluster`,
      { host: edited.id, action: 'Run the same command again.' },
    );
  const { keys, problems, rotation } = keysOf(view, own, await serviceCa(survey, ports, signal));
  const ca = keys.find(({ name }) => name === 'etcd-ca');
  if (problems.length > 0 || ca === undefined) throw refused(problems);
  const bundles = own.flatMap((host) => severalKeys(view, host));
  if (bundles.length > 0) throw refused(bundles);
  const now = ports.clock.now().toISOString();
  // `drains: false` stops keelson from adding `--shutdown-delay-duration` to the API servers. If they already have that flag, it stays in their `extraArgs`.
  // The key algorithm comes from cluster.yaml, because `runningSettings` returns the algorithm of etcd's certificate. The API servers may use a different one.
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
