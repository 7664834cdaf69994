import { placedEntries } from '../extra-args.ts';
import { quote } from '../yaml/path.ts';
import type { ConfigRule } from './types.ts';

/** Refuses API server arguments that configure encryption when `spec.encryption` already does. */
export const encryptionArguments: ConfigRule = (draft) => {
  if (draft.spec?.encryption === undefined) return [];
  return placedEntries(draft, 'apiServer').flatMap((arg) =>
    arg.name.startsWith('encryption-provider-config')
      ? {
          code: 'config.encryption' as const,
          path: [...arg.path, 'name'],
          message: `${quote(arg.name)} decides how objects are encrypted, and so does spec.encryption`,
          action: 'keep the one that the cluster uses now, and remove the other',
        }
      : [],
  );
};
