import { normalizeAddress } from '../../config/fields/address.ts';
import { componentManifests } from '../../desired/components.ts';
import { paths } from '../../desired/paths.ts';
import type { View } from '../../facts/types.ts';
import { type Finding, refusal } from '../../model/finding.ts';
import type { HostId } from '../../model/ids.ts';
import { compareVersions } from '../../model/version.ts';
import { type KeyAlgorithm, kindOfKey, tryParseCertificate } from '../../model/x509.ts';
import type { Inventory } from '../../ports/vault.ts';
import { manifestCommand, manifestVersion } from '../../render/manifest.ts';
import { trialIn } from '../../render/trial.ts';
import { factIfKnown, textOn } from '../../state/fact.ts';

/** The settings of the running cluster, as read from the files on its machines. */
export type Running = Pick<Inventory, 'ports' | 'dataDir' | 'algorithm' | 'kubernetesVersion'> & {
  /** etcd's initial-cluster-token; null when no member has one. */
  token: string | null;
  drains: boolean;
};

const ETCD_SERVER = `${paths.etcdPkiDirectory}/server.crt`;

/** Reads the cluster's settings from the static pod manifests on the machines. A setting that is in no manifest is taken from cluster.yaml. */
export function runningSettings(view: View, among: readonly HostId[]): Running {
  const { spec } = view.desired.config;
  const textsAt = (path: string): readonly string[] =>
    among.flatMap((host) => {
      const text = textOn(view, host, path);
      return text === undefined ? [] : [text];
    });
  const [etcd = ''] = textsAt(paths.manifest);
  const flags = flagsIn(etcd);
  const port = (flag: string, otherwise: number): number => portIn(flags.get(flag)) ?? otherwise;
  const servers = textsAt(componentManifests['kube-apiserver']);
  // During an upgrade the API servers have different versions. The oldest is recorded, because the upgrade is complete only when all have the new version.
  const [oldest] = servers
    .flatMap((text) => trialIn(text)?.from.slice(1) ?? manifestVersion(text) ?? [])
    .toSorted(compareVersions);
  const { ports, dataDir } = spec.etcd;
  return {
    ports: {
      client: port('advertise-client-urls', ports.client),
      peer: port('initial-advertise-peer-urls', ports.peer),
      metrics: port('listen-metrics-urls', ports.metrics),
    },
    dataDir: flags.get('data-dir') ?? dataDir,
    token: flags.get('initial-cluster-token') ?? null,
    algorithm: algorithmOf(textsAt(ETCD_SERVER)) ?? spec.pki.algorithm,
    kubernetesVersion: oldest === undefined ? spec.kubernetesVersion : `v${oldest}`,
    // `drains` says whether all API servers keep serving briefly at shutdown. If an older version of keelson created the cluster, they lack the flag for this
    // until the next upgrade.
    drains: servers.every((text) => flagsIn(text).has('shutdown-delay-duration')),
  };
}

/** Returns a refusal for each machine whose static pods use another address than the one in cluster.yaml. */
export function movedMachines({ desired, facts }: View, among: readonly HostId[]): readonly Finding[] {
  return desired.machines.flatMap(({ id, address }) => {
    const files = factIfKnown(facts, id, 'files');
    if (!among.includes(id) || files === undefined) return [];
    const etcd = flagsIn(files.text.get(paths.manifest) ?? '').get('initial-advertise-peer-urls');
    const server = flagsIn(files.text.get(paths.apiServerManifest) ?? '').get('advertise-address');
    const used = normalizeAddress(
      server ?? /^https:\/\/(.*):\d+$/.exec(etcd ?? '')?.[1]?.replace(/^\[|\]$/g, '') ?? '',
    );
    if (used === null || used === address) return [];
    const message = `${id} uses the address ${used}, but cluster.yaml says ${address}`;
    const action = `Give ${id} the address ${used} until the vault is recovered.`;
    return [{ ...refusal('change.address', message, id), action }];
  });
}

function flagsIn(manifest: string): ReadonlyMap<string, string> {
  return new Map(
    manifestCommand(manifest).flatMap((argument) => {
      const [, name, value] = /^--([^=]+)=(.*)$/s.exec(argument) ?? [];
      return name === undefined || value === undefined ? [] : [[name, value]];
    }),
  );
}

/** Returns the port of the first URL in a comma-separated list. */
function portIn(urls: string | undefined): number | null {
  const digits = /^https?:\/\/[^,/]*:(\d+)/.exec(urls ?? '')?.[1];
  return digits === undefined ? null : Number(digits);
}

function algorithmOf(certificates: readonly string[]): KeyAlgorithm | null {
  const found = certificates.map((text) => kindOfKey(tryParseCertificate(text)?.algorithm ?? ''));
  return found.find((kind) => kind !== null) ?? null;
}
