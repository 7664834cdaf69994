import { valueOr } from '../draft.ts';
import { placedEntries } from '../extra-args.ts';
import { AUDIT_VOLUME, FILES_VOLUME } from '../fields/component-files.ts';
import { controlPlaneComponents } from '../fields/reserved-arguments.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { quote } from '../yaml/path.ts';
import { usesLoginFile } from './access.ts';
import type { ConfigRule } from './types.ts';

const KEEP_LOG = 'remove it, or remove spec.audit and keep a log of your own';
const BY_SPACE = 'remove it; spec.audit.space decides how much is kept';

/** The flags that `spec.audit` sets, or that would make its log unreadable for `keelson audit`, each with advice. */
const auditFlags: ReadonlyMap<string, string> = new Map([
  ['audit-policy-file', 'remove it, and name your policy in spec.audit.policy'],
  ['audit-log-path', KEEP_LOG],
  ['audit-log-format', KEEP_LOG],
  ['audit-log-compress', KEEP_LOG],
  ['audit-log-maxsize', BY_SPACE],
  ['audit-log-maxbackup', BY_SPACE],
]);

export const auditArguments: ConfigRule = ({ spec }) => {
  if (spec?.audit === undefined) return [];
  return placedEntries({ spec }, 'apiServer').flatMap((arg): FieldProblem[] => {
    const action = auditFlags.get(arg.name);
    if (action === undefined || arg.value === null) return [];
    const path = [...arg.path, 'name'];
    return [
      { code: 'config.duplicate-argument', path, message: `${quote(arg.name)} is decided by spec.audit`, action },
    ];
  });
};

/** Refuses a volume with the name or the path of one that keelson adds for `spec.audit`, `access.login` or `controlPlane.files`. */
export const ownVolumes: ConfigRule = ({ spec }) =>
  controlPlaneComponents.flatMap((of) => {
    const audits = of === 'apiServer' && spec?.audit !== undefined;
    const hasFiles = spec?.controlPlane?.files !== undefined;
    const own = [
      ...(audits ? [{ ...AUDIT_VOLUME, by: 'spec.audit' }] : []),
      ...(audits || hasFiles ? [{ ...FILES_VOLUME, by: hasFiles ? 'spec.controlPlane.files' : 'spec.audit' }] : []),
      ...(of === 'apiServer' && usesLoginFile(spec ?? {}) ? [{ ...FILES_VOLUME, by: 'spec.access.login' }] : []),
    ];
    return (spec?.controlPlane?.[of]?.extraVolumes ?? []).flatMap((volume, index) =>
      (['name', 'mountPath'] as const).flatMap((field): FieldProblem[] => {
        const taken = own.find((one) => `${volume?.[field]}/`.startsWith(`${one[field]}/`));
        if (taken === undefined) return [];
        return [
          {
            code: 'config.duplicate-volume',
            path: ['spec', 'controlPlane', of, 'extraVolumes', index, field],
            message: `${quote(volume?.[field])} belongs to the volume that keelson adds for ${taken.by}`,
            action: 'remove the volume, or choose another name and path',
          },
        ];
      }),
    );
  });

/**
 * Refuses a flag that refers to a file missing from `controlPlane.files`. Also refuses an `encryption-provider-config` that comes from `controlPlane.files`,
 * because backups would lack its keys.
 */
export const listedFiles: ConfigRule = ({ spec }) => {
  const files = valueOr(spec?.controlPlane, 'files', null);
  if (files === null || files === undefined) return [];
  return controlPlaneComponents.flatMap((of) =>
    placedEntries({ spec }, of).flatMap((arg): FieldProblem[] => {
      const path = [...arg.path, 'value'];
      const names = filesNamedIn(arg.value ?? '');
      if (arg.name === 'encryption-provider-config' && names.length > 0) {
        const message = 'names a file of spec.controlPlane.files, and backups would lack the keys to their own Secrets';
        const action = 'keep this file on a control plane, and mount it with extraVolumes';
        return [{ code: 'config.unsafe-argument', path, message, action }];
      }
      return names
        .filter((name) => !Object.hasOwn(files, name))
        .map((name) => ({
          code: 'config.not-mounted',
          path,
          message: `${quote(name)} is not in spec.controlPlane.files`,
          action: `add "${name}: ./${name}" there, or correct the name`,
        }));
    }),
  );
};

/** Returns the names of the files in {@link FILES_VOLUME} that a flag's value names. A value may list several paths. */
export function filesNamedIn(value: string): readonly string[] {
  const folder = `${FILES_VOLUME.mountPath}/`;
  return value.split(/[,:=]/).flatMap((path) => (path.startsWith(folder) ? [path.slice(folder.length)] : []));
}
