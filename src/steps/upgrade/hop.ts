import type { VersionChange } from '../../state/software/upgrade.ts';

export type StoredHop = Readonly<Record<'from' | 'to', string>>;

/** Parses the params of a step that upgrades a machine: the versions `from` and `to`. */
export function hopParams(params: unknown): VersionChange {
  const { from, to, ...others } = Object(params) as Record<string, unknown>;
  const isVersion = (value: unknown): value is string => typeof value === 'string' && /^v\d+\.\d+\.\d+$/.test(value);
  if (!isVersion(from) || !isVersion(to) || Object.keys(others).length > 0)
    throw new Error('params have to be two versions: from, to');
  return { from, to };
}
