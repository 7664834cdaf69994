import { asWritten, FIRST_EDITION, withDefaults } from '../config/defaults.ts';
import type { DefaultName } from '../config/fields/disable.ts';
import type { ClusterConfig } from '../config/schema.ts';
import { paths } from '../desired/paths.ts';
import type { View } from '../facts/types.ts';
import { isBootstrapped } from '../ports/vault.ts';
import { guardsOf } from './adoption/holds.ts';
import { factIfKnown, textOn } from './fact.ts';

/**
 * Returns the configuration with the defaults that suit the running cluster; null if the view has them already. They differ if the vault is lost, and the
 * machines have recorded another edition. They also differ if a timer that nobody has asked for would be refused, or would restart etcd.
 */
export function withSuitableDefaults(view: View): ClusterConfig | null {
  const { config } = view.desired;
  if (config.defaults === undefined) return null;
  const edition = editionOnMachines(view) ?? config.defaults.edition;
  const unsuitable = unsuitableTimers(view);
  return edition === config.defaults.edition && unsuitable.length === 0
    ? null
    : withDefaults(config, edition, { without: unsuitable });
}

/** Returns the edition in the machines' records, unless the vault knows the running cluster. */
function editionOnMachines({ desired, facts }: View): number | undefined {
  if (isBootstrapped(desired.cluster.phase)) return undefined;
  const records = desired.machines.flatMap(({ id }) => {
    const fact = factIfKnown(facts, id, 'record');
    return fact?.is === 'record' && fact.record.clusterName === desired.cluster.name ? [fact.record] : [];
  });
  const other = records.find(({ clusterUid }) => clusterUid !== desired.cluster.uid);
  return other && (other.defaults ?? FIRST_EDITION);
}

function unsuitableTimers(view: View): readonly DefaultName[] {
  const { config, machines, members, cluster } = view.desired;
  const { spec } = asWritten(config);
  const timers = [
    ...(spec.backup === config.spec.backup ? [] : ([['backups', 'spec.backup']] as const)),
    ...(spec.pki.autoRenew === config.spec.pki.autoRenew ? [] : ([['renewal', 'spec.pki.autoRenew']] as const)),
  ];
  if (timers.length === 0 || cluster.adoptedAt === undefined) return [];
  const wouldRestart = members.some(({ host }) => {
    const manifest = textOn(view, host, paths.manifest);
    return manifest !== undefined && !isReadByTimers(manifest);
  });
  const guards = guardsOf(view);
  return timers
    .filter(([, field]) => wouldRestart || guards.some(({ blocks }) => machines.some(({ id }) => blocks[field]?.(id))))
    .map(([name]) => name);
}

/** Whether etcd's manifest has the two lines that the machine's timers read with sed, in render/jobs/etcd-tools.sh. */
export function isReadByTimers(manifest: string): boolean {
  return [/^ *image: *[^\s"']+\n/m, /^ *- --advertise-client-urls=\S+\n/m].every((line) => line.test(manifest));
}
