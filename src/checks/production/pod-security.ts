import { networkManifests } from '../../desired/network.ts';
import { ordinaryGrants, SYSTEM_NAMESPACE } from '../../state/control-plane/administrators.ts';
import { hasAdmissionFile } from '../../state/control-plane/admission-file.ts';
import { joinWords } from '../text.ts';
import { NO_API } from './live.ts';
import type { ProductionInput, Verdict } from './types.ts';

const confines = (level: string | undefined): boolean => level === 'baseline' || level === 'restricted';

/** Lists the namespaces that admit privileged pods and hostPath volumes. Anybody who may edit such a namespace can gain access to a node. */
export function podSecurity({ view: { desired }, use, grants }: ProductionInput): Verdict {
  if (use === null || grants === null) return NO_API;
  const { namespaces = [] } = desired.config.spec;
  // ServiceAccounts with cluster-wide permissions are skipped here, because a separate check, `people.administrators`, reports them.
  const editors = ordinaryGrants(desired, grants).filter(
    ({ power, subject, namespace }) =>
      power !== 'less' && (namespace !== undefined || subject.kind !== 'ServiceAccount'),
  );
  const open = [...Map.groupBy(editors, ({ namespace = SYSTEM_NAMESPACE }) => namespace)]
    .filter(([name]) => !confines(use.podSecurity.get(name)))
    .toSorted(([a], [b]) => a.localeCompare(b));
  if (open.length === 0) return { is: 'met', found: 'no namespace with editors admits privileged pods' };
  const where = open
    .map(([name, own]) => `${name} (${joinWords([...new Set(own.map(({ subject }) => subject.name))], 3)})`)
    .join(', ');
  const needsPrivileges = new Set([
    SYSTEM_NAMESPACE,
    ...networkManifests(desired).map(({ object }) => object.metadata.namespace),
  ]);
  const names = open.map(([name]) => name);
  if (
    hasAdmissionFile(desired.config) &&
    names.every((name) => !use.podSecurity.has(name) && !needsPrivileges.has(name))
  )
    return {
      is: 'yours',
      found: `your admission configuration decides, because these namespaces have editors and no level: ${where}`,
      next: 'make sure that it enforces baseline or restricted there',
    };
  const found = `editors can reach a machine with a privileged pod in ${where}`;
  const first = names.find((name) => !needsPrivileges.has(name));
  if (first === undefined)
    return {
      is: 'missing',
      found,
      next: `${joinWords(names)} must admit such pods: move these editors to other namespaces, or to access.admins`,
    };
  const isSet = confines(namespaces.find(({ name }) => name === first)?.podSecurity);
  return {
    is: 'missing',
    found,
    next: isSet ? 'keelson apply' : `namespaces: [{ name: ${first}, podSecurity: baseline }]`,
  };
}
