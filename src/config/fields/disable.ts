import * as z from 'zod';

/** The names of the defaults that `spec.disable` can switch off. `../defaults.ts` has their settings. */
export const defaultNames = [
  'renewal',
  'backups',
  'encryption',
  'audit',
  'hardening',
  'compaction',
  'reserved-memory',
  'graceful-shutdown',
  'synced-pulls',
  'rsa-token-key',
  'current-flannel',
  'network-policies',
] as const;
export type DefaultName = (typeof defaultNames)[number];

export const Disable = z.array(z.enum(defaultNames)).meta({
  description:
    'Defaults that this cluster does not get. A field that you write takes precedence, over a default and over this list. `keelson production` names what is missing.',
  examples: [['audit']],
});
