import { valueOr } from '../draft.ts';
import { placedEntries } from '../extra-args.ts';
import { FILES_VOLUME } from '../fields/component-files.ts';
import { controlPlaneComponents } from '../fields/reserved-arguments.ts';
import { reservedVolumes } from '../fields/reserved-volumes.ts';
import type { FieldProblem } from '../yaml/issues.ts';
import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

/**
 * Matches flags that name an input file. A component exits at its start if such a file is missing. Output files, such as audit logs, need no volume, because
 * they can be written inside the container.
 */
const READS = /(?:^|-)(?:file|config|cert-key|certificate-authority)$/;
const WRITES = /^log-file$/;

/**
 * Refuses a flag that names a file outside all volumes of the component's pod, because the component could not read it. The rule is skipped if there are
 * patches: they may add volumes, and their files are not read here.
 */
export const mountedFiles: ConfigRule = ({ spec }) => {
  const patched = spec?.kubeadm?.patches !== undefined || (spec?.hosts ?? []).some((one) => one?.patches !== undefined);
  if (patched) return [];
  return controlPlaneComponents.flatMap((of) => {
    const { extraVolumes = [] } = spec?.controlPlane?.[of] ?? {};
    const mounts = [
      ...reservedVolumes.filter((volume) => volume.of.includes(of)).map(({ mountPath }) => mountPath),
      ...extraVolumes.flatMap((volume) => volume?.mountPath ?? []),
      ...(valueOr(spec?.controlPlane, 'files', null) === null ? [] : [FILES_VOLUME.mountPath]),
    ];
    const isMounted = (path: string): boolean =>
      mounts.some((mount) => path === mount || path.startsWith(`${mount.replace(/\/$/, '')}/`));
    return placedEntries({ spec }, of).flatMap(({ name, value, path: place }): FieldProblem[] => {
      if (typeof value !== 'string' || !READS.test(name) || WRITES.test(name)) return [];
      // The value of tls-sni-cert-key has the form `CERTIFICATE,KEY:NAMES`.
      const missing = value.split(/[,:]/).find((path) => path.startsWith('/') && !isMounted(path));
      if (missing === undefined) return [];
      const folder = missing.slice(0, missing.lastIndexOf('/')) || missing;
      return [
        {
          code: 'config.not-mounted',
          path: [...place, 'value'],
          message: `${quote(missing)} is a file of the machine, but no volume mounts it into the container, and the container would exit without it`,
          action:
            folder === FILES_VOLUME.mountPath
              ? 'list the file in spec.controlPlane.files'
              : `add { name: ${nameFor(folder)}, hostPath: ${folder}, mountPath: ${folder}, readOnly: true } to spec.controlPlane.${of}.extraVolumes`,
        },
      ];
    });
  });
};

function nameFor(folder: string): string {
  const name = folder
    .slice(folder.lastIndexOf('/') + 1)
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-');
  return name.replaceAll(/^-+|-+$/g, '') || 'files';
}
