import { formatPath, quote } from '../yaml/path.ts';
import { repeated } from './hosts.ts';
import type { ConfigRule } from './types.ts';

const components = ['apiServer', 'controllerManager', 'scheduler'] as const;
const fields = ['name', 'mountPath'] as const;

/** Refuses two volumes with the same name or mount path. kubeadm keeps only the last volume of a name, and the kubelet refuses two mounts at the same path. */
export const duplicateVolumes: ConfigRule = (draft) =>
  components.flatMap((of) =>
    fields.flatMap((field) => {
      const given = (draft.spec?.controlPlane?.[of]?.extraVolumes ?? []).map((volume, index) => ({
        value: volume?.[field],
        path: ['spec', 'controlPlane', of, 'extraVolumes', index, field],
      }));
      return repeated(given, ({ value }) => value).map(({ item, first }) => ({
        code: 'config.duplicate-volume' as const,
        path: item.path,
        message: `${quote(item.value)} is already used by ${formatPath(first.path.slice(0, -1))}`,
        action: 'choose another one, or keep one of the two volumes',
      }));
    }),
  );
